// SPDX-License-Identifier: Apache-2.0

package client

import (
	"io"
	"strings"
	"testing"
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
			err != nil && (!strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "canary")) {
			t.Errorf("%v: %v, want %q", c.properties, err, c.want)
		}
	}
}
