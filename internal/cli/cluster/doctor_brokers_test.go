// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/diagnose"
)

// serveCertificate returns the address of a TLS server whose certificate is valid for an hour from a time on.
func serveCertificate(t *testing.T, from time.Time) string {
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotBefore: from, NotAfter: from.Add(time.Hour)}
	der, err := x509.CreateCertificate(nil, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })

	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			io.Copy(io.Discard, conn)
			conn.Close()
		}
	}()
	return l.Addr().String()
}

func TestDoctorTriesEverySeedAndNamesAnExpiredCertificate(t *testing.T) {
	t.Parallel()
	seeds := []string{serveCertificate(t, time.Now().AddDate(0, 0, -1)), serveCertificate(t, time.Now().AddDate(0, 0, 1))}
	d := &doctor{options: []kgo.Opt{kgo.DialTLSConfig(&tls.Config{RootCAs: x509.NewCertPool()})}}
	got := d.findSeed(t.Context(), seeds)
	if len(got) != 2 || got[0].Kind != diagnose.CertificateEnds || got[1].Kind != "" {
		t.Errorf("findings = %+v, want two, and only the first for an expired certificate", got)
	}
}
