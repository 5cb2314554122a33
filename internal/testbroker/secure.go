// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"path/filepath"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/access/setup"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/config"
	"gregor/internal/testing/freeport"
)

// Login is what a client of a secured node needs.
type Login struct {
	User, Password string
	// Authority is the certificate that the client must trust, in PEM.
	Authority string
}

// Options returns the options of a client that logs in.
func (l Login) Options() []kgo.Opt { return []kgo.Opt{kgo.DialTLSConfig(l.tlsConfig()), l.sasl()} }

func (l Login) tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(l.Authority))
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

func (l Login) sasl() kgo.Opt {
	return kgo.SASL(scram.Auth{User: l.User, Pass: l.Password}.AsSha512Mechanism())
}

// security is what a secured node and its clients share.
type security struct {
	overrides   []string
	admin       Login
	adminRecord meta.ScramRecord

	mu        sync.Mutex        // guards passwords, and is held while a user is created
	passwords map[string]string // of the users that exist
}

func newSecurity(addr string) (*security, error) {
	authority, err := setup.NewAuthority(time.Now())
	if err != nil {
		return nil, err
	}
	cert, key, err := authority.Issue(setup.NodeName(1), []string{"localhost", "127.0.0.1"}, time.Now())
	if err != nil {
		return nil, err
	}
	nodesAddr, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	password, record, err := setup.NewUser(setup.Admin)
	if err != nil {
		return nil, err
	}

	s := &security{
		admin: Login{setup.Admin, password, authority.Certificate}, adminRecord: record,
		passwords: map[string]string{setup.Admin: password},
	}
	for _, p := range setup.NodeSettings(1, "SASL_SSL://"+addr+",NODES://"+nodesAddr, authority.Certificate,
		setup.Setting{Name: "ssl.keystore.certificate.chain", Value: cert}, setup.Setting{Name: "ssl.keystore.key", Value: key}) {
		s.overrides = append(s.overrides, p.Name+"="+p.Value)
	}
	return s, nil
}

// writeAdmin writes the first user to the empty data directory of a node.
func (s *security) writeAdmin(files vfs.FS, dir string) error {
	return quorum.WriteUsers(files, filepath.Join(dir, config.MetadataTopic+"-0"), []meta.ScramRecord{s.adminRecord})
}

// User returns the login of a user, and creates the user if needed. The user "admin" exists, and may do everything.
func (c *Cluster) User(ctx context.Context, name string) (Login, error) {
	s := c.security
	if s == nil {
		return Login{}, Invalidf("only a secured broker has users")
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if password, exists := s.passwords[name]; exists {
		return Login{name, password, s.admin.Authority}, nil
	}

	password := rand.Text()
	err := c.until(ctx, "the creation of user "+name, func(ctx context.Context, cl *helperClient) error {
		changed, err := cl.admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{
			User: name, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password,
		}})
		if err != nil {
			return err
		}
		return finalUnlessRetriable(refused("create user "+name, changed.Error()))
	})
	if err != nil {
		return Login{}, err
	}
	s.passwords[name] = password
	return Login{name, password, s.admin.Authority}, nil
}
