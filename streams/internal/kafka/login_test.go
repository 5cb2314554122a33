// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"crypto/tls"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"gregor/internal/testing/assert"
)

func TestWhichClientsLogIn(t *testing.T) {
	t.Parallel()
	newest := func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &tls.Certificate{}, nil }
	rotating := &tls.Config{GetClientCertificate: newest}
	for name, c := range map[string]struct {
		option kgo.Opt
		conn   net.Conn
		want   bool
	}{
		"plain text":             {kgo.ClientID("app"), &net.TCPConn{}, false},
		"SASL":                   {kgo.SASL(plain.Auth{User: "app"}.AsMechanism()), &net.TCPConn{}, true},
		"TLS alone":              {kgo.DialTLS(), &tls.Conn{}, false},
		"a certificate":          {kgo.DialTLSConfig(&tls.Config{Certificates: make([]tls.Certificate, 1)}), &tls.Conn{}, true},
		"a rotating certificate": {kgo.DialTLSConfig(rotating), &tls.Conn{}, true},
		"an own dialer":          {kgo.Dialer(new(net.Dialer).DialContext), &net.TCPConn{}, false},
		"an own dialer with TLS": {kgo.Dialer(new(tls.Dialer).DialContext), &tls.Conn{}, true},
	} {
		cl := assert.Must(kgo.NewClient(c.option))
		var watch tlsWatch
		watch.OnBrokerConnect(kgo.BrokerMetadata{}, 0, c.conn, nil)
		assert.Equal(t, name, logsIn(cl, watch.isUsed.Load()), c.want)
		cl.Close()
	}
}
