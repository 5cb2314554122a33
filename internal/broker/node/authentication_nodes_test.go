// SPDX-License-Identifier: Apache-2.0

// Goal: nodes find each other, replicate and elect leaders where each must log in at the others, and
// one that is refused says so at its start. Method: three real nodes that log in with PLAIN, clients
// with SCRAM.
package node

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"math/big"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/node/authn"
	"gregor/internal/config/jaas"
)

// nodeLogins are the settings of nodes that log in with PLAIN, each with a name of its own. Clients use
// the same listener, with SCRAM.
func nodeLogins(protocol string, i int, password string) []string {
	return []string{
		"listener.security.protocol.map=PLAINTEXT:" + protocol, "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
		"sasl.mechanism.inter.broker.protocol=PLAIN", "connections.max.reauth.ms=1500",
		fmt.Sprintf(`listener.name.plaintext.plain.sasl.jaas.config=%s required username=node-%d password="%s" user_node-1=p1 user_node-2=p2 user_node-3=p3;`,
			jaas.PlainModule, i+1, password),
	}
}

// startLogins starts all nodes, which log in at each other.
func (v *voters) startLogins(protocol string) {
	v.t.Helper()
	var all sync.WaitGroup
	for i := range v.nodes {
		n := v.make(i, nodeLogins(protocol, i, fmt.Sprint("p", i+1))...)
		all.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
			defer cancel()
			if err := n.Start(ctx); err != nil {
				v.t.Errorf("node %d: %v", i+1, err)
			}
		})
	}
	all.Wait()
	if v.t.Failed() {
		v.t.FailNow()
	}
}

// A password is changed while clients write: open connections stay, new ones need the new one.
func TestNodesLogIn(t *testing.T) {
	t.Parallel()
	for _, protocol := range []string{"SASL_PLAINTEXT", "SASL_SSL"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			testNodesLogIn(t, protocol)
		})
	}
}

func testNodesLogIn(t *testing.T, protocol string) {
	v := newVoters(t, 3)
	v.more = []string{"min.insync.replicas=2", "offsets.topic.replication.factor=3"}
	var opts []kgo.Opt
	if protocol == "SASL_SSL" {
		key, certificate, trust := newCertificate(t)
		v.more = append(v.more, "ssl.keystore.type=PEM", "ssl.keystore.key="+key, "ssl.keystore.certificate.chain="+certificate,
			"ssl.truststore.type=PEM", "ssl.truststore.certificates="+certificate)
		opts = append(opts, kgo.DialTLSConfig(trust))
	}
	defer v.close()
	v.startLogins(protocol)
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	leader := v.nodes[slices.IndexFunc(v.nodes, func(n *Node) bool { return n.control.controller.Active() })]
	setScram(t, leader, "alice", "old")
	v.await("the password", func(n *Node) bool { return n.Image().Scram("alice", 2) != nil })
	v.create(leader, "t", 3, 3)
	v.await("the topic", func(n *Node) bool { return n.Image().Topic("t") != nil })

	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	var mu sync.Mutex
	password := "old"
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(v.addrs...), kgo.DefaultProduceTopic("t"),
		kgo.MetadataMinAge(20*time.Millisecond), kgo.RecordRetries(3),
		kgo.SASL(scram.Sha512(func(context.Context) (scram.Auth, error) {
			mu.Lock()
			defer mu.Unlock()
			return scram.Auth{User: "alice", Pass: password}, nil
		})))...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	written := 0
	write := func(until func() bool) {
		t.Helper()
		for ; !until(); written++ {
			if err := c.ProduceSync(ctx, kgo.StringRecord(fmt.Sprint(written))).FirstErr(); err != nil {
				t.Fatalf("record %d: %v", written, err)
			}
		}
	}
	write(func() bool { return written == 100 })
	before := map[*Node]float64{}
	for _, n := range v.nodes {
		before[n] = sumOf(t, n, "successful_reauthentication_total")
	}
	mu.Lock()
	setScram(t, leader, "alice", "new")
	password = "new"
	mu.Unlock()
	write(func() bool { // until all nodes saw clients and other nodes log in again several times
		return !slices.ContainsFunc(v.nodes, func(n *Node) bool { return sumOf(t, n, "successful_reauthentication_total") < before[n]+6 })
	})
	t.Logf("%d records written", written)
	v.await("the new password", func(n *Node) bool {
		return logIn(t, n.Addr(""), scram.Auth{User: "alice", Pass: "old"}.AsSha512Mechanism(), opts...) != nil
	})
	if err := logIn(t, v.addrs[0], scram.Auth{User: "alice", Pass: "new"}.AsSha512Mechanism(), opts...); err != nil {
		t.Error(err)
	}
	v.await("all in sync", func(n *Node) bool {
		for _, p := range n.Image().Topic("t").Partitions() {
			if len(p.ISR) != 3 {
				return false
			}
		}
		return true
	})
	for i, n := range v.nodes {
		if again, expired := sumOf(t, n, "successful_reauthentication_total"), sumOf(t, n,
			"expired_connections_killed_count"); expired >= again/2 { // on a busy machine some are late
			t.Errorf("node %d: %v re-authentications, %v connections whose session ended", i+1, again, expired)
		}
	}
}

// newCertificate returns a certificate for this machine's own addresses, with its key, and the settings
// of a client that trusts it.
func newCertificate(t *testing.T) (key, certificate string, trust *tls.Config) {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "localhost"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter:    time.Now().Add(time.Hour),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	der, err := x509.CreateCertificate(rand.Reader, template, template, private.Public(), private)
	if err != nil {
		t.Fatal(err)
	}
	secret, err := x509.MarshalPKCS8PrivateKey(private)
	if err != nil {
		t.Fatal(err)
	}
	certificate = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	trust = &tls.Config{RootCAs: x509.NewCertPool(), MinVersion: tls.VersionTLS12}
	trust.RootCAs.AppendCertsFromPEM([]byte(certificate))
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: secret})), certificate, trust
}

// sumOf returns a metric of connections, summed over the listeners.
func sumOf(t *testing.T, n *Node, name string) (sum float64) {
	t.Helper()
	all, err := n.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range all {
		if f.GetName() == "kafka_server_socket_server_metrics_"+name {
			for _, m := range f.GetMetric() {
				sum += m.GetCounter().GetValue()
			}
		}
	}
	return sum
}

// A node with a wrong password does not start, and says why. The others are not disturbed.
func TestRefusedNodeSaysWhy(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	defer v.close()
	v.startLogins("SASL_PLAINTEXT")
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	for name, disk := range map[string]bool{"a node of the cluster": true, "a new node": false} {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		_ = v.nodes[2].Close(ctx)
		if !disk {
			v.disks[2] = vfs.NewMem()
		}
		n := v.make(2, nodeLogins("SASL_PLAINTEXT", 2, "tweety")...)
		err := n.Start(ctx)
		if ctx.Err() != nil {
			t.Errorf("%s: the start ends only with its context, want it to give up by itself", name)
		}
		cancel()
		var refused *authn.LoginError
		if err == nil || (!errors.As(err, &refused) && !strings.Contains(err.Error(), "refuse")) {
			t.Errorf("%s: %v", name, err)
			continue
		}
		for _, want := range []string{"node 3 authenticates", `"node-3" with PLAIN`, "listener.name.plaintext.plain.sasl.jaas.config", "Invalid username or password"} {
			if !strings.Contains(err.Error(), want) {
				t.Errorf("%s: %v; want %s", name, err, want)
			}
		}
		if strings.Contains(err.Error(), "tweety") {
			t.Errorf("%s: %v, want no password in it", name, err)
		}
	}
	v.nodes[2] = nil
	if got := inService(v.nodes[0]); got != 2 {
		t.Errorf("%d brokers are left", got)
	}
}

// A node still connects to the others while it stops, and they may have a new password for it by then.
func TestRefusalDuringTheStopIsNoFailure(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	defer v.close()
	v.startLogins("SASL_PLAINTEXT")
	n := v.nodes[0]

	n.closeAdmin(t.Context()) // The stop begins with this.
	n.loginRefused(&authn.LoginError{Why: errors.New("wrong password")})
	if err := n.Err(); err != nil {
		t.Errorf("the refusal counted as a failure: %v", err)
	}
}
