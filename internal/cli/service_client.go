// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"errors"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/security/certs"
)

// serviceClient returns the base URL of a REST service, and a client with the user, password and certificates
// of --client-config or the profile.
func (c *connection) serviceClient(address string) (string, *http.Client, error) {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return "", nil, &usageError{errors.New("--url: expected http://HOST:PORT or https://HOST:PORT")}
	}
	p, err := c.serviceProperties(u)
	if err != nil {
		return "", nil, err
	}
	settings, err := config.ClientTLS(func(name string) (string, bool) { return strings.TrimSpace(p[name]), p[name] != "" })
	if err != nil {
		return "", nil, err
	}
	endpoint, err := certs.New(settings)
	if err != nil {
		return "", nil, err
	}
	login, _ := jaas.Parse(strings.TrimSuffix(strings.TrimSpace(p["sasl.jaas.config"]), ";") + ";") // without one, the service says what it needs
	if u.User == nil && login.Password() != "" {
		u.User = url.UserPassword(login.Username(), login.Password())
	}
	transport := loginTransport{&http.Transport{TLSClientConfig: endpoint.Client(u.Hostname()), DialContext: (&net.Dialer{Timeout: requestTimeout}).DialContext}, u.User}
	u.User = nil
	return u.String(), &http.Client{Transport: transport, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}, nil
}

// serviceProperties uses a profile that no flag names only for the hosts of its brokers, and never over an
// unencrypted network.
func (c *connection) serviceProperties(u *url.URL) (client.Properties, error) {
	named := c.profile != "" || c.file != "" && c.usedProfile == ""
	if err := c.findProfile(); err != nil {
		return nil, err
	}
	p, err := client.Load(c.file)
	if err != nil {
		return nil, err
	}
	if !named && !isBrokerHost(u, p["bootstrap.servers"]) {
		return client.Properties{}, nil
	}
	return p, config.ResolveProviders(p)
}

func isBrokerHost(u *url.URL, brokers string) bool {
	local := func(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }
	return slices.ContainsFunc(config.SplitList(brokers), func(broker string) bool {
		host, _, _ := net.SplitHostPort(broker)
		return local(host) && local(u.Hostname()) || u.Scheme == "https" && strings.EqualFold(host, u.Hostname())
	})
}

type loginTransport struct {
	*http.Transport
	user *url.Userinfo
}

func (t loginTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if password, ok := t.user.Password(); ok {
		r = r.Clone(r.Context())
		r.SetBasicAuth(t.user.Username(), password)
	}
	return t.Transport.RoundTrip(r)
}
