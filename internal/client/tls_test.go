// SPDX-License-Identifier: Apache-2.0

package client

import (
	"crypto/tls"
	"io"
	"strings"
	"testing"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
)

// Stores of all forms are read before the first connection, so that a mistake is told at once.
func TestStoresOfClients(t *testing.T) {
	t.Parallel()
	const dir = "../security/certs/testdata/"
	for _, c := range []struct {
		properties map[string]string
		want       string // "": no error
	}{
		{map[string]string{}, ""},
		{map[string]string{"ssl.truststore.location": dir + "trust.jks"}, ""},
		{map[string]string{"ssl.truststore.location": dir + "trust.p12", "ssl.truststore.password": "storepass"}, ""},
		{map[string]string{"ssl.truststore.location": dir + "ca.pem", "ssl.truststore.type": "PEM"}, ""},
		{map[string]string{"ssl.keystore.location": dir + "node.jks", "ssl.keystore.password": "storepass", "ssl.key.password": "otherpass"}, ""},
		{map[string]string{"ssl.keystore.location": dir + "node.p12", "ssl.keystore.password": "canary"}, "the password is wrong"},
		{map[string]string{"ssl.truststore.location": dir + "absent"}, "no such file"},
		{map[string]string{"ssl.enabled.protocols": "SSLv3"}, "SSLv3 is not supported"},
	} {
		p := Properties{"bootstrap.servers": "localhost:1", "security.protocol": "SSL"}
		for k, v := range c.properties {
			p[k] = v
		}
		_, err := p.Options(io.Discard)
		if (err == nil) != (c.want == "") ||
			(err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "canary"))) {
			t.Errorf("%v: %v, want %q", c.properties, err, c.want)
		}
	}
}

func TestOldTLSOnlyWhereNothingElseIsAllowed(t *testing.T) {
	t.Parallel()
	trust, keys := certstest.New(t, "ca").Files(t, t.TempDir(), "broker")
	certificates := []tls.Certificate{assert.Must(tls.LoadX509KeyPair(keys, keys))}
	for _, c := range []struct {
		enabled, protocol string
		newest, want      uint16 // of the broker and of the connection; 0: it fails
	}{
		{"TLSv1,TLSv1.1", "", tls.VersionTLS10, tls.VersionTLS10},
		{"", "TLSv1.1", tls.VersionTLS11, tls.VersionTLS11},
		{"TLSv1", "TLSv1", tls.VersionTLS13, tls.VersionTLS13},
		{"TLSv1.1", "", tls.VersionTLS10, 0},
		{"TLSv1.2", "TLSv1.1", tls.VersionTLS11, 0},
		{"", "", tls.VersionTLS11, 0},
	} {
		broker := &tls.Config{Certificates: certificates, MinVersion: tls.VersionTLS10, MaxVersion: c.newest}
		listener := assert.Must(tls.Listen("tcp", "127.0.0.1:0", broker))
		go func() {
			if conn, err := listener.Accept(); err == nil {
				io.Copy(io.Discard, conn)
				conn.Close()
			}
		}()

		p := Properties{"ssl.truststore.location": trust, "ssl.enabled.protocols": c.enabled, "ssl.protocol": c.protocol}
		var got uint16
		conn, err := assert.Must(p.tlsDialer(nil))(t.Context(), "tcp", listener.Addr().String())
		if err == nil {
			got = conn.(*tls.Conn).ConnectionState().Version
			conn.Close()
		}
		listener.Close()
		if got != c.want {
			t.Errorf("%+v: version %d, %v", c, got, err)
		}
	}
}
