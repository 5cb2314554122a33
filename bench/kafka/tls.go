// SPDX-License-Identifier: Apache-2.0

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"net"
	"os"
	"path/filepath"
	"time"
)

func (c *cluster) keyStore() string     { return filepath.Join(c.dir, "node.pem") }
func (c *cluster) trustStore() string   { return filepath.Join(c.dir, "trust.pem") }
func (c *cluster) clientConfig() string { return filepath.Join(c.dir, "client.properties") }

// connectionFlags are those of Kafka's tools.
func (c *cluster) connectionFlags(tls bool) []string {
	if tls {
		return []string{"--bootstrap-server", c.nodes[0].tls, "--command-config", c.clientConfig()}
	}
	return []string{"--bootstrap-server", c.bootstrap()}
}

// writeTLSFiles makes a self-signed certificate for all nodes, and the configuration of clients that trust it.
func (c *cluster) writeTLSFiles() error {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return err
	}
	keyDER, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}

	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: "bench"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
	}
	certificateDER, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return err
	}

	keyPEM := pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER})
	certificatePEM := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: certificateDER})
	client := "security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location=" + c.trustStore() + "\n"
	return errors.Join(
		os.WriteFile(c.keyStore(), append(keyPEM, certificatePEM...), 0o600),
		os.WriteFile(c.trustStore(), certificatePEM, 0o600),
		os.WriteFile(c.clientConfig(), []byte(client), 0o600),
	)
}
