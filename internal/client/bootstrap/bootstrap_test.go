// SPDX-License-Identifier: Apache-2.0

package bootstrap

import (
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestForms(t *testing.T) {
	for given, want := range map[string]string{
		"kafka:29092": "kafka:29092", "kafka_1": "kafka_1:9092", "10.0.0.1": "10.0.0.1:9092", ":9093": "localhost:9093",
		"PLAINTEXT://a:1": "a:1", "sasl_ssl://a": "a:9092", "MY.OWN-1://a:1/path": "a:1", "://a:1": "a:1",
		"a:1/": "a:1", "a.:09092": "a.:9092",
		"[::1]:1": "[::1]:1", "[::1]": "[::1]:9092", "::1": "[::1]:9092", "::1:9093": "[::1]:9093", "::1:19092": "[::1]:19092",
		"fd00::1:5": "[fd00::1:5]:9092", "fd00::1:a": "[fd00::1:a]:9092", "1:2:3:4:5:6:7:8:443": "[1:2:3:4:5:6:7:8]:443",
		"SSL://[fe80::1%eth0]:1": "[fe80::1%eth0]:1", "fe80::1%eth0:9093": "[fe80::1%eth0]:9093", "[10.0.0.1]:1": "10.0.0.1:1",
		" a:1 , b ,": "a:1,b:9092", "a:1 b:2": "a:1,b:2", ",a:1,,\r\n\tSSL://b:2\n": "a:1,b:2",
	} {
		seeds, err := Seeds(given)
		assert.NoError(t, err)
		assert.Equal(t, given, strings.Join(seeds, ","), want)
		assert.Equal(t, "canonical "+want, Canonical(want), want)
	}
}

func TestRefusedForms(t *testing.T) {
	for _, given := range []string{
		"", " , ", "a:", "a:port", "a:65536", "a:-1", "a:1:2", "a:1;b:2", "a 9092", "a:1,2", `"a:1"`, `"SSL://a:1`,
		"me@a:1", "[::1", "SSL://", "${env:BROKERS}",
	} {
		if seeds, err := Seeds(given); err == nil {
			t.Errorf("%q is read as %q, want an error", given, seeds)
		}
		assert.Equal(t, "canonical", Canonical(given), given)
	}
}
