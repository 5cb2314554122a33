// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"gregor/internal/client"
	"gregor/internal/client/bootstrap"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/security/certs"
)

// WorkerURLHelp is the help of the flag --url, up to the default address.
const WorkerURLHelp = "a worker's REST API; by default, " + client.ConnectURLProperty +
	" of --client-config or of the profile, $KAFKA_CONNECT_URL or "

// WorkerClient is serviceClient for the Connect worker of the cluster. Its address is the given one, or
// that of the properties or the environment. A worker at the fallback address must pass CheckCluster.
func (c *Connection) WorkerClient(given, fallback string) (string, *http.Client, error) {
	if err := c.FindProfile(); err != nil {
		return "", nil, err
	}
	p, err := c.Properties()
	if err != nil {
		return "", nil, err
	}

	named := cmp.Or(given, strings.TrimSpace(p[Worker.Property]), os.Getenv("KAFKA_CONNECT_URL"))
	login := *c
	if given == "" && c.Overrides[Worker.Property] == "" && p[Worker.Property] != "" {
		login.Profile = "" // A saved address gets the same login with and without --profile, so none over plain HTTP.
	}
	address, web, err := login.serviceClient(cmp.Or(named, fallback))
	if err == nil && named == "" {
		web.Transport = c.CheckCluster(Worker, web.Transport)
	}
	return address, web, err
}

// ParseServiceURL returns nil for an invalid address. The scheme is http unless the address has one.
func ParseServiceURL(address string) *url.URL {
	if !strings.Contains(address, "://") {
		address = "http://" + address
	}
	u, err := url.Parse(strings.TrimRight(address, "/"))
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return nil
	}
	return u
}

// refuseRedirect keeps a redirect from leading the password to another host.
func refuseRedirect(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// serviceClient returns the base URL of a REST service, and a client with the user, password and certificates
// of --client-config or the profile.
func (c *Connection) serviceClient(address string) (string, *http.Client, error) {
	u := ParseServiceURL(address)
	if u == nil {
		return "", nil, Usagef("--url: expected http://HOST:PORT or https://HOST:PORT")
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
	// Without a login, the service says what it needs.
	login, _ := jaas.Parse(strings.TrimSuffix(strings.TrimSpace(p["sasl.jaas.config"]), ";") + ";")
	if u.User == nil && login.Password() != "" {
		u.User = url.UserPassword(login.Username(), login.Password())
	}
	dialer := &net.Dialer{Timeout: RequestTimeout}
	transport := &http.Transport{TLSClientConfig: endpoint.Client(u.Hostname()), DialContext: dialer.DialContext}
	web := &http.Client{Transport: loginTransport{transport, u.User}, CheckRedirect: refuseRedirect}
	u.User = nil
	return u.String(), web, nil
}

// serviceProperties uses a profile that no flag names only for the hosts of its brokers and for
// its own worker, and never over an unencrypted network.
func (c *Connection) serviceProperties(u *url.URL) (client.Properties, error) {
	named := c.NamesSettings()
	if err := c.FindProfile(); err != nil {
		return nil, err
	}
	p, err := c.Properties()
	if err != nil {
		return nil, err
	}
	saved := ParseServiceURL(strings.TrimSpace(c.loaded[Worker.Property]))
	isOwnWorker := saved != nil && saved.Host == u.Host && IsProtected(u)
	if !named && !isOwnWorker && !IsBrokerHost(u, p["bootstrap.servers"]) {
		return client.Properties{}, nil
	}
	return p, config.ResolveProviders(p)
}

func isLocal(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// IsProtected reports whether u is reached without an unencrypted network.
func IsProtected(u *url.URL) bool { return u.Scheme == "https" || isLocal(u.Hostname()) }

// IsBrokerHost reports whether u is on the host of one of the brokers, and is reached without an unencrypted network.
func IsBrokerHost(u *url.URL, brokers string) bool {
	addresses, _ := bootstrap.Parse(brokers) // An invalid list has no hosts.
	return slices.ContainsFunc(addresses, func(a bootstrap.Address) bool {
		return (isLocal(a.Host) && isLocal(u.Hostname())) || (u.Scheme == "https" && strings.EqualFold(a.Host, u.Hostname()))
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
