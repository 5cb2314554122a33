// SPDX-License-Identifier: Apache-2.0

//go:build cluster && years && linux && amd64

package cluster

import (
	"context"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/process"
	"gregor/internal/testing/shiftedclock"
)

// yearsSettings are the settings that are not drawn. None of them is a time at which data expires.
func yearsSettings() []string {
	settings := []string{
		"gregor.audit.topic=audit", "offsets.topic.num.partitions=5", "share.coordinator.state.topic.num.partitions=3",
		"transaction.state.log.num.partitions=3", "connect.status.storage.partitions=1",
		"share.coordinator.state.topic.replication.factor=3", "share.coordinator.state.topic.min.isr=2",
		// With the default, a leader whose clock is behind refuses all records, as in Kafka.
		"log.message.timestamp.after.max.ms=9223372036854775807",
		// These two keep their defaults. With other values, logs rightly grow for many months, which would look like a leak.
		"metadata.log.max.snapshot.interval.ms=3600000", "log.cleaner.min.cleanable.ratio=0.5",

		// Each night ends the sessions of all members, so groups must form again quickly. It also fails
		// the fetches of all followers.
		"replica.fetch.backoff.ms=100",
		"group.initial.rebalance.delay.ms=0", "group.streams.initial.rebalance.delay.ms=0",
		"connect.heartbeat.interval.ms=300", "connect.scheduled.rebalance.max.delay.ms=0", "connect.offset.flush.interval.ms=300",
		"group.share.min.record.lock.duration.ms=2000", "group.share.record.lock.duration.ms=2000", "group.share.delivery.count.limit=10",
	}
	for _, kind := range []string{"group.consumer", "group.share", "group.streams"} {
		settings = append(settings,
			kind+".min.heartbeat.interval.ms=300", kind+".heartbeat.interval.ms=300", kind+".assignment.interval.ms=0")
	}
	return settings
}

// startYears starts the nodes with the last release, and the applications.
func startYears(t *testing.T, seed uint64) *years {
	if os.Getenv("GREGOR") == "" || os.Getenv("RELEASED_GREGOR") == "" {
		t.Fatal("this test needs two programs with a shifted clock; run .ci/suites/years")
	}
	p := &production{cluster: newCluster(t, 3), dir: t.TempDir(), authority: certstest.New(t, "authority", validFor(3650*oneDay))}
	y := &years{
		production: p, seed: seed, random: rand.New(rand.NewPCG(seed, 0)), clock: assert.Must(shiftedclock.Start(p.path("clock"))),
		began: time.Now(), accounts: map[string]*topicAccount{},
		findings: map[string]int{}, givenUp: map[string]bool{}, waited: map[string]time.Duration{}, expired: map[string]int{},
	}
	t.Setenv(y.clock.Environment(0)) // The operator's commands always have the right time.

	p.store = startObjectStore(t, p.lab.testAddr())
	p.prepareClients()
	isShortenedInterval := func(setting string) bool { return strings.Contains(setting, ".interval.ms=") }
	p.settings = slices.Concat(slices.DeleteFunc(p.sharedSettings(), isShortenedInterval), yearsSettings())
	y.renewCertificates()
	for _, n := range p.nodes {
		name, value := y.clock.Environment(n.id)
		n.server.Env, n.program = []string{name + "=" + value}, os.Getenv("RELEASED_GREGOR")
		n.settings = p.nodeSettings(n)
		n.start()
	}
	t.Cleanup(p.saveEvidence)

	process.SetUp(t, func() {
		p.addUser("admin")
		p.addUser("app")
		p.awaitBrokers(len(p.nodes))
		p.run("acl add app all --topic app-* --group app-* --transactional-id app-*")
		p.awaitACLs("app", 3)
	})
	y.adminClient = p.client()
	y.admin = kadm.NewClient(y.adminClient)
	t.Cleanup(y.admin.Close)
	y.startApplications()
	y.work()
	return y
}

// validFor makes a certificate that wrong clocks accept too. Otherwise TLS would keep the node with
// the wrong clock out of the cluster, where that node could do no harm.
func validFor(life time.Duration) func(*x509.Certificate) {
	const margin = (largestClockError + 1) * oneDay
	return func(c *x509.Certificate) {
		c.NotBefore, c.NotAfter = time.Now().Add(-margin), time.Now().Add(life+margin)
	}
}

// renewCertificates replaces the files of running nodes. A node that keeps its old certificate fails some months later.
func (y *years) renewCertificates() {
	for _, n := range y.nodes {
		certificate, key := y.authority.Issue(y.t, "node", validFor(4*daysPerMonth*oneDay), func(c *x509.Certificate) {
			c.IPAddresses = []net.IP{net.ParseIP(y.lab.addr(n.id))}
		})
		y.writeFile(n.keyStore(), key, certificate)
	}
}

func (y *years) appOptions(options ...kgo.Opt) []kgo.Opt {
	own := []kgo.Opt{
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.FetchMaxWait(500 * time.Millisecond),
	}
	return slices.Concat(y.options(), y.loginAs("app"), own, options)
}

// appClient returns a client that has only the ACLs of an application. Closing it never waits for a broken cluster at the test's end.
func (y *years) appClient(options ...kgo.Opt) *kgo.Client {
	return assert.Must(kgo.NewClient(append(y.appOptions(options...), kgo.WithContext(y.t.Context()))...))
}

// operate repeats a command until it succeeds, and returns its output.
func (y *years) operate(line string) (output []byte) {
	y.t.Helper()
	y.reach("gregor "+line+" succeeds", func(context.Context) (err error) {
		var messages strings.Builder
		cmd := y.command(line)
		cmd.Stderr = &messages
		output, err = cmd.Output()
		if err != nil {
			return fmt.Errorf("%w: %s%s", err, output, &messages)
		}
		return nil
	})
	return output
}

func (y *years) running() []*node {
	return slices.DeleteFunc(slices.Clone(y.nodes), func(n *node) bool { return n.isDown() })
}

// awaitReplicas waits until all running nodes are in sync. A node that has ended by itself is a finding, and is started again.
func (y *years) awaitReplicas() {
	y.t.Helper()
	y.need("all replicas are in sync", func(ctx context.Context) error {
		for _, n := range y.running() {
			if n.ended() {
				y.find("a node has ended by itself", "node %d: %v", n.id, n.server.Wait())
				n.printLog()
				n.start()
			}
		}

		metadata, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, y.adminClient)
		if err != nil {
			return err
		}
		for _, topic := range metadata.Topics {
			for _, p := range topic.Partitions {
				if p.Leader < 0 || len(p.ISR) != len(y.running()) {
					return fmt.Errorf("%s-%d has the leader %d and the ISR %v", *topic.Topic, p.Partition, p.Leader, p.ISR)
				}
			}
		}
		return nil
	})
}
