// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"testing"
	"time"
)

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// keyPair is a certificate with its key, also in PEM.
type keyPair struct {
	parsed    *x509.Certificate
	signer    *ecdsa.PrivateKey
	cert, key string
}

// certify makes a certificate for hosts, or a CA if there is no issuer.
func certify(t *testing.T, issuer *keyPair, name string, hosts ...string) *keyPair {
	t.Helper()
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IsCA: issuer == nil, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 3, 0),
	}
	for _, host := range hosts {
		if address := net.ParseIP(host); address != nil {
			template.IPAddresses = append(template.IPAddresses, address)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}

	signer, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	noError(t, err)
	key, err := x509.MarshalECPrivateKey(signer)
	noError(t, err)
	if issuer == nil {
		issuer = &keyPair{parsed: template, signer: signer}
	}

	cert, err := x509.CreateCertificate(rand.Reader, template, issuer.parsed, signer.Public(), issuer.signer)
	noError(t, err)
	parsed, err := x509.ParseCertificate(cert)
	noError(t, err)
	return &keyPair{
		parsed: parsed, signer: signer,
		cert: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})),
		key:  string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: key})),
	}
}

func (p *keyPair) pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(p.parsed)
	return pool
}
