// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/config"
	"gregor/internal/security/certs"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/await"
)

// tlsClient returns the options of a client whose certificate is from an authority.
func tlsClient(t *testing.T, ca *certstest.Authority, name string) kgo.Opt {
	t.Helper()
	cert, key := ca.Issue(t, name)
	p := map[string]string{"ssl.truststore.certificates": ca.PEM, "ssl.keystore.certificate.chain": cert, "ssl.keystore.key": key}
	settings, err := config.ParseTLS(func(name string) string { return p[name] })
	if err != nil {
		t.Fatal(err)
	}
	e, err := certs.New(settings)
	if err != nil {
		t.Fatal(err)
	}
	return kgo.DialTLSConfig(e.Client("localhost"))
}

// Three nodes have no other listeners than those with TLS and client certificates. Certificates are
// replaced while a client writes, and one node restarts with its new certificate.
func TestNodesWithTLS(t *testing.T) {
	t.Parallel()
	ca, dir := certstest.New(t, "CA"), t.TempDir()
	trust, keys := ca.Files(t, dir, "node")
	v := newVoters(t, 3)
	v.more = []string{
		"listener.security.protocol.map=PLAINTEXT:SSL", "ssl.client.auth=required", "ssl.keystore.location=" + keys, "ssl.truststore.location=" + trust,
		"min.insync.replicas=2", "offsets.topic.replication.factor=3",
	}
	defer v.close()
	v.startAllWhole()
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })

	ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
	defer cancel()
	client, err := kgo.NewClient(kgo.SeedBrokers(v.addrs...), tlsClient(t, ca, "client"), kgo.AllowAutoTopicCreation(),
		kgo.DefaultProduceTopic("t"),
		kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0), kgo.MetadataMinAge(20*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	write := func() {
		t.Helper()
		if err := client.ProduceSync(ctx, &kgo.Record{Value: make([]byte, 100_000)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	write()

	var written atomic.Int32
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for {
			select {
			case <-stop:
				return
			default:
			}
			if err := client.ProduceSync(ctx, &kgo.Record{Value: []byte("x")}).FirstErr(); err != nil {
				t.Error(err)
				return
			}
			written.Add(1)
		}
	}()
	open := make([]int, len(v.nodes))
	for i, n := range v.nodes {
		open[i] = n.server.wire.Connections()
	}
	cert, key := ca.Issue(t, "node")
	if err := os.WriteFile(keys, []byte(key+cert), 0o600); err != nil {
		t.Fatal(err)
	}
	serial := func(n *Node) string {
		nc, err := tls.Dial("tcp", n.Addr("PLAINTEXT"), &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return err.Error()
		}
		defer func() { _ = nc.Close() }()
		return nc.ConnectionState().PeerCertificates[0].SerialNumber.String()
	}
	was := serial(v.nodes[0])
	for _, n := range v.nodes {
		n.authenticator.RecheckCertificates() // the watcher would look after filesCheck
	}
	v.await("new certificate", func(n *Node) bool { return serial(n) != was })
	before := written.Load()
	for written.Load() < before+20 && !t.Failed() {
		time.Sleep(time.Millisecond)
	}
	for i, n := range v.nodes {
		if now := n.server.wire.Connections(); now < open[i] {
			t.Errorf("node %d has %d connections, had %d", i+1, now, open[i])
		}
	}
	v.kill(2)
	v.startWhole(2)
	v.await("three brokers again", func(n *Node) bool { return inService(n) == 3 })
	close(stop)
	<-stopped
	write()
}

// A node with unusable certificates does not start, and tells the cause.
func TestBadCertificatesAtStart(t *testing.T) {
	t.Parallel()
	ca, dir := certstest.New(t, "CA"), t.TempDir()
	trust, keys := ca.Files(t, dir, "node")
	cert, _ := ca.Issue(t, "other")
	_, key := ca.Issue(t, "other")
	for _, c := range []struct{ settings, want string }{
		{"ssl.keystore.location=" + dir + "/absent.pem", "no such file"},
		{"ssl.keystore.location=" + trust, "there is no private key"},
		{"ssl.keystore.key=" + key + ";ssl.keystore.certificate.chain=" + cert, "does not fit any of the certificates"},
		{"ssl.keystore.location=" + keys + ";ssl.truststore.location=" + dir, "directory"},
		{"ssl.keystore.location=" + keys + ";ssl.principal.mapping.rules=RULE:(/x/", "ssl.principal.mapping.rules"},
	} {
		v := newVoters(t, 1)
		n := v.make(0, append([]string{"listener.security.protocol.map=PLAINTEXT:SSL"}, strings.Split(c.settings, ";")...)...)
		if n == nil {
			continue
		}
		err := n.Start(t.Context())
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.settings, err, c.want)
		}
	}
}

// The settings of a listener with TLS change while it is in use; unusable ones are refused.
func TestTLSSettingsChange(t *testing.T) {
	t.Parallel()
	ca, dir := certstest.New(t, "CA"), t.TempDir()
	trust, keys := ca.Files(t, dir, "node")
	v := newVoters(t, 1)
	secured := freePort(t)
	v.more = []string{
		"listeners=PLAINTEXT://" + v.addrs[0] + ",SSL://" + secured, "ssl.keystore.location=" + keys, "ssl.truststore.location=" + trust,
		"inter.broker.listener.name=PLAINTEXT",
	}
	defer v.close()
	v.startAllWhole()
	n := v.nodes[0]
	client, err := kgo.NewClient(kgo.SeedBrokers(v.addrs...))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	set := func(name, value string) error {
		t.Helper()
		got, err := kadm.NewClient(client).AlterBrokerConfigs(t.Context(),
			[]kadm.AlterConfig{{Op: kadm.SetConfig, Name: name, Value: &value}}, 1)
		if err != nil {
			t.Fatal(err)
		}
		if got[0].Err != nil {
			return fmt.Errorf("%w: %s", got[0].Err, got[0].ErrMessage)
		}
		return nil
	}
	// connect returns the error of a client without a certificate.
	connect := func() error {
		nc, err := tls.Dial("tcp", secured, &tls.Config{InsecureSkipVerify: true})
		if err != nil {
			return err
		}
		defer func() { _ = nc.Close() }()
		_ = nc.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
		if _, err = nc.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) {
			return nil // nothing but a refusal would come
		}
		return err
	}
	if err := connect(); err != nil {
		t.Fatal(err)
	}
	if err := set("listener.name.ssl.ssl.keystore.location", dir+"/absent"); err == nil || !strings.Contains(err.Error(), "no such file") {
		t.Errorf("an absent key store: %v", err)
	}
	if err := set("ssl.keystore.location", keys); err == nil || !strings.Contains(err.Error(), "per-listener") {
		t.Errorf("a key store for all listeners: %v", err)
	}
	if err := set("listener.name.ssl.ssl.client.auth", "required"); err != nil {
		t.Fatal(err)
	}
	await.Until(t, "clients without a certificate are refused", func() (bool, string) {
		return connect() != nil, "they are accepted"
	})
	if got := n.live.Broker().TLS("SSL").ClientAuth; got != config.ClientAuthRequired {
		t.Errorf("client authentication %d", got)
	}
}

// A cluster changes the protocol between its controllers node by node, without a stop: the new
// listener is last in controller.listener.names, then first, then alone.
func TestControllersChangeToTLS(t *testing.T) {
	t.Parallel()
	ca, dir := certstest.New(t, "CA"), t.TempDir()
	trust, keys := ca.Files(t, dir, "node")
	v := newVoters(t, 3)
	defer v.close()
	clients, secured := make([]string, 3), make([]string, 3)
	var voters []string
	for i := range v.nodes {
		clients[i], secured[i] = freePort(t), freePort(t)
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, secured[i]))
	}
	settings := func(i int, names string, withTLS bool) []string {
		s := []string{
			"listeners=PLAINTEXT://" + clients[i] + ",OLD://" + v.addrs[i] + ",NEW://" + secured[i], "controller.listener.names=" + names,
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OLD:PLAINTEXT,NEW:SSL", "inter.broker.listener.name=PLAINTEXT",
			"ssl.client.auth=required", "ssl.keystore.location=" + keys, "ssl.truststore.location=" + trust,
		}
		if names == "NEW" {
			s[0] = "listeners=PLAINTEXT://" + clients[i] + ",NEW://" + secured[i]
		}
		if withTLS {
			s = append(s, "controller.quorum.voters="+strings.Join(voters, ","))
		}
		return s
	}
	started := make(chan struct{})
	for i := range v.nodes {
		go func() {
			v.startWhole(i, settings(i, "OLD,NEW", false)...)
			started <- struct{}{}
		}()
	}
	for range v.nodes {
		<-started
	}
	v.await("three brokers", func(n *Node) bool { return inService(n) == 3 })
	for _, names := range []string{"NEW,OLD", "NEW"} {
		for i := range v.nodes {
			v.kill(i)
			v.startWhole(i, settings(i, names, true)...)
			v.await("three brokers with "+names, func(n *Node) bool { return inService(n) == 3 })
		}
	}
}
