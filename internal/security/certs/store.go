// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"gregor/internal/base/textfile"
	"gregor/internal/config"
)

// maxStoreBytes bounds the size of a store. Java's own trust store has 200 KB.
const maxStoreBytes = 16 << 20

var errPassword = errors.New("the password is wrong")

// contents are the keys and certificates of a store.
type contents struct {
	keys  []crypto.Signer
	certs []*x509.Certificate // all
	// trusted are the certificates that a trust store with these contents trusts. As in Java, of the
	// chain that belongs to a private key it is only the first one.
	trusted []*x509.Certificate
	// keyErr tells why a private key cannot be read. That does not matter to a trust store.
	keyErr error
}

func (c *contents) addKey(key crypto.Signer, err error) {
	if err != nil {
		c.keyErr = fmt.Errorf("private key: %w", err)
		return
	}
	c.keys = append(c.keys, key)
}

// authorities returns the certificates of a trust store.
func (c *contents) authorities() ([]*x509.Certificate, error) {
	switch {
	case len(c.trusted) > 0:
		return c.trusted, nil
	case len(c.certs) > 0:
		return nil, errors.New("no certificate of the PKCS12 store is marked as trusted; import them with keytool -importcert, or use PEM")
	}
	return nil, errors.New("there is no trusted certificate")
}

// open reads a store. Its form is recognised by the first bytes, not by ssl.keystore.type: Java
// reads PKCS12 files under the name JKS, too.
func open(s config.Store) (contents, error) {
	if s.File == "" {
		c, err := parsePEM([]byte(s.Key.Reveal()+"\n"+s.Certificates.Reveal()), s.KeyPassword.Reveal())
		if err != nil {
			return c, fmt.Errorf("certificates given as text: %w", err)
		}
		return c, nil
	}
	b, err := readStore(s.File)
	if err != nil {
		return contents{}, err
	}
	c, err := parse(b, s.Password.Reveal(), s.KeyPassword.Reveal())
	if err != nil {
		return c, fmt.Errorf("%s: %w", s.File, err)
	}
	return c, nil
}

func readStore(file string) ([]byte, error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if info.Size() > maxStoreBytes {
		return nil, fmt.Errorf("%s is too large for a store", file)
	}
	return os.ReadFile(file)
}

// keyStoreFiles returns the files of a key store.
//
// Differs from Kafka: it may be a directory with the two files of a Kubernetes Secret, so that they can be renewed.
func keyStoreFiles(location string) []string {
	if info, err := os.Stat(location); err == nil && info.IsDir() {
		return []string{filepath.Join(location, "tls.key"), filepath.Join(location, "tls.crt")}
	}
	return []string{location}
}

// openKeyStore reads all files of a key store.
func openKeyStore(s config.Store) (contents, error) {
	var all contents
	for _, file := range keyStoreFiles(s.File) {
		s.File = file
		c, err := open(s)
		if err != nil {
			return contents{}, err
		}

		all.keys = append(all.keys, c.keys...)
		all.certs = append(all.certs, c.certs...)
		if c.keyErr != nil {
			all.keyErr = c.keyErr
		}
	}
	return all, nil
}

// parse reads a store in any form. keyPassword is that of the private keys, "" if it is the same.
func parse(b []byte, password, keyPassword string) (contents, error) {
	if keyPassword == "" {
		keyPassword = password
	}
	switch {
	case len(b) == 0:
		return contents{}, errors.New("the file is empty")
	case bytes.HasPrefix(b, []byte{0xfe, 0xed, 0xfe, 0xed}), bytes.HasPrefix(b, []byte{0xce, 0xce, 0xce, 0xce}):
		return parseJKS(b, password, keyPassword)
	case b[0] == 0x30:
		if certs, err := x509.ParseCertificates(b); err == nil {
			return contents{certs: certs, trusted: certs}, nil
		}
		return parsePKCS12(b, password, keyPassword)
	}
	if text, err := textfile.Decode(b); err == nil {
		b = bytes.ReplaceAll(text, []byte(textfile.Mark), nil) // also between files that were joined
	}
	if bytes.Contains(b, []byte("-BEGIN")) {
		return parsePEM(b, keyPassword)
	}
	return contents{}, errors.New("the file is neither PEM nor PKCS12 nor JKS")
}

// certificates returns the certificates for the keys of a key store, each with its chain.
func (c *contents) certificates() ([]tls.Certificate, error) {
	if c.keyErr != nil {
		return nil, c.keyErr
	}
	if len(c.keys) == 0 {
		return nil, errors.New("there is no private key")
	}
	var out []tls.Certificate
	for _, key := range c.keys {
		chain := c.chain(key)
		if len(chain) == 0 {
			continue
		}
		x := tls.Certificate{PrivateKey: limited(key), Leaf: chain[0]}
		for _, cert := range chain {
			x.Certificate = append(x.Certificate, cert.Raw)
		}
		out = append(out, x)
	}
	if len(c.certs) == 0 {
		return nil, errors.New("there is no certificate")
	}
	if len(out) == 0 {
		return nil, errors.New("the private key does not fit any of the certificates")
	}
	return out, nil
}

// chain returns the certificate of a key and those that lead from it to its authority.
func (c *contents) chain(key crypto.Signer) []*x509.Certificate {
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	if !ok {
		return nil
	}
	var chain []*x509.Certificate
	for _, cert := range c.certs {
		if public.Equal(cert.PublicKey) {
			chain = append(chain, cert)
			break
		}
	}
	for len(chain) > 0 && len(chain) <= len(c.certs) {
		last := chain[len(chain)-1]
		if bytes.Equal(last.RawIssuer, last.RawSubject) {
			break
		}
		var issuer *x509.Certificate
		for _, cert := range c.certs {
			if bytes.Equal(cert.RawSubject, last.RawIssuer) && hasSigned(cert, last) {
				issuer = cert
				break
			}
		}
		if issuer == nil {
			break
		}
		chain = append(chain, issuer)
	}
	return chain
}
