// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/process"
)

// site is a cluster whose nodes start from the files that the guide shows, with TLS, SCRAM and ACLs added.
// A node's field id is the number of its host, which is firstHost more than its node.id.
type site struct {
	*cluster
	r           *rehearsal
	name        string // of its profile
	firstHost   int
	controllers int // They have the lowest ids.
	program     string
	// open leaves the security out, and port is that of the clients' listener.
	open bool
	port string
	// bootstrapsQuorum lists the controllers in controller.quorum.bootstrap.servers.
	bootstrapsQuorum bool
}

var serverArguments = []string{"server", "--config", "server.properties"}

// newSite prepares three nodes.
func (r *rehearsal) newSite(name string, firstHost int) *site {
	s := &site{cluster: &cluster{t: r.t, lab: r.lab}, r: r, name: name, firstHost: firstHost, controllers: 3, program: gregor, port: "9092"}
	for range s.controllers {
		s.addNode()
	}
	s.saveLogin(true)
	return s
}

func (s *site) addNode() *node {
	host := s.firstHost + len(s.nodes) + 1
	dir := s.r.path(fmt.Sprint("host", host))
	n := s.newNode(host, dir, filepath.Join(dir, "gregor"))
	n.server.Spawn = func(cmd *exec.Cmd) (*process.Process, error) {
		cmd.Dir = dir
		return n.spawn(cmd)
	}
	s.t.Cleanup(func() {
		n.kill()
		if s.t.Failed() {
			n.printLog()
		}
		s.lab.removeHost(host)
	})

	s.lab.addHost(host)
	s.issueKeyStore(n, filepath.Join(n.dir, "node.pem"))
	s.nodes = append(s.nodes, n)
	return n
}

func (s *site) node(id int) *node { return s.nodes[id-1] }

// issueKeyStore returns the new certificate.
func (s *site) issueKeyStore(n *node, path string) string {
	certificate, key := s.r.authority.Issue(s.t, "node", func(c *x509.Certificate) {
		c.IPAddresses = []net.IP{net.ParseIP(s.lab.addr(n.id))}
		c.NotAfter = time.Now().AddDate(1, 0, 0)
	})
	writeLines(s.t, path, key, certificate)
	return certificate
}

// properties returns the file of a node. Later lines replace earlier ones.
func (s *site) properties(n *node) []string {
	id, addr := n.id-s.firstHost, s.lab.addr(n.id)
	section, controllerListener := "scaling.md#Add a broker", ""
	if id <= s.controllers {
		section, controllerListener = "cluster.md#Start three nodes", ",CONTROLLER://:9093"
	}
	var voters, addrs []string
	for i, c := range s.nodes[:s.controllers] {
		addrs = append(addrs, s.lab.addr(c.id)+":9093")
		voters = append(voters, fmt.Sprint(i+1, "@", addrs[i]))
	}

	lines := []string{
		s.r.guide[section].properties[0], fmt.Sprint("node.id=", id), "log.dirs=" + n.data, "broker.rack=zone-a",
		"advertised.listeners=PLAINTEXT://" + addr + ":9092", "controller.quorum.voters=" + strings.Join(voters, ","),
		"gregor.http.listener=none", "auto.create.topics.enable=false", "offsets.topic.num.partitions=2",
		"group.initial.rebalance.delay.ms=0",
	}
	if s.bootstrapsQuorum {
		lines = append(lines, "controller.quorum.voters=", "controller.quorum.bootstrap.servers="+strings.Join(addrs, ","))
	}
	if !s.open {
		own := "CLIENTS://:9092,NODES://:9094" + controllerListener
		lines = slices.Concat(lines, s.stores(n), []string{
			"listeners=" + own, "advertised.listeners=" + strings.ReplaceAll(own, "//", "//"+addr),
			"listener.security.protocol.map=CLIENTS:SASL_SSL,NODES:SSL,CONTROLLER:SSL", "inter.broker.listener.name=NODES",
			"listener.name.nodes.ssl.client.auth=required", "listener.name.controller.ssl.client.auth=required",
			"sasl.enabled.mechanisms=SCRAM-SHA-512", "super.users=User:admin;User:CN=node",
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		})
	}
	return slices.Concat(lines, s.settings, n.settings)
}

func (s *site) trustStore() []string {
	return []string{"ssl.truststore.type=PEM", "ssl.truststore.location=" + s.r.path("ca.pem")}
}

func (s *site) stores(n *node) []string {
	return append(s.trustStore(), "ssl.keystore.type=PEM", "ssl.keystore.location="+filepath.Join(n.dir, "node.pem"))
}

// boot starts the process of a node.
func (s *site) boot(n *node) {
	writeLines(s.t, filepath.Join(n.dir, "server.properties"), s.properties(n)...)
	assert.NoError(s.t, n.server.LaunchCommand(append([]string{s.program}, serverArguments...)...))
}

// start starts the nodes that do not run, and returns when all serve clients.
func (s *site) start() {
	s.t.Helper()
	for _, n := range s.nodes {
		if n.isDown() {
			s.boot(n)
		}
	}
	if !s.open {
		s.addAdmin()
	}
	s.awaitHealthy()
}

// addAdmin logs in with a node's certificate, because a new cluster has no user.
func (s *site) addAdmin() {
	s.t.Helper()
	s.r.write("node.properties", append(s.stores(s.node(1)), "security.protocol=SSL")...)
	login := " --client-config node.properties -b " + s.lab.addr(s.node(1).id) + ":9094"
	s.r.until("gregor user list"+login+" | grep admin || gregor user add admin"+login+" <<<"+password, "admin")
}

// awaitHealthy asks each running node, because one alone may not know the latest failure.
func (s *site) awaitHealthy() {
	s.t.Helper()
	for _, n := range s.nodes {
		if !n.isDown() {
			s.r.until("gregor cluster status --check --client-config "+s.profile()+" -b "+s.address(n), "")
		}
	}
}

// crash kills a node, and returns when it serves clients again.
func (s *site) crash(id int) {
	s.t.Helper()
	n := s.node(id)
	n.kill()
	s.boot(n)
	s.r.until("gregor cluster show --client-config "+s.profile()+" -b "+s.address(n), s.address(n))
}

// lose destroys a node with its disks.
func (s *site) lose(id int) {
	s.node(id).kill()
	assert.NoError(s.t, os.RemoveAll(s.node(id).data))
}

// holdCopies keeps a node from fetching records, so that moves to it stay under way, until release is called.
func (s *site) holdCopies(id int) {
	s.lab.runIn(s.node(id).id, "iptables", "-w", "-A", "OUTPUT", "-p", "tcp", "--dport", "9094", "-j", "REJECT", "--reject-with",
		"tcp-reset")
}

func (s *site) releaseCopies(id int) { s.lab.runIn(s.node(id).id, "iptables", "-w", "-F", "OUTPUT") }

func (s *site) address(n *node) string { return s.lab.addr(n.id) + ":" + cmp.Or(n.port, s.port) }

func (s *site) bootstrap() string {
	var addrs []string
	for _, n := range s.nodes[:s.controllers] {
		addrs = append(addrs, s.address(n))
	}
	return strings.Join(addrs, ",")
}

func (s *site) profile() string { return s.r.path(s.name + ".properties") }

func (s *site) loginProperties(user string) []string {
	return append(s.trustStore(), "bootstrap.servers="+s.bootstrap(), "security.protocol=SASL_SSL", "sasl.mechanism=SCRAM-SHA-512",
		fmt.Sprintf("sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q;", user, password))
}

func (s *site) tlsConfig() *tls.Config {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(s.r.authority.PEM))
	return &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

// saveLogin sets how commands and new clients connect: as the user admin, or without security.
func (s *site) saveLogin(asAdmin bool) {
	s.login = []kgo.Opt{kgo.SeedBrokers(strings.Split(s.bootstrap(), ",")...)}
	if !asAdmin {
		writeLines(s.t, s.profile(), "bootstrap.servers="+s.bootstrap())
		return
	}
	s.login = append(s.login, kgo.DialTLSConfig(s.tlsConfig()), kgo.SASL(scram.Auth{User: "admin", Pass: password}.AsSha512Mechanism()))
	writeLines(s.t, s.profile(), s.loginProperties("admin")...)
}

// ask repeats requests until they succeed, each time with a new client, which has no cache.
func (s *site) ask(what string, do func(context.Context, *kgo.Client) error) {
	s.t.Helper()
	s.r.await(what, func() error {
		client := s.client()
		defer client.Close()
		ctx, cancel := context.WithTimeout(s.t.Context(), 10*time.Second)
		defer cancel()
		return do(ctx, client)
	})
}

func (s *site) quorum() (p kmsg.DescribeQuorumResponseTopicPartition) {
	s.t.Helper()
	s.ask("describe the quorum", func(ctx context.Context, client *kgo.Client) error {
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{{Topic: "__cluster_metadata",
			Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}}}
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
		p = resp.Topics[0].Partitions[0]
		return kerr.ErrorForCode(p.ErrorCode)
	})
	return p
}

// awaitPartitions waits until a condition holds for all partitions of a topic, or with "" of all topics.
func (s *site) awaitPartitions(what, topic string, holds func(kadm.PartitionDetail) bool) {
	s.t.Helper()
	s.ask(what, func(ctx context.Context, client *kgo.Client) error {
		topics, err := kadm.NewClient(client).ListTopicsWithInternal(ctx, strings.Fields(topic)...)
		if err != nil {
			return err
		}
		err = topics.Error()
		topics.EachPartition(func(p kadm.PartitionDetail) {
			if !holds(p) {
				err = fmt.Errorf("%s-%d has the leader %d, the replicas %v, and %v in sync", p.Topic, p.Partition, p.Leader, p.Replicas, p.ISR)
			}
		})
		return err
	})
}

func (s *site) awaitInSync(topic string) {
	s.t.Helper()
	s.awaitPartitions("all replicas are in sync", topic, func(p kadm.PartitionDetail) bool { return len(p.ISR) == len(p.Replicas) })
}

// replicasOn returns the number of replicas that are in sync on a broker.
func (s *site) replicasOn(broker int32) (n int) {
	s.t.Helper()
	s.awaitPartitions("list the partitions", "", func(p kadm.PartitionDetail) bool {
		if slices.Contains(p.ISR, broker) {
			n++
		}
		return true
	})
	return n
}
