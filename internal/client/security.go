// SPDX-License-Identifier: Apache-2.0

package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"

	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/security/certs"
	"gregor/internal/security/sasl/initiator"
)

// DialFunc opens a connection.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// Dialers replace the system's dialer, below TLS. Each may be nil.
type Dialers struct{ Brokers, TokenEndpoint DialFunc }

// Logins returns the options for a login that this package lacks, and takes SASL out of p's security.protocol, so that
// the two sets of options fit together. For any other login it returns none.
type Logins func(p Properties) ([]kgo.Opt, error)

// SecurityOptions returns the part of Options that security.protocol decides.
func (p Properties) SecurityOptions(d Dialers) (opts []kgo.Opt, err error) {
	protocol := strings.ToUpper(p["security.protocol"])
	switch protocol {
	case "", "PLAINTEXT", "SASL_PLAINTEXT":
	case "SSL", "SASL_SSL":
		if d.Brokers, err = p.tlsDialer(d.Brokers); err != nil {
			return nil, err
		}
		d.Brokers = retryClosedHandshakes(d.Brokers)
	default:
		return nil, fmt.Errorf("Invalid value %s for configuration security.protocol: String must be one of (case insensitive): SASL_SSL, PLAINTEXT, SSL, SASL_PLAINTEXT", protocol)
	}
	if d.Brokers != nil {
		opts = append(opts, kgo.Dialer(d.Brokers))
	}
	if !strings.HasPrefix(protocol, "SASL_") {
		return opts, nil
	}
	m, err := p.sasl()
	if err != nil {
		return nil, err
	}
	if c, ok := m.(interface{ DialWith(DialFunc) }); ok && d.TokenEndpoint != nil {
		c.DialWith(d.TokenEndpoint)
	}
	return append(opts, kgo.SASL(m)), nil
}

// connectTimeout limits the dial and the TLS handshake, each. It is Kafka's default of socket.connection.setup.timeout.ms.
const connectTimeout = 10 * time.Second

// tlsDialer returns the function that connects to brokers with TLS. The stores are read at once, so
// that a wrong password is told before the first attempt.
func (p Properties) tlsDialer(dial DialFunc) (DialFunc, error) {
	if dial == nil {
		dial = (&net.Dialer{Timeout: connectTimeout}).DialContext
	}
	settings, err := p.tlsSettings()
	if err != nil {
		return nil, err
	}
	endpoint, err := certs.New(settings)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(addr)
		if err != nil {
			return nil, err
		}
		nc, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		c := tls.Client(nc, endpoint.Client(host))
		if err := handshake(ctx, c); err != nil {
			_ = nc.Close()
			return nil, err
		}
		return c, nil
	}, nil
}

// errSilentPeer is no timeout to franz-go, which would try the same broker again after one.
var errSilentPeer = errors.New("the peer has not completed the TLS handshake in time")

// handshake reports a silent peer as a dial that has failed, after which a client tries another broker. The kernel accepts
// connections for a process that hangs, so one such broker would otherwise take all the time of a request.
func handshake(ctx context.Context, c *tls.Conn) error {
	limited, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()

	err := c.HandshakeContext(limited)
	switch {
	case err == nil:
		return nil
	case limited.Err() != nil && ctx.Err() == nil:
		return &net.OpError{Op: "dial", Net: "tcp", Addr: c.RemoteAddr(), Err: errSilentPeer}
	}
	return &certs.HandshakeError{Err: err}
}

// OldTLS returns the version for the name of a protocol before TLS 1.2 that clients can speak, and otherwise 0.
func OldTLS(name string) uint16 {
	return map[string]uint16{"TLSv1": tls.VersionTLS10, "TLSv1.1": tls.VersionTLS11}[name]
}

// tlsSettings accepts a version before 1.2 only if the properties allow no later one.
//
// Differs from Kafka: the later versions are offered too, so an old one is used only with a broker that has no other.
func (p Properties) tlsSettings() (config.TLS, error) {
	p = maps.Clone(p)
	var old []uint16
	for _, property := range []string{"ssl.enabled.protocols", "ssl.protocol"} {
		var versions []uint16
		for _, name := range config.SplitList(p[property]) {
			versions = append(versions, OldTLS(name))
		}
		if !slices.Contains(versions, 0) {
			old = append(old, versions...)
			delete(p, property)
		}
	}

	settings, err := config.ClientTLS(p.lookup)
	if len(old) > 0 && p["ssl.enabled.protocols"] == "" {
		settings.MinVersion = slices.Min(old)
	}
	return settings, err
}

func (p Properties) lookup(name string) (string, bool) {
	v, ok := p[name]
	return v, ok
}

func (p Properties) sasl() (sasl.Mechanism, error) {
	mechanism := cmp.Or(strings.ToUpper(strings.TrimSpace(p["sasl.mechanism"])), config.GSSAPI)
	text := p["sasl.jaas.config"]
	login, err := jaas.Parse(text)
	// Differs from Kafka: OAUTHBEARER needs no login module, and the semicolon at the end may be missing.
	if err != nil && (text != "" || mechanism != config.OAuthBearer) {
		var again error
		login, again = jaas.Parse(text + ";")
		if again != nil {
			return nil, fmt.Errorf("sasl.jaas.config: %w", err)
		}
	}
	if mechanism == config.GSSAPI && login.Module != jaas.Krb5Module {
		return nil, fmt.Errorf("sasl.mechanism is GSSAPI (the default), which does not use %s", login.Module)
	}
	settings, err := config.ClientSASL(mechanism, login, p.lookup)
	if err != nil {
		return nil, err
	}
	return initiator.New(context.Background(), mechanism, settings)
}
