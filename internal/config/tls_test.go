// SPDX-License-Identifier: Apache-2.0

package config

import (
	"crypto/tls"
	"fmt"
	"strings"
	"testing"
)

func TestTLSOfListeners(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, `
listeners=INNER://localhost:1,OUTER://localhost:2,LOGIN://localhost:3,PLAINTEXT://localhost:4
listener.security.protocol.map=INNER:SSL,OUTER:SSL,LOGIN:SASL_SSL,PLAINTEXT:PLAINTEXT
inter.broker.listener.name=INNER
ssl.keystore.location=/all
ssl.keystore.password=canary
ssl.client.auth=required
listener.name.inner.ssl.keystore.location=/inner
listener.name.outer.ssl.client.auth=none
ssl.enabled.protocols=TLSv1.2
sasl.enabled.mechanisms=SCRAM-SHA-512
`, Options{})
	b := s.Broker()
	for _, c := range []struct {
		listener, file string
		auth           ClientAuth
	}{{"INNER", "/inner", ClientAuthRequired}, {"OUTER", "/all", NoClientAuth}, {"LOGIN", "/all", NoClientAuth}} {
		x := b.TLS(c.listener)
		if x.KeyStore.File != c.file || x.ClientAuth != c.auth || x.KeyStore.Password.Reveal() != "canary" || !x.CheckHost ||
			x.MaxVersion != tls.VersionTLS12 {
			t.Errorf("%s: %+v", c.listener, x)
		}
		if strings.Contains(fmt.Sprintf("%v %+v %#v", x, x, &x), "canary") {
			t.Error("a password is printed")
		}
	}
	if b.Protocol("LOGIN") != "SASL_SSL" || b.Protocol("PLAINTEXT") != "PLAINTEXT" {
		t.Error("protocols")
	}
}

func TestInvalidTLS(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ settings, want string }{
		{"", "needs a certificate"},
		{"ssl.keystore.location=/k\nssl.enabled.protocols=TLSv1.1", "TLSv1.1 is not supported; use TLSv1.2, TLSv1.3"},
		{"ssl.keystore.location=/k\nssl.protocol=QUIC", "Invalid value QUIC for configuration ssl.protocol"},
		{"ssl.keystore.location=/k\nssl.cipher.suites=TLS_NONE", "TLS_NONE is not supported; supported are TLS_"},
		{"ssl.keystore.location=/k\nssl.cipher.suites=TLS_AES_128_GCM_SHA256\nssl.enabled.protocols=TLSv1.2", "no version is left"},
		{"ssl.keystore.location=/k\nssl.keystore.key=canary", "both set"},
		{"ssl.keystore.key=canary", "ssl.keystore.certificate.chain is not"},
		{"ssl.keystore.password=canary", "the password of a store is set, but not its location"},
		{"ssl.keystore.location=/k\nssl.client.auth=maybe", "required, requested, none"},
	} {
		_, err := load(t, "listeners=SSL://localhost:9092\n"+c.settings+"\n", Options{})
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("%q: %v, want %q", c.settings, err, c.want)
		}
	}
}

func TestCipherSuites(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		suites      string
		least, most uint16
		ofTLS12     int
	}{
		{"", tls.VersionTLS12, tls.VersionTLS13, 0},
		{"TLS_AES_128_GCM_SHA256", tls.VersionTLS13, tls.VersionTLS13, 0},
		{"TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256", tls.VersionTLS12, tls.VersionTLS12, 1},
		{"TLS_AES_128_GCM_SHA256,TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256,TLS_RSA_WITH_AES_128_CBC_SHA", tls.VersionTLS12, tls.VersionTLS13, 2},
	} {
		x, err := ParseTLS(func(name string) string { return map[string]string{"ssl.cipher.suites": c.suites}[name] })
		if err != nil || x.MinVersion != c.least || x.MaxVersion != c.most || len(x.CipherSuites) != c.ofTLS12 {
			t.Errorf("%q: %+v %v", c.suites, x, err)
		}
	}
}
