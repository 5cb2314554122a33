// SPDX-License-Identifier: Apache-2.0

package certs

import (
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
)

func inline(key, chain, trusted string) map[string]string {
	return map[string]string{"ssl.keystore.key": key, "ssl.keystore.certificate.chain": chain, "ssl.truststore.certificates": trusted}
}

func TestExpiryOfTheWholeChain(t *testing.T) {
	t.Parallel()
	start := time.Now().UTC().Truncate(time.Second)
	day := func(n int) time.Time { return start.AddDate(0, 0, n) }
	root, namesake, other := certstest.New(t, "root"), certstest.New(t, "root"), certstest.New(t, "other")
	middle := certstest.New(t, "middle").Until(t, day(900), root)
	leaf, key := middle.Issue(t, "node", func(c *x509.Certificate) { c.NotAfter = day(365) })
	ending := func(ca, issuer *certstest.Authority) string { return ca.Until(t, day(5), issuer).PEM }
	ofLeaf, ofRoot, ofMiddle := Expiry{At: day(365)}, Expiry{day(5), "CN=root"}, Expiry{day(5), "CN=middle"}

	for _, c := range []struct {
		name, presented, trusted string
		today                    int
		want                     Expiry
	}{
		{"CAs that last", middle.PEM, root.PEM, 0, ofLeaf},
		{"a presented intermediate CA", ending(middle, root), root.PEM, 0, ofMiddle},
		{"a presented root", middle.PEM + ending(root, root), other.PEM, 0, ofRoot},
		{"a trusted root", middle.PEM, ending(root, root), 0, ofRoot},
		{"a trusted root that has expired", middle.PEM, ending(root, root), 6, ofRoot},
		{"the root of a trusted intermediate CA", "", middle.PEM + ending(root, root), 0, ofRoot},
		{"a root that was renewed only in the key store", middle.PEM + root.PEM, ending(root, root), 0, ofRoot},
		{"a root beside its renewal", middle.PEM, ending(root, root) + root.PEM + ending(root, root), 0, ofLeaf},
		{"an unrelated root", middle.PEM, ending(other, other) + root.PEM, 0, ofLeaf},
		{"an unrelated root of the same name", middle.PEM, ending(namesake, namesake), 0, ofLeaf},
		{"an expired cross-signature that is not needed", middle.PEM + ending(root, other), root.PEM, 6, ofLeaf},
		{"an expired cross-signature that is needed", middle.PEM + ending(root, other), other.PEM, 6, ofRoot},
	} {
		assert.Equal(t, c.name, endpoint(t, inline(key, leaf+c.presented, c.trusted)).Expiry(day(c.today)), c.want)
	}
}

func TestEarlyCertificateIsUsedOnceItIsValid(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ca := certstest.New(t, "CA")
		cert, key := ca.Issue(t, "node")
		e := endpoint(t, inline(key, cert, ca.PEM))

		cert, key = ca.Issue(t, "node", func(c *x509.Certificate) { c.NotBefore = time.Now().Add(time.Minute) })
		early := settings(t, inline(key, cert, ca.PEM))
		if _, err := e.Reload(early); err == nil {
			t.Fatal("a certificate that is not valid yet was accepted")
		}

		time.Sleep(time.Minute)
		assert.Equal(t, "in use after a minute", assert.Must(e.Reload(early)), true)
	})
}
