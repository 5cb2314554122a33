// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"time"

	"gregor/internal/config"
	"gregor/internal/security/certs"
	"gregor/internal/service"
	"gregor/internal/service/console/route"
)

// Whoever may join a group can advertise any address. So the console connects only to the networks that its
// settings name, requests only paths below /v1/state/APPLICATION, and follows no redirect.

const (
	instanceTimeout   = 2 * time.Second
	maxInstanceAnswer = 4 << 20
)

var errNetworkNotAllowed = errors.New("its address is not in " + SettingPrefix + "networks")

// SettingPrefix begins the names of the settings that ReadDialing reads.
const SettingPrefix = "gregor.console.streams."

// Dialing says how the console connects to instances of applications.
type Dialing struct {
	networks []netip.Prefix
	// local is set in a server without the setting, which may call an instance on its own machine.
	local bool
	tls   *certs.Endpoint // nil: plain HTTP
}

// ReadDialing checks the networks that are allowed, and with useTLS reads the stores that the settings of env name.
func ReadDialing(env *service.Env, networks []string, useTLS bool) (d Dialing, err error) {
	d.local = len(networks) == 0 && env.Node != nil
	for _, name := range networks {
		if name == "none" {
			continue
		}
		network, err := netip.ParsePrefix(name)
		if err != nil {
			return d, fmt.Errorf("%snetworks must be none, or networks such as 10.1.0.0/16, not %.60q", SettingPrefix, name)
		}
		d.networks = append(d.networks, network)
	}
	if !useTLS {
		return d, nil
	}
	if d.tls, err = readTLS(env.Settings); err != nil {
		return d, fmt.Errorf("%sssl: %w", SettingPrefix, err)
	}
	return d, nil
}

func readTLS(settings service.Settings) (*certs.Endpoint, error) {
	stores, err := config.ClientTLS(func(name string) (string, bool) {
		value, ok := settings[SettingPrefix+name]
		return value, ok
	})
	if err != nil {
		return nil, err
	}
	return certs.New(stores)
}

// networksFor returns where the endpoint of a member that has connected from a host may be.
func (d Dialing) networksFor(clientHost string) []netip.Prefix {
	if d.local && net.ParseIP(strings.TrimPrefix(clientHost, "/")).IsLoopback() {
		return []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128")}
	}
	return d.networks
}

// instance is a running process of an application.
type instance struct {
	app, host string
	port      uint16
	networks  []netip.Prefix
	tls       *certs.Endpoint
}

func (in instance) address() string { return net.JoinHostPort(in.host, fmt.Sprint(in.port)) }

// checkAddress is called after the name is resolved, and before the connection is made.
func (in instance) checkAddress(_, address string, _ syscall.RawConn) error {
	to, err := netip.ParseAddrPort(address)
	if err != nil || !slices.ContainsFunc(in.networks, func(n netip.Prefix) bool { return n.Contains(to.Addr().Unmap()) }) {
		return errNetworkNotAllowed
	}
	return nil
}

// get requests a path below that of the application.
func (in instance) get(ctx context.Context, path string) (status int, body []byte, err error) {
	if len(in.networks) == 0 {
		return 0, nil, errNetworkNotAllowed
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "/v1/state/"+route.PathSegment(in.app)+path, nil)
	if err != nil {
		return 0, nil, err
	}
	dialer := &net.Dialer{Timeout: instanceTimeout, Control: in.checkAddress}
	transport := &http.Transport{DialContext: dialer.DialContext, DisableKeepAlives: true}
	req.URL.Scheme = "http"
	req.URL.Host = in.address()
	if in.tls != nil {
		req.URL.Scheme = "https"
		transport.TLSClientConfig = in.tls.Client(in.host)
	}
	resp, err := transport.RoundTrip(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = resp.Body.Close() }()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxInstanceAnswer+1))
	if len(body) > maxInstanceAnswer {
		err = errors.New("the answer has more than 4 MiB")
	}
	return resp.StatusCode, body, err
}
