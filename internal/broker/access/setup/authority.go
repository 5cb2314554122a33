// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"slices"
	"time"
)

const (
	authorityLife = 10 * 365 * 24 * time.Hour
	nodeLife      = 90 * 24 * time.Hour
	// clockSkew is how far the clock of a client may be behind.
	clockSkew = time.Hour
)

// Authority signs the certificates of nodes. Both texts are PEM.
type Authority struct{ Certificate, Key string }

// NewAuthority makes a certificate authority.
func NewAuthority(now time.Time) (Authority, error) {
	key, keyPEM, err := newKey()
	if err != nil {
		return Authority{}, err
	}
	serial := newSerial()
	c := &x509.Certificate{
		// The serial number tells the authorities of several clusters apart in the trust store of a client.
		SerialNumber: serial, Subject: pkix.Name{CommonName: fmt.Sprintf("Gregor CA %x", serial.Bytes()[:4])},
		IsCA: true, BasicConstraintsValid: true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		NotBefore: now.Add(-clockSkew), NotAfter: now.Add(authorityLife),
	}
	cert, err := sign(c, c, key.Public(), key)
	return Authority{cert, keyPEM}, err
}

// Issue makes a certificate for a node, with which it can be a server at the hosts and a client, and
// its private key.
func (a Authority) Issue(name string, hosts []string, now time.Time) (cert, key string, err error) {
	return a.issueUntil(name, hosts, now, now.Add(nodeLife))
}

func (a Authority) issueUntil(name string, hosts []string, now, end time.Time) (cert, key string, err error) {
	parent, err := parseCertificate(a.Certificate)
	if err != nil {
		return "", "", fmt.Errorf("certificate of the authority: %w", err)
	}
	block, _ := pem.Decode([]byte(a.Key))
	if block == nil {
		return "", "", errors.New("private key of the authority: it is not PEM")
	}
	signer, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return "", "", fmt.Errorf("private key of the authority: %w", err)
	}
	k, keyPEM, err := newKey()
	if err != nil {
		return "", "", err
	}
	c := &x509.Certificate{
		SerialNumber: newSerial(), Subject: pkix.Name{CommonName: name}, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
		NotBefore: now.Add(-clockSkew), NotAfter: end,
	}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			c.IPAddresses = append(c.IPAddresses, ip)
		} else {
			c.DNSNames = append(c.DNSNames, h)
		}
	}
	cert, err = sign(c, parent, k.Public(), signer)
	return cert, keyPEM, err
}

func newSerial() *big.Int {
	b := make([]byte, 16)
	rand.Read(b) // never fails
	b[0] = b[0]&0x7f | 0x40
	return new(big.Int).SetBytes(b)
}

func newKey() (key *ecdsa.PrivateKey, text string, err error) {
	if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
		return nil, "", err
	}
	der, err := x509.MarshalPKCS8PrivateKey(key) // the only form that Java reads
	return key, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), err
}

func sign(c, parent *x509.Certificate, public crypto.PublicKey, key any) (string, error) {
	der, err := x509.CreateCertificate(rand.Reader, c, parent, public, key)
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})), err
}

func parseCertificate(text string) (*x509.Certificate, error) {
	block, _ := pem.Decode([]byte(text))
	if block == nil || block.Type != "CERTIFICATE" {
		return nil, errors.New("it is not PEM")
	}
	return x509.ParseCertificate(block.Bytes)
}

// outdated tells whether a node needs another certificate: it is not valid yet, two thirds of its
// time are over, or it lacks one of the hosts.
func outdated(c *x509.Certificate, hosts []string, now time.Time) bool {
	life := c.NotAfter.Sub(c.NotBefore)
	lacksHost := slices.ContainsFunc(hosts, func(h string) bool { return c.VerifyHostname(h) != nil })
	return now.Before(c.NotBefore) || now.After(c.NotBefore.Add(life*2/3)) || lacksHost
}

// nodeHosts are the names and addresses of this machine now, and those that are advertised.
func nodeHosts(advertised []string) []string {
	hosts := append([]string{"localhost", "127.0.0.1", "::1"}, advertised...)
	if name, err := os.Hostname(); err == nil && name != "" { // without it, the addresses remain
		hosts = append(hosts, name)
	}
	addrs, _ := net.InterfaceAddrs() // without them, the names remain
	for _, a := range addrs {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			hosts = append(hosts, n.IP.String())
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
