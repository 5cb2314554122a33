// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/config"
)

// testdata/algorithms was made with openssl. KEY-ca.crt are authorities with keys of three types, and by-KEY.crt their
// certificates for leaf.key. The first two sign with RSASSA-PSS and -sigopt rsa_pss_saltlen:digest, or max for the long salt.

func TestSignaturesOfAuthorities(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ leaf, authority, want string }{
		{"by-rsa", "rsa", ""}, {"by-pss", "pss", ""},
		{"by-rsa-long-salt", "rsa", "rsa_pss_saltlen:digest"}, {"by-ed448", "ed448", "have it issued by an authority"},
	} {
		authority := text(t, "algorithms/"+c.authority+"-ca.crt")
		e := endpoint(t, map[string]string{
			"ssl.keystore.key": text(t, "algorithms/leaf.key"), "ssl.truststore.certificates": authority, "ssl.client.auth": "required",
			"ssl.keystore.certificate.chain": text(t, "algorithms/"+c.leaf+".crt") + authority,
		})
		if got := len(e.Server().Certificates[0].Certificate); got != 2 {
			t.Errorf("%s: the chain has %d certificates, want 2", c.leaf, got)
		}
		trusting := e.Client("localhost")
		trusting.VerifyConnection = nil
		_, atServer, _ := handshake(t, e.Server(), trusting)
		_, _, atClient := handshake(t, e.Server(), e.Client("localhost"))
		for side, err := range map[string]error{"server": atServer, "client": atClient} {
			if (err == nil) != (c.want == "") || (err != nil && !strings.Contains(Cause(err), c.want)) {
				t.Errorf("%s at the %s: %v, want %q", c.leaf, side, err, c.want)
			}
		}
		if err := e.CheckOwn(); (err == nil) != (c.want == "") || !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s as a node's own: %v, want %q", c.leaf, err, c.want)
		}
	}
}

func TestKeysThatTLSLacksAreRefusedByName(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{"pss": "the type RSASSA-PSS", "ed448": "the type Ed448"} {
		store := config.Store{Key: secret(text(t, "algorithms/"+name+".key")), Certificates: secret(text(t, "algorithms/"+name+"-ca.crt"))}
		_, err := New(config.TLS{KeyStore: store})
		if got := fmt.Sprint(err); !strings.Contains(got, want) || !strings.Contains(got, "Make a new key") {
			t.Errorf("%s: %v, want %q and the remedy", name, err, want)
		}
	}
}
