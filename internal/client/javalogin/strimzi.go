// SPDX-License-Identifier: Apache-2.0

package javalogin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/twmb/franz-go/pkg/sasl"
	bearer "github.com/twmb/franz-go/pkg/sasl/oauth"

	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/security/sasl/oauth"
)

const strimziHandler = "io.strimzi.kafka.oauth.client.JaasClientOauthLoginCallbackHandler"

// strimziOptions are the options oauth.* of a login module. The environment overrides them, as OAUTH_CLIENT_ID does client.id.
type strimziOptions struct{ login jaas.Login }

func (o strimziOptions) lookup(name string) (string, bool) {
	name = "oauth." + name
	for _, variable := range []string{strings.ToUpper(strings.ReplaceAll(name, ".", "_")), name} {
		if value, ok := os.LookupEnv(variable); ok {
			return value, true
		}
	}
	return o.login.Option(name)
}

func (o strimziOptions) text(name string) string {
	value, _ := o.lookup(name)
	return value
}

// strimzi logs in as the handler of strimzi-kafka-oauth does.
func strimzi(login jaas.Login) (sasl.Mechanism, error) {
	o, extensions := strimziOptions{login}, login.Prefixed("oauth.sasl.extension.")
	if token := o.text("access.token"); token != "" && o.text("access.token.location") == "" {
		return bearer.Auth{Token: token, Extensions: extensions}.AsMechanism(), nil
	}

	settings, err := o.settings()
	if err != nil {
		return nil, fmt.Errorf("sasl.jaas.config: %w", err)
	}
	c, err := oauth.NewClient(context.Background(), settings, extensions)
	if err != nil {
		return nil, err
	}
	c.UseForm(o.form)
	return c, nil
}

func (o strimziOptions) settings() (config.OAuth, error) {
	endpoint := o.text("token.endpoint.uri")
	if file := o.text("access.token.location"); file != "" {
		path, err := filepath.Abs(file)
		if err != nil {
			return config.OAuth{}, err
		}
		endpoint = (&url.URL{Scheme: "file", Path: filepath.ToSlash(path)}).String()
	} else if endpoint == "" || o.text("client.id") == "" {
		return config.OAuth{}, errors.New("without an access token, oauth.token.endpoint.uri and oauth.client.id must be set")
	}

	s, err := config.OAuthAt(endpoint)
	if err != nil {
		return s, err
	}
	s.Request.ClientID = o.text("client.id")
	s.Request.ClientSecret = config.NewSecret(o.text("client.secret"))
	s.TLS, err = config.ClientTLS(o.lookup)
	return s, err
}

// token returns an option, or the present content of the file that replaces it.
func (o strimziOptions) token(name string) (string, error) {
	if file := o.text(name + ".location"); file != "" {
		return oauth.ReadToken(file)
	}
	return o.text(name), nil
}

// form returns the parameters of one request for a token.
func (o strimziOptions) form() (url.Values, error) {
	refresh, err := o.token("refresh.token")
	if err != nil {
		return nil, err
	}
	assertion, err := o.token("client.assertion")
	if err != nil {
		return nil, err
	}

	form := url.Values{"scope": {o.text("scope")}, "audience": {o.text("audience")}}
	switch user := o.text("password.grant.username"); {
	case refresh != "":
		form.Set("grant_type", "refresh_token")
		form.Set("refresh_token", refresh)
	case user != "":
		form.Set("grant_type", "password")
		form.Set("username", user)
		form.Set("password", o.text("password.grant.password"))
	default:
		form.Set("grant_type", cmp.Or(o.text("client.credentials.grant.type"), "client_credentials"))
	}

	if o.text("client.secret") == "" {
		form.Set("client_id", o.text("client.id"))
	}
	if o.text("client.secret") == "" && assertion != "" {
		form.Set("client_assertion", assertion)
		form.Set("client_assertion_type", cmp.Or(o.text("client.assertion.type"), "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"))
	}
	maps.DeleteFunc(form, func(_ string, values []string) bool { return values[0] == "" })
	return form, nil
}
