// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"os"
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestKeyStoresForKafka(t *testing.T) {
	text := func(name string) config.Secret { return secret(string(assert.Must(os.ReadFile(file(name))))) }
	cert := text("node.crt")
	for name, c := range map[string]struct {
		store       config.Store
		kind        string
		isConverted bool
	}{
		"JKS":       {config.Store{File: file("node.jks"), Password: secret("storepass"), KeyPassword: secret("otherpass")}, "JKS", false},
		"PKCS12":    {config.Store{File: file("node.p12"), Password: secret("storepass")}, "PKCS12", false},
		"PKCS#8":    {config.Store{Key: text("node.key"), Certificates: cert}, "PEM", false},
		"SEC1":      {config.Store{Key: text("node-sec1.key"), Certificates: cert}, "PEM", true},
		"encrypted": {config.Store{Key: text("node-des3.key"), Certificates: cert, KeyPassword: secret("keypass")}, "PEM", true},
	} {
		got, _, err := KeyStoreForKafka(c.store)
		assert.Result(t, "the type of "+name, got.Type, err, c.kind)
		assert.Equal(t, name+" is converted to PKCS#8", strings.Contains(got.Key, "-BEGIN PRIVATE KEY-"), c.isConverted)
	}
}

func TestTrustStoresForKafka(t *testing.T) {
	assert.Equal(t, "JKS", assert.Must(TrustStoreForKafka(config.Store{File: file("trust.jks")})), KafkaStore{Type: "JKS"})
	assert.Equal(t, "PEM", assert.Must(TrustStoreForKafka(config.Store{File: file("ca.pem")})), KafkaStore{Type: "PEM"})
	withPassword := assert.Must(TrustStoreForKafka(config.Store{File: file("ca.pem"), Password: secret("unused")}))
	assert.Equal(t, "PEM with a password, which Kafka refuses, is converted", withPassword.Certificates != "", true)
}
