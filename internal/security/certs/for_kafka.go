// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"strings"

	"gregor/internal/config"
)

// KafkaStore says how Apache Kafka can get the contents of a store. Gregor reads more forms than Kafka, and ignores the declared type.
type KafkaStore struct {
	// Type is the value of ssl.keystore.type or ssl.truststore.type.
	Type string
	// Key and Certificates are set, in PEM, if Kafka may not be able to read the store itself.
	Key, Certificates string
}

// KeyStoreForKafka also returns the store's first chain of certificates.
func KeyStoreForKafka(s config.Store) (KafkaStore, []*x509.Certificate, error) {
	c, err := openKeyStore(s)
	if err != nil {
		return KafkaStore{}, nil, err
	}
	if _, err := c.certificates(); err != nil {
		return KafkaStore{}, nil, err
	}
	content, chain := contentOf(s), c.chain(c.keys[0])
	if kind := javaType(content); kind != "" {
		return KafkaStore{Type: kind}, chain, nil
	}

	if _, isEdwards := c.keys[0].(ed25519.PrivateKey); isEdwards || len(c.keys) > 1 {
		return KafkaStore{}, nil, errors.New("in PEM, Kafka reads only a single RSA or EC key: convert the store with openssl pkcs12 -export")
	}
	key, err := x509.MarshalPKCS8PrivateKey(c.keys[0])
	if err != nil {
		return KafkaStore{}, nil, err
	}
	return asPEM(s, content, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key})), chain), chain, nil
}

// TrustStoreForKafka is KeyStoreForKafka for a trust store.
func TrustStoreForKafka(s config.Store) (KafkaStore, error) {
	c, err := open(s)
	if err != nil {
		return KafkaStore{}, err
	}
	content := contentOf(s)
	if kind := javaType(content); kind != "" {
		return KafkaStore{Type: kind}, nil
	}
	return asPEM(s, content, "", c.trusted), nil
}

// contentOf returns nothing for a directory.
func contentOf(s config.Store) []byte {
	if s.File == "" {
		return []byte(s.Key.Reveal() + s.Certificates.Reveal())
	}
	content, _ := readStore(s.File)
	return content
}

// javaType returns "" unless the content is a binary store of Java.
func javaType(content []byte) string {
	switch _, notDER := x509.ParseCertificates(content); {
	case bytes.HasPrefix(content, []byte("\xfe\xed\xfe\xed")):
		return "JKS"
	case bytes.HasPrefix(content, []byte("\xce\xce\xce\xce")):
		return "JCEKS"
	case bytes.HasPrefix(content, []byte{0x30}) && notDER != nil:
		return "PKCS12"
	}
	return ""
}

// asPEM keeps the store if it has no password, and exactly an unencrypted PKCS#8 key and these certificates in their order.
func asPEM(s config.Store, content []byte, key string, certs []*x509.Certificate) KafkaStore {
	var chain []byte
	for _, cert := range certs {
		chain = append(chain, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Raw})...)
	}

	packed := func(text []byte) string { return strings.Join(strings.Fields(string(text)), "") }
	text := packed(content)
	hasChain := strings.Contains(text, packed(chain)) && strings.Count(text, "-BEGINCERTIFICATE-") == len(certs)
	hasKey := key == "" || strings.Contains(text, "-BEGINPRIVATEKEY-")
	if hasChain && hasKey && s.Password.Empty() && s.KeyPassword.Empty() {
		return KafkaStore{Type: "PEM"}
	}
	return KafkaStore{Type: "PEM", Key: key, Certificates: string(chain)}
}
