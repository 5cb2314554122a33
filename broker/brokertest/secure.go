// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/broker/access/setup"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
)

// Secure turns on TLS, authentication and access control, like `gregor server --secure`.
// [Broker.User] returns clients for such a broker. [Start] accepts this option, but [StartCluster]
// does not.
func Secure() Option { return func(o *options) { o.secure = true } }

// security is what a secured broker and its clients share.
type security struct {
	overrides []string
	admin     meta.ScramRecord
	roots     *x509.CertPool

	mu        sync.Mutex
	passwords map[string]string // of the users that exist
}

func newSecurity(t testing.TB, addr string) *security {
	t.Helper()
	s := &security{roots: x509.NewCertPool()}
	authority, err := setup.NewAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	s.roots.AppendCertsFromPEM([]byte(authority.Certificate))
	cert, key, err := authority.Issue(setup.NodeName(1), []string{"localhost", "127.0.0.1"}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range setup.NodeSettings(1, "SASL_SSL://"+addr+",NODES://"+freeAddr(t), authority.Certificate,
		setup.Setting{Name: "ssl.keystore.certificate.chain", Value: cert}, setup.Setting{Name: "ssl.keystore.key", Value: key}) {
		s.overrides = append(s.overrides, p.Name+"="+p.Value)
	}
	password, admin, err := setup.NewUser(setup.Admin)
	if err != nil {
		t.Fatal(err)
	}
	s.admin, s.passwords = admin, map[string]string{setup.Admin: password}
	return s
}

// found writes the first user to the empty data directory of a broker.
func (b *Broker) found(dir string) error {
	return quorum.WriteUsers(b.disk, filepath.Join(dir, config.MetadataTopic+"-0"), []meta.ScramRecord{b.security.admin})
}

// options log a client in; none without security.
func (s *security) options(user, password string) []kgo.Opt {
	if s == nil {
		return nil
	}
	return []kgo.Opt{
		kgo.DialTLSConfig(&tls.Config{RootCAs: s.roots, MinVersion: tls.VersionTLS12}),
		kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()),
	}
}

// adminOptions log a client in that may do everything; none without security.
func (s *security) adminOptions() []kgo.Opt {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.options(setup.Admin, s.passwords[setup.Admin])
}

// User returns a client that logs in as the named user, and is closed when the test ends. The
// broker needs the option [Secure]. A user who does not exist is created, and has no permissions
// until an ACL grants some. The user "admin" already exists, and may do everything.
func (b *Broker) User(name string, opts ...kgo.Opt) *kgo.Client {
	b.t.Helper()
	if b.security == nil {
		b.t.Fatal("brokertest: only a broker with the option Secure has users")
	}
	password, err := b.password(name)
	if err != nil {
		b.t.Fatalf("create user %s: %v", name, err)
	}
	c, err := kgo.NewClient(append(append(b.security.options(name, password), kgo.SeedBrokers(b.addr)), opts...)...)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(c.Close)
	return c
}

// password returns that of a user, whom it creates if needed.
func (b *Broker) password(name string) (string, error) {
	admin := b.security.adminOptions()
	b.security.mu.Lock()
	defer b.security.mu.Unlock()
	if p, ok := b.security.passwords[name]; ok {
		return p, nil
	}
	c, err := kgo.NewClient(append(admin, kgo.SeedBrokers(b.addr))...)
	if err != nil {
		return "", err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	password := rand.Text()
	changed, err := kadm.NewClient(c).AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{
		User: name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password,
	}})
	if err == nil {
		err = changed.Error()
	}
	if err != nil {
		return "", err
	}
	b.security.passwords[name] = password
	return password, nil
}
