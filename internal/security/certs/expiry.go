// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// Expiry says when peers begin to refuse an endpoint. It is zero without a key store.
type Expiry struct {
	At time.Time
	// CA is the name of the CA that expires then, or "" if the endpoint's own certificate does.
	CA string
}

// Expiry returns the first expiry among the certificates that the endpoint presents, and their CAs
// in the trust store. The other CAs of the trust store do not count.
//
// A CA that has expired does not count either if the certificate is still valid without that CA.
// Key stores often keep a cross-signed root for years after its end.
func (e *Endpoint) Expiry(now time.Time) (first Expiry) {
	s := e.current.Load()
	for _, chain := range s.chains {
		if leaf := chain[0]; first.At.IsZero() || leaf.NotAfter.Before(first.At) {
			first = Expiry{At: leaf.NotAfter}
		}
		for _, ca := range chain[1:] {
			isSuperseded := now.After(ca.NotAfter) && s.accepts(chain, x509.ExtKeyUsageAny, now) == nil
			if ca.NotAfter.Before(first.At) && !isSuperseded {
				first = Expiry{At: ca.NotAfter, CA: Subject(ca)}
			}
		}
	}
	return first
}

// accepts returns why the trust store does not accept the first certificate of a chain.
func (s *state) accepts(chain []*x509.Certificate, usage x509.ExtKeyUsage, now time.Time) error {
	others := x509.NewCertPool()
	for _, c := range chain[1:] {
		others.AddCert(asIssuer(c))
	}
	options := x509.VerifyOptions{Roots: s.roots, Intermediates: others, KeyUsages: []x509.ExtKeyUsage{usage}, CurrentTime: now}
	_, err := chain[0].Verify(options)
	return err
}

// wholeChain returns the presented certificates, followed by their issuers in the trust store.
func wholeChain(presented tls.Certificate, trusted []*x509.Certificate) []*x509.Certificate {
	chain := []*x509.Certificate{presented.Leaf}
	for _, der := range presented.Certificate[1:] {
		if c, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, c)
		}
	}

	for i := 0; i < len(chain); i++ {
		if issuer := latestIssuer(chain[i], trusted); issuer != nil && !slices.ContainsFunc(chain, issuer.Equal) {
			chain = append(chain, issuer)
		}
	}
	return chain
}

// latestIssuer returns the issuer of c that expires last, or nil. There are several if a CA was
// renewed with the same key.
func latestIssuer(c *x509.Certificate, trusted []*x509.Certificate) (latest *x509.Certificate) {
	for _, ca := range trusted {
		isIssuer := bytes.Equal(ca.RawSubject, c.RawIssuer) && hasSigned(ca, c)
		if isIssuer && (latest == nil || ca.NotAfter.After(latest.NotAfter)) {
			latest = ca
		}
	}
	return latest
}
