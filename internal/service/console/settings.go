// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"gregor/internal/client/observe"
	"gregor/internal/config"
	"gregor/internal/service"
	"gregor/internal/service/console/area/applications"
	"gregor/internal/service/console/route"
	"gregor/internal/service/httpd"
)

const (
	settingPrefix   = "gregor.console."
	minSecretLength = 32
)

// enableProperty is read before the others, so that a console that is off does not refuse their values.
var enableProperty = config.Property{
	Name: "enable", Type: config.String, Default: "auto", Valid: config.OneOf("auto", "true", "false"),
	Doc: "Whether a server has a console. With auto it has one on a loopback address, or with TLS, authentication and an authorizer.",
}

// Properties returns all settings of the console.
func Properties() service.Properties { return properties }

var properties = service.Properties{
	enableProperty,
	{Name: "listeners", Type: config.String, Doc: "Addresses of its own, as http://HOST:PORT or https://HOST:PORT. By default it is on gregor.http.listener."},
	{Name: "ssl.*", Doc: "The key store and the trust store of these listeners, in place of the broker's."},
	{Name: "name", Type: config.String, Doc: "The cluster's name in the menu; by default its id."},
	{Name: "hosts", Type: config.List, Doc: "Further host names under which it is served over plain HTTP."},
	{Name: "changes", Type: config.String, Default: "ask", Valid: config.OneOf("ask", "never"), Doc: "With ask, a person can allow changes for a session; never forbids them."},
	{Name: "export", Type: config.Boolean, Default: "true", Doc: "Whether records and lists may be downloaded."},
	{Name: "secret", Type: config.Password, Doc: "At least 32 characters that sign sessions. If all nodes have the same, a session outlasts the node that began it."},
	{Name: "tolerance.ms", Type: config.Int, Default: fmt.Sprint(observe.DefaultTolerance.Milliseconds()), Valid: config.AtLeast(1), Doc: "How long records may wait before that is reported."},
	{Name: "metrics.url", Type: config.String, Doc: "A link to your dashboards, in which {cluster}, {topic}, {group} and {broker} stand for those of the open page."},
	{Name: "oidc.issuer", Type: config.String, Doc: "The URL of the OpenID provider, for single sign-on."},
	{Name: "oidc.client.id", Type: config.String, Doc: "The id of the client that is registered at the provider."},
	{Name: "oidc.client.secret", Type: config.Password, Doc: "The secret of that client, if it has one."},
	{Name: "oidc.scope", Type: config.String, Doc: "The scopes to ask for; by default openid and those that the brokers require."},
	{Name: "oidc.audience", Type: config.String, Doc: "The audience, for providers that ask for one, such as Auth0."},
	{Name: "search.bytes.per.second", Type: config.Int, Default: "64000000", Valid: config.AtLeast(0), Doc: "What all searches of a node may read together; 0 is no limit."},
	{Name: "preview", Type: config.String, Doc: "With true, users who may not read a topic can get a masked preview of it. Any other value means false."},
	{Name: "audit.topic", Type: config.String, Doc: "The topic of the audit log, if it is not this server's gregor.audit.topic."},
	{Name: "connect.url", Type: config.String, Doc: "The URL of a Connect worker that runs elsewhere. It may contain USER:PASSWORD@."},
	{Name: "registry.url", Type: config.List, Doc: "The URLs of a schema registry that runs elsewhere. They may contain USER:PASSWORD@."},
	{Name: "streams.networks", Type: config.List, Doc: "The networks in which it may connect to Streams instances, such as 10.1.0.0/16, or none."},
	{Name: "streams.tls", Type: config.Boolean, Default: "false", Doc: "Whether those instances use TLS."},
	{Name: "streams.ssl.*", Doc: "The trust store and the key store for those connections."},
}.Prefixed(settingPrefix)

// settings are the checked properties, sorted by the parts that get them.
type settings struct {
	server       route.Config
	hasListeners bool

	auditTopic   string
	connectURL   string
	registryURLs []string
	preview      bool
	searchRate   int
	dialing      applications.Dialing
}

// readEnable returns "auto", "true" or "false".
func readEnable(env *service.Env) (string, error) {
	v, err := service.Properties{enableProperty}.Prefixed(settingPrefix).Read(env.Settings)
	return v.Choice(settingPrefix + "enable"), err
}

// readSettings names all wrong values in its error, so that the operator can correct them at once.
func readSettings(env *service.Env) (settings, error) {
	v, tableErr := properties.Read(env.Settings)
	dialing, dialingErr := applications.ReadDialing(env, v.List(settingPrefix+"streams.networks"), v.Bool(settingPrefix+"streams.tls"))
	s := settings{
		server:       serverConfig(env, v),
		hasListeners: v.Text(settingPrefix+"listeners") != "",
		auditTopic:   v.Text(settingPrefix + "audit.topic"),
		connectURL:   v.Text(settingPrefix + "connect.url"),
		registryURLs: v.List(settingPrefix + "registry.url"),
		preview:      v.Bool(settingPrefix + "preview"),
		searchRate:   v.Int(settingPrefix + "search.bytes.per.second"),
		dialing:      dialing,
	}
	return s, errors.Join(tableErr, dialingErr, check(s.server, v.Text(settingPrefix+"secret")))
}

func serverConfig(env *service.Env, v service.Values) route.Config {
	c := route.Config{
		Name:         v.Text(settingPrefix + "name"),
		Page:         http.HandlerFunc(serveFile),
		Build:        buildID,
		ChangesNever: v.Choice(settingPrefix+"changes") == "never",
		Export:       v.Bool(settingPrefix + "export"),
		Tolerance:    v.Millis(settingPrefix + "tolerance.ms"),
		MetricsURL:   v.Text(settingPrefix + "metrics.url"),
		OIDC: route.OIDC{
			Issuer:       v.Text(settingPrefix + "oidc.issuer"),
			ClientID:     v.Text(settingPrefix + "oidc.client.id"),
			ClientSecret: v.Text(settingPrefix + "oidc.client.secret"),
			Scope:        v.Text(settingPrefix + "oidc.scope"),
			Audience:     v.Text(settingPrefix + "oidc.audience"),
		},
	}
	hosts := v.List(settingPrefix + "hosts")
	cluster := rand.Text()
	if env.Node != nil {
		cluster = env.Node.ClusterID()
		c.Name = cmp.Or(c.Name, cluster)
		for _, e := range env.Node.Settings().Broker().Advertised {
			hosts = append(hosts, e.Host)
		}
	}
	c.Hosts = httpd.NewHosts(hosts...)
	// A browser shares cookies among all ports of a host, so the name depends on the cluster.
	c.Cookie = fmt.Sprintf("gregor-%.6x", sha256.Sum256([]byte(cluster)))
	if secret := v.Text(settingPrefix + "secret"); secret != "" {
		c.Key = []byte(secret)
	} else if env.Node == nil {
		c.Key = []byte(rand.Text())
	}
	return c
}

// check has the rules that the table cannot express.
func check(c route.Config, secret string) error {
	switch {
	case secret != "" && len(secret) < minSecretLength:
		return fmt.Errorf("%ssecret must have at least %d characters", settingPrefix, minSecretLength)
	case c.MetricsURL != "" && !strings.HasPrefix(c.MetricsURL, "http://") && !strings.HasPrefix(c.MetricsURL, "https://"):
		return fmt.Errorf("%smetrics.url must begin with http:// or https://", settingPrefix)
	case (c.OIDC.Issuer == "") != (c.OIDC.ClientID == ""):
		return fmt.Errorf("%soidc.issuer and %[1]soidc.client.id must be set together", settingPrefix)
	case c.OIDC.Issuer != "" && !route.IsPrivate(c.OIDC.Issuer):
		return fmt.Errorf("%soidc.issuer must begin with https://", settingPrefix)
	}
	return nil
}
