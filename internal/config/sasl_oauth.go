// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"gregor/internal/config/jaas"
)

// OAuth has the settings of OAUTHBEARER for one listener, or for a client.
type OAuth struct {
	Validation TokenValidation
	Request    TokenRequest

	// Connections to the provider. TLS is from the ssl.* options of sasl.jaas.config.
	TLS                         TLS
	ConnectTimeout, ReadTimeout time.Duration
}

// TokenValidation says which tokens a listener accepts.
type TokenValidation struct {
	KeysURL     string
	KeysRefresh time.Duration
	KeysBackoff Backoff

	Issuer                 string
	Audiences              []string // a token must have one of them
	AnyIssuer, AnyAudience bool     // Issuer or Audiences may be empty
	RequiredScopes         []string // a token must have all of them
	ClockSkew              time.Duration

	SubjectClaim, ScopeClaim, GroupsClaim string
}

// TokenRequest says how a client or a node gets its token.
type TokenRequest struct {
	URL          string
	ClientID     string
	ClientSecret Secret
	EncodeHeader bool // the id and the secret are URL-encoded (RFC 6749, 2.3.1)
	Scope        string
	// BearerGrant: the assertion is the grant (RFC 7523, 2.1) instead of the client's credential (2.2).
	BearerGrant bool
	Assertion   Assertion
	Backoff     Backoff
	Renewal     Renewal
}

// Assertion is a JWT that is exchanged for a token (KIP-1139): that in File, or one signed with KeyFile.
type Assertion struct {
	File, KeyFile, TemplateFile string
	Passphrase                  Secret
	Algorithm                   string
	Issuer, Subject, Audience   string
	Lifetime, Backdate          time.Duration
	WithID                      bool
}

// Given tells whether there is an assertion.
func (a *Assertion) Given() bool { return a.File != "" || a.KeyFile != "" }

// Backoff has the first and the longest pause between attempts.
type Backoff struct{ First, Max time.Duration }

// Renewal says when a token or a ticket is replaced.
type Renewal struct {
	Factor, Jitter float64       // shares of its lifetime
	MinPeriod      time.Duration // not earlier than this after it was received
	Buffer         time.Duration // not later than this before it expires
}

const (
	oauthPrefix  = "sasl.oauthbearer."
	oauthClasses = "org.apache.kafka.common.security.oauthbearer."
	// Differs from Kafka, which by default waits for a provider without a limit.
	providerTimeout = 10 * time.Second
)

func (s *Settings) oauth(login jaas.Login) (OAuth, error) {
	text := func(name string) string { return s.text(oauthPrefix + name) }
	seconds := func(name string) time.Duration { return time.Duration(max(s.long(name), 0)) * time.Second }
	backoff := func(prefix string) Backoff {
		return Backoff{s.atLeastOneMs(prefix + "retry.backoff.ms"), s.atLeastOneMs(prefix + "retry.backoff.max.ms")}
	}
	tls, err := ClientTLS(login.Option)
	return OAuth{
		TLS:            tls,
		ConnectTimeout: cmp.Or(s.nonNegativeMs("sasl.login.connect.timeout.ms"), providerTimeout),
		ReadTimeout:    cmp.Or(s.nonNegativeMs("sasl.login.read.timeout.ms"), providerTimeout),
		Validation: TokenValidation{
			KeysURL:        text("jwks.endpoint.url"),
			KeysRefresh:    s.atLeastOneMs(oauthPrefix + "jwks.endpoint.refresh.ms"),
			KeysBackoff:    backoff(oauthPrefix + "jwks.endpoint."),
			Issuer:         text("expected.issuer"),
			Audiences:      SplitList(s.firstSet(oauthPrefix + "expected.audience").value),
			AnyIssuer:      s.flag(oauthPrefix + "allow.unverified.issuer"),
			AnyAudience:    s.flag(oauthPrefix + "allow.unverified.audience"),
			RequiredScopes: SplitList(s.firstSet("gregor.oauthbearer.required.scopes").value),
			ClockSkew:      seconds(oauthPrefix + "clock.skew.seconds"),
			SubjectClaim:   text("sub.claim.name"),
			ScopeClaim:     text("scope.claim.name"),
			GroupsClaim:    s.text("gregor.oauthbearer.groups.claim.name"),
		},
		Request: TokenRequest{
			URL:      text("token.endpoint.url"),
			ClientID: cmp.Or(text("client.credentials.client.id"), login.Text("clientId")),
			ClientSecret: NewSecret(strings.TrimSpace(cmp.Or(s.firstSet(oauthPrefix+"client.credentials.client.secret").value,
				login.Text("clientSecret")))),
			Scope:       cmp.Or(text("scope"), login.Text("scope")),
			BearerGrant: text("jwt.retriever.class") == oauthClasses+"JwtBearerJwtRetriever",
			Backoff:     backoff("sasl.login."),
			Renewal: Renewal{
				Factor: s.share("sasl.login.refresh.window.factor"), Jitter: s.share("sasl.login.refresh.window.jitter"),
				MinPeriod: seconds("sasl.login.refresh.min.period.seconds"), Buffer: seconds("sasl.login.refresh.buffer.seconds"),
			},
			Assertion: Assertion{
				File: text("assertion.file"), KeyFile: text("assertion.private.key.file"), TemplateFile: text("assertion.template.file"),
				Passphrase: NewSecret(strings.TrimSpace(s.firstSet(oauthPrefix + "assertion.private.key.passphrase").value)),
				Algorithm:  strings.ToUpper(text("assertion.algorithm")),
				Issuer:     text("assertion.claim.iss"), Subject: text("assertion.claim.sub"), Audience: text("assertion.claim.aud"),
				Lifetime: seconds(oauthPrefix + "assertion.claim.exp.seconds"),
				Backdate: seconds(oauthPrefix + "assertion.claim.nbf.seconds"),
				WithID:   s.flag(oauthPrefix + "assertion.claim.jti.include"),
			},
		},
	}, err
}

// OAuthAt returns the default settings of a client of a token endpoint. They have no credentials.
func OAuthAt(endpoint string) (OAuth, error) {
	if err := checkProviderURL("the token endpoint", endpoint); err != nil {
		return OAuth{}, err
	}
	onlyURL := func(name string) (string, bool) { return endpoint, name == oauthPrefix+"token.endpoint.url" }
	return saslScope(onlyURL).oauth(jaas.Login{})
}

// check requires an issuer and an audience, as BrokerJwtValidator.java does.
//
// Differs from Kafka: without keys it accepts unsigned tokens, with which anybody can be any user.
func (v *TokenValidation) check() error {
	if err := checkProviderURL(oauthPrefix+"jwks.endpoint.url", v.KeysURL); err != nil {
		return err
	}
	const missing = "%[1]sexpected.%[2]s must be set, or %[1]sallow.unverified.%[2]s=true to accept tokens with any %[2]s"
	switch {
	case len(v.Audiences) == 0 && !v.AnyAudience:
		return fmt.Errorf(missing, oauthPrefix, "audience")
	case v.Issuer == "" && !v.AnyIssuer:
		return fmt.Errorf(missing, oauthPrefix, "issuer")
	case v.SubjectClaim == "" || v.ScopeClaim == "":
		return fmt.Errorf("%[1]ssub.claim.name and %[1]sscope.claim.name must not be empty", oauthPrefix)
	}
	return nil
}

func (r *TokenRequest) check() error {
	if err := checkProviderURL(oauthPrefix+"token.endpoint.url", r.URL); err != nil {
		return err
	}
	switch {
	case strings.HasPrefix(strings.ToLower(r.URL), "file:"), r.Assertion.Given():
	case r.BearerGrant:
		return fmt.Errorf("%[1]sassertion.file or %[1]sassertion.private.key.file must be set", oauthPrefix)
	case r.ClientID == "" || r.ClientSecret.Empty():
		return fmt.Errorf("%[1]sclient.credentials.client.id and %[1]sclient.credentials.client.secret must be set", oauthPrefix)
	}
	return nil
}

// checkProviderURL does not repeat the URL, which may contain a password.
func checkProviderURL(property, text string) error {
	u, err := url.Parse(text)
	switch {
	case text == "":
		return errors.New(property + " must be set; unsigned tokens are not supported")
	case err == nil && u.User != nil:
		return errors.New(property + " must not contain a user name or password")
	case err == nil && u.Scheme == "file" && (u.Host == "" || u.Host == "localhost"):
	case err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "":
	default:
		return errors.New(property + " must be a URL such as https://host/path or file:///path")
	}
	return nil
}

// oauthClass allows those of Kafka's classes whose behaviour is built in.
func oauthClass(names ...string) Valid {
	var classes []string
	for _, name := range names {
		classes = append(classes, oauthClasses+name)
	}
	v := oneOf(classes...)
	v.Why = "Gregor cannot run Java classes; built in: " + strings.Join(classes, ", ")
	return v
}
