//go:build interop

// SPDX-License-Identifier: Apache-2.0

package security

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
)

// certificate writes a certificate for this machine's own addresses, and its key, to files.
func certificate(t *testing.T, dir string) (key, cert string) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	fixture.Check(t, err)
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
		DNSNames: []string{"localhost"}, IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage: x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	fixture.Check(t, err)
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	fixture.Check(t, err)
	cert, key = filepath.Join(dir, "cert.pem"), filepath.Join(dir, "node.pem")
	public := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	fixture.Check(t, os.WriteFile(cert, public, 0o600))
	fixture.Check(t, os.WriteFile(key, append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret}), public...), 0o600))
	return key, cert
}

// loginServer is a server with listeners that need a login, with and without TLS.
type loginServer struct {
	*fixture.Server
	addrs     map[string]string // by protocol
	ca        string            // file
	passwords map[string]string // of alice, by mechanism
}

func startLoginServer(t *testing.T) *loginServer {
	t.Helper()
	s := &loginServer{fixture.NewServer(t), map[string]string{"SASL_PLAINTEXT": fixture.FreeAddr(t), "SASL_SSL": fixture.FreeAddr(t)}, "",
		map[string]string{"PLAIN": "p=1,x y", "SCRAM-SHA-256": "s256", "SCRAM-SHA-512": "s512"}}
	var key string
	key, s.ca = certificate(t, s.Dir)
	users := plainModule + ` required user_alice="p=1,x y";`
	s.Start("listeners=PLAINTEXT://"+s.Addr+",SASL_PLAINTEXT://"+s.addrs["SASL_PLAINTEXT"]+",SASL_SSL://"+s.addrs["SASL_SSL"],
		"inter.broker.listener.name=PLAINTEXT", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name.sasl_plaintext.plain.sasl.jaas.config="+users, "listener.name.sasl_ssl.plain.sasl.jaas.config="+users,
		"ssl.keystore.type=PEM", "ssl.keystore.location="+key, "gregor.log.level=debug",
		"connections.max.reauth.ms=12000") // kafkajs logs in again 10 s before the end
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		fixture.JavaTool(t, "", "org.apache.kafka.tools.ConfigCommand", "--bootstrap-server",
			s.Addr, "--alter", "--entity-type", "users", "--entity-name", "alice",
			"--add-config", mechanism+"=[password="+s.passwords[mechanism]+"]").Good(t)
	}
	return s
}

// as returns the arguments of a client that logs in as alice.
func (s *loginServer) as(protocol, mechanism string, more ...string) []string {
	args := append([]string{
		"bootstrap=" + s.addrs[protocol], "protocol=" + protocol,
		"mechanism=" + mechanism, "user=alice", "password=" + s.passwords[mechanism],
	}, more...)
	if protocol == "SASL_SSL" {
		args = append(args, "ca="+s.ca)
	}
	return args
}

// TestSessions: members of groups go on after the end of their first session.
func TestSessions(t *testing.T) {
	t.Parallel()
	s := startLoginServer(t)
	t.Run("clients", func(t *testing.T) {
		var members sync.WaitGroup // All run at once, because they only wait.
		for _, c := range fixture.Clients() {
			members.Go(func() {
				t.Run(c.Name, func(t *testing.T) {
					topic := fixture.Name(t, "")
					fixture.Franz.Run(t, "create", "bootstrap="+s.Addr, "topic="+topic, "partitions=2")
					m := c.Join(t, s.as("SASL_SSL", "SCRAM-SHA-512", "topic="+topic, "group="+topic, "strategy=eager")...)
					await.Until(t, "the member has partitions", func() (bool, string) { return fixture.Balanced([]*fixture.Member{m}, 2) })
					time.Sleep(15 * time.Second) // longer than a session
					fixture.Franz.Run(t, "produce", "bootstrap="+s.Addr, "topic="+topic, "n=20")
					await.Until(t, "the member reads", func() (bool, string) {
						seen := fixture.Seen(m)
						return len(seen) == 20, fmt.Sprint(seen, m.Ended())
					})
				})
			})
		}
		members.Wait()
	})
	log, err := os.ReadFile(s.Log())
	if err != nil {
		t.Fatal(err)
	}
	again := map[string]int{}
	for line := range strings.Lines(string(log)) {
		var l struct {
			Msg, Software string
			Again         bool
		}
		if json.Unmarshal([]byte(line), &l) == nil && l.Msg == "logged in" && l.Again {
			again[l.Software]++
		}
	}
	t.Logf("logins on open connections: %v", again)
	if again["apache-kafka-java"] == 0 || again["librdkafka"]+again["confluent-kafka-python"] == 0 {
		t.Error("clients that can log in again on an open connection did not")
	}
}

// TestLogins: the client libraries that TestLoginTable leaves out write and read with each kind of
// password, with and without TLS. Every library is refused with a wrong password.
func TestLogins(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	s := startLoginServer(t)
	t.Run("clients", func(t *testing.T) {
		for _, c := range fixture.Clients() {
			t.Run(c.Name, func(t *testing.T) {
				t.Parallel()
				for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
					if slices.ContainsFunc(loginClients, func(l loginClient) bool { return l.name == c.Name }) {
						break
					}
					for mechanism := range s.passwords {
						t.Run(protocol+"-"+mechanism, func(t *testing.T) {
							topic := fixture.Name(t, "")
							fixture.Franz.Run(t, "create", "bootstrap="+s.Addr, "topic="+topic, "partitions=2")
							login := s.as(protocol, mechanism, "topic="+topic)
							c.Run(t, "produce", append(login, "n=20")...)
							fixture.WantRecords(t, c.Run(t, "consume", append(login, "n=20")...), 0, 20, 100, false, false)
						})
					}
				}
				t.Run("wrong-password", func(t *testing.T) {
					args := append(slices.Clone(c.Argv[1:]), "produce", "bootstrap="+s.addrs["SASL_PLAINTEXT"],
						"protocol=SASL_PLAINTEXT", "mechanism=SCRAM-SHA-512",
						"user=alice", "password=no", "topic=none", "n=1")
					cmd := exec.Command(c.Argv[0], args...)
					timer := time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() }) // some libraries try for ever
					defer timer.Stop()
					if out, err := cmd.CombinedOutput(); err == nil {
						t.Errorf("it wrote a record: %s", out)
					}
				})
			})
		}
	})

	if log, err := os.ReadFile(s.Log()); err != nil || strings.Contains(string(log), "s512") || strings.Contains(string(log), "p=1,x") {
		t.Errorf("the log has a password, or cannot be read: %v", err)
	}
}
