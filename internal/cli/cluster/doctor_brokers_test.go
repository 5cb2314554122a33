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

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/diagnose"
)

func TestPartitionsOfSilentBrokerAreUnknown(t *testing.T) {
	t.Parallel()
	both := []int32{1, 2}
	topics := kadm.TopicDetails{"t": {Partitions: kadm.PartitionDetails{0: {Leader: 1, Replicas: both, ISR: both}}}}
	if f := checkPartitions(topics, both); f.State != stateOK {
		t.Errorf("with both brokers: %+v, want ok", f)
	}
	if f := checkPartitions(topics, both[:1]); !f.Unknown || f.State == stateOK {
		t.Errorf("without broker 2: %+v, want unknown", f)
	}
}

func TestCausesNeitherRepeatNorContradictChecks(t *testing.T) {
	t.Parallel()
	full := Finding{Kind: diagnose.DiskFull, Nodes: []int32{2}}
	checked := []Finding{diskFinding("disk of broker 1, /a", 5, 10), diskFinding("disk of broker 11, /a", 5, 10), full}
	got := withCauses(checked, []Finding{full, {Kind: diagnose.DiskHangs, Nodes: []int32{1}}})
	if len(got) != 3 || got[0].Check != "disk of broker 11, /a" || got[2].Kind != diagnose.DiskHangs {
		t.Errorf("findings = %+v, want broker 11 ok, broker 2 full and broker 1 hanging", got)
	}
}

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
