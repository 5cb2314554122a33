//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// oldMove is the state of one case of TestMoveFromOldKafkas.
type oldMove struct {
	*testing.T
	release  string
	protocol string // with which the source runs until it is upgraded during the move; "": that of its release
	kafka    *fixture.OldKafka
	source   *kadm.Client
	gregor   *fixture.Cluster
	dir      string         // has the link's file, and a file of client properties for each user of Gregor
	trust    string         // the file of the authority of Gregor's certificate
	written  map[string]int // the committed records, by topic
}

// oldTopics have their settings. Kafka 3.8 ignores the format.
var oldTopics = map[string]map[string]*string{
	"orders":   {"segment.ms": new("86400000")},
	"format-0": {"message.format.version": new("0.9.0")},
	"format-1": {"message.format.version": new("0.10.2")},
	"stamped":  {"message.format.version": new("0.10.2"), "message.timestamp.type": new("LogAppendTime")},
	"upgraded": {"message.format.version": new("0.10.2")},
	"state": {
		"message.format.version": new("0.10.2"), "cleanup.policy": new("compact"), "segment.bytes": new("1000"),
		"min.cleanable.dirty.ratio": new("0.01"),
	},
}

// TestMoveFromOldKafkas follows docs/guide/migrating.md from each release with ZooKeeper, which has SASL and ACLs, into
// three nodes that have TLS, SASL and ACLs on all listeners.
func TestMoveFromOldKafkas(t *testing.T) {
	t.Parallel()
	for _, name := range seeds.Shard(t, append(slices.Clone(fixture.OldKafkas), "2.8-from-2.7")) {
		t.Run(name, func(t *testing.T) {
			release, protocol, _ := strings.Cut(name, "-from-")
			m := &oldMove{T: t, release: release, protocol: protocol, dir: t.TempDir(), written: map[string]int{}}
			m.startSource()
			m.fillSource()
			m.startTarget()
			m.check()
			m.run()
		})
	}
}

func (m *oldMove) run() {
	logged := len(m.kafka.Errors())
	m.link("create", "old").Good(m.T)
	m.link("copy-access", "old", "--apply").Good(m.T)
	m.link("sync", "old").Good(m.T)

	if m.protocol != "" {
		assert.Equal(m, "the id before the upgrade", assert.Must(m.source.ListTopics(m.Context()))["orders"].ID, kadm.TopicID{})
		m.kafka.Restart(m.T, "inter.broker.protocol.version="+m.release)
		await.Until(m, "the topics have ids", func() (bool, string) {
			topics, err := m.source.ListTopics(m.Context())
			return topics["orders"].ID != kadm.TopicID{}, fmt.Sprint(err)
		})
		logged = len(m.kafka.Errors())
	}

	// New leaders compare their logs with the source's, and then copy on.
	m.gregor.Nodes[1].Stop()
	m.gregor.Nodes[1].Start()
	for topic := range oldTopics {
		if topic != "state" {
			m.produce(topic)
		}
	}
	before := m.consume(m.inKafka, 30)
	m.link("sync", "old", "billing").Good(m.T)
	after := m.consume(m.inGregor, m.written["orders"]-len(before))
	distinct := slices.Compact(slices.Sorted(slices.Values(slices.Concat(before, after))))
	assert.Equal(m, "the orders that the group has read in both clusters", len(distinct), m.written["orders"])
	assert.Equal(m, "the errors in Kafka's log", m.kafka.Errors()[logged:], "")

	m.createAgain()
	promote := []string{"promote", "old"}
	for topic := range oldTopics {
		promote = append(promote, topic)
	}
	m.addACLs(kadm.NewACLs().Deny("User:*").DenyHosts("*").Topics(promote[2:]...).Operations(kadm.OpWrite))
	m.link(promote...).Good(m.T)
	for topic := range oldTopics {
		if want, got := m.readKafka(topic), m.readGregor(topic); got != want || got == "" {
			m.Errorf("%s differs: %s", topic, fixture.FirstDifference(got, want))
		}
		planned := &kgo.Record{Topic: topic, Key: []byte("plan"), Timestamp: time.Now().AddDate(1, 0, 0)}
		fixture.Check(m.T, m.inGregor().ProduceSync(m.Context(), planned).FirstErr())
	}
	if settings := m.command("kafka-configs", "--describe", "--topic", "orders"); !strings.Contains(settings, "segment.ms=86400000") {
		m.Errorf("orders lacks its segment.ms: %s", settings)
	}
	m.link("failover", "old", "again", "--yes").Good(m.T)
	m.link("delete", "old").Good(m.T)
}

func (m *oldMove) startSource() {
	authorizer := "kafka.security.authorizer.AclAuthorizer"
	if m.release == "0.11" {
		authorizer = "kafka.security.auth.SimpleAclAuthorizer"
	}
	settings := []string{
		"authorizer.class.name=" + authorizer, "super.users=User:ANONYMOUS", "log.cleaner.backoff.ms=500",
		"auto.create.topics.enable=false",
	}
	if m.protocol != "" {
		settings = append(settings, "inter.broker.protocol.version="+m.protocol)
	}
	m.kafka = fixture.StartOldKafka(m.T, m.release, settings...)
	m.source = kadm.NewClient(m.inKafka())
	writeSource(m.T, m.dir, "old", m.kafka.SASLAddr, "secret", "security.protocol=SASL_PLAINTEXT")
}

func (m *oldMove) startTarget() {
	trust, keys := certstest.New(m, "gregor").Files(m, m.dir, "node")
	m.trust = trust
	trusting := []string{"ssl.truststore.type=PEM", "ssl.truststore.location=" + trust}
	login := plainLogin + `username="admin" password="secret" user_admin="secret" user_app="secret";`
	m.gregor = fixture.NewCluster(m.T, 3)
	quorum := fixture.NewQuorum(m.T, 3)
	for i, node := range m.gregor.Nodes {
		node.Settings[0] = "listeners=CLIENTS://" + node.Addr + ",CONTROLLER://" + quorum[i+1]
		node.Settings = slices.Concat(node.Settings, trusting, quorum.Membership(i+1), []string{
			"inter.broker.listener.name=CLIENTS",
			"listener.security.protocol.map=CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL", "ssl.keystore.type=PEM", "ssl.keystore.location=" + keys,
			"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "sasl.mechanism.controller.protocol=PLAIN",
			"listener.name.clients.plain.sasl.jaas.config=" + login, "listener.name.controller.plain.sasl.jaas.config=" + login,
			"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin",
			"default.replication.factor=3", "min.insync.replicas=2", "offsets.topic.num.partitions=3", "gregor.link.sources.dir=" + m.dir,
		})
		node.Launch()
	}

	for _, user := range []string{"admin", "app"} {
		lines := slices.Concat(trusting, []string{
			"bootstrap.servers=" + m.gregor.Seeds(), "security.protocol=SASL_SSL", "sasl.mechanism=PLAIN",
			fmt.Sprintf(`sasl.jaas.config=%susername=%q password="secret";`, plainLogin, user),
		})
		fixture.Check(m.T, os.WriteFile(filepath.Join(m.dir, user), []byte(strings.Join(lines, "\n")), 0o600))
	}
	cl := m.inGregor()
	await.Until(m, "three brokers", func() (bool, string) {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(m.Context(), cl)
		return err == nil && len(resp.Brokers) == 3, fmt.Sprint(err)
	})
}

func (m *oldMove) inKafka(options ...kgo.Opt) *kgo.Client {
	return fixture.Connect(m.T, m.kafka.Addr, append(options, kgo.MetadataMinAge(100*time.Millisecond))...)
}

// inGregor connects as a user who has only the rights that copy-access has brought.
func (m *oldMove) inGregor(options ...kgo.Opt) *kgo.Client {
	login := assert.Must(assert.Must(client.Load(filepath.Join(m.dir, "app"))).Options(io.Discard))
	return fixture.Connect(m.T, m.gregor.Seeds(), append(login, options...)...)
}

func (m *oldMove) link(args ...string) fixture.Result {
	m.Helper()
	result := runGregor(m.T, m.gregor.Seeds(), append([]string{"link", "--client-config", filepath.Join(m.dir, "admin")}, args...)...)
	if !slices.Contains(args, "--json") {
		m.Logf("gregor link %v\n%s%s", args, result.Out, result.Errs)
	}
	return result
}

// command runs one of Kafka's tools against Gregor.
func (m *oldMove) command(args ...string) string {
	args = append(args, "--bootstrap-server", m.gregor.Seeds(), "--command-config", filepath.Join(m.dir, "admin"))
	return fixture.Tool(m.T, "", fixture.Cache("gregor"), args...).Good(m.T).Out
}

func (m *oldMove) create(topic string, settings map[string]*string) {
	fixture.Check(m.T, await.Success(await.Limit, func() error {
		_, err := m.source.CreateTopic(m.Context(), 1, 1, settings, topic)
		return err
	}))
	m.produce(topic)
}

func (m *oldMove) next(topic string) *kgo.Record {
	m.written[topic]++
	n := m.written[topic]
	key := n
	if n%3 != 0 {
		key = n % 3 // Compaction leaves holes at both ends of batches.
	}
	return &kgo.Record{Topic: topic, Key: fmt.Append(nil, key), Value: fmt.Appendf(nil, "%040d", n)}
}

// produce writes a batch in each codec of the old formats.
func (m *oldMove) produce(topic string) {
	codecs := []kgo.CompressionCodec{kgo.NoCompression(), kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression()}
	for _, codec := range codecs {
		var records []*kgo.Record
		for range 10 {
			records = append(records, m.next(topic))
		}
		cl := m.inKafka(kgo.DisableIdempotentWrite(), kgo.ProducerBatchCompression(codec), kgo.UnknownTopicRetries(100))
		fixture.Check(m.T, cl.ProduceSync(m.Context(), records...).FirstErr())
		cl.Close()
	}
}

func (m *oldMove) fillSource() {
	for topic, settings := range oldTopics {
		m.create(topic, settings)
	}
	m.create("again", nil)
	m.create("__amazon_msk_canary", nil)
	altered := assert.Must(m.source.AlterTopicConfigsState(m.Context(), nil, "upgraded"))
	fixture.Check(m.T, altered[0].Err)

	cl := m.inKafka(kgo.TransactionalID("orders"))
	for commit, record := range map[kgo.TransactionEndTry]*kgo.Record{kgo.TryCommit: m.next("orders"), kgo.TryAbort: {Topic: "orders"}} {
		fixture.Check(m.T, cl.BeginTransaction())
		fixture.Check(m.T, cl.ProduceSync(m.Context(), record).FirstErr())
		fixture.Check(m.T, cl.EndTransaction(m.Context(), commit))
	}

	// Compaction must have ended before the logs can be compared.
	m.produce("state")
	await.Until(m, "Kafka compacts", func() (bool, string) {
		records := m.readKafka("state")
		return !strings.HasPrefix(records, "0 "), records
	})
	altered = assert.Must(m.source.AlterTopicConfigsState(m.Context(), []kadm.AlterConfig{
		{Name: "cleanup.policy", Value: new("compact")}, {Name: "min.compaction.lag.ms", Value: new("86400000")},
	}, "state"))
	fixture.Check(m.T, altered[0].Err)
}

func (m *oldMove) addACLs(acls *kadm.ACLBuilder) {
	for _, created := range assert.Must(m.source.CreateACLs(m.Context(), acls.ResourcePatternType(kadm.ACLPatternLiteral))) {
		fixture.Check(m.T, created.Err)
	}
}

// check grants the rights that the guide names in two steps.
func (m *oldMove) check() {
	m.addACLs(kadm.NewACLs().Allow("User:app").Topics("*").Groups("*").Operations(kadm.OpAll))
	m.addACLs(kadm.NewACLs().Allow("User:link").Topics("*").Groups("*").Clusters().Operations(kadm.OpDescribe, kadm.OpDescribeConfigs))
	if result := m.link("check", "old"); result.Status == 0 || !strings.Contains(result.Out, "lacks the permission Read") {
		m.Errorf("the check has status %d, want a failure that names the right Read", result.Status)
	}

	m.addACLs(kadm.NewACLs().Allow("User:link").Topics("*").Operations(kadm.OpRead))
	if m.release == "0.11" {
		m.addACLs(kadm.NewACLs().Allow("User:link").Groups("*").Operations(kadm.OpRead))
	}
	m.link("check", "old").Good(m.T)
	var p linkstatus.Preview
	fixture.Check(m.T, json.Unmarshal([]byte(m.link("check", "old", "--json").Good(m.T).Out), &p))
	tellsSizes := m.release != "0.11"
	if len(p.Topics) != len(oldTopics)+1 || len(p.LeftOut) != 1 || p.Topics[0].Offsets != 40 || p.Topics[0].Bytes > 0 != tellsSizes {
		m.Errorf("the preview is %+v, want all topics but the provider's, 40 offsets in the first, and its size from Kafka 1.0 on", p)
	}
}

// consume reads n orders as the group billing.
func (m *oldMove) consume(connect func(...kgo.Opt) *kgo.Client, n int) (values []string) {
	cl := connect(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(m.Context(), await.Limit)
	defer cancel()
	for len(values) < n {
		fetches := cl.PollRecords(ctx, n-len(values))
		fixture.Check(m.T, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { values = append(values, string(r.Value)) })
	}
	fixture.Check(m.T, cl.CommitUncommittedOffsets(ctx))
	return values
}

// readKafka returns the committed records of a topic as librdkafka reads them, which knows the lz4 of format 0.
func (m *oldMove) readKafka(topic string) string { return m.kcat(topic, "-b", m.kafka.Addr) }

func (m *oldMove) readGregor(topic string) string {
	return m.kcat(topic, "-b", m.gregor.Seeds(), "-X", "security.protocol=SASL_SSL", "-X", "ssl.ca.location="+m.trust,
		"-X", "sasl.mechanism=PLAIN", "-X", "sasl.username=app", "-X", "sasl.password=secret")
}

func (m *oldMove) kcat(topic string, args ...string) string {
	format := "%o %k=%s at %T\n"
	if topic == "format-0" {
		format = "%o %k=%s\n" // It has no timestamps.
	}
	return fixture.Tool(m.T, "", "kcat", append(args, "-C", "-t", topic, "-e", "-q", "-f", format)...).Good(m.T).Out
}

// createAgain replaces a topic by a longer one while its mirror is paused.
func (m *oldMove) createAgain() {
	m.link("pause", "old", "again").Good(m.T)
	assert.Must(m.source.DeleteTopic(m.Context(), "again"))
	m.create("again", nil)
	m.produce("again")
	m.link("resume", "old", "again").Good(m.T)

	fixture.Check(m.T, await.Success(await.Limit, func() error {
		var links []linkstatus.Link
		status := m.link("status", "old", "--json").Out
		if json.Unmarshal([]byte(status), &links) != nil || links[0].Mirror("again").State != linkstatus.Stopped {
			return errors.New("the mirror of a topic that was created again has not stopped: " + status)
		}
		return nil
	}))
	assert.Equal(m, "the end of that mirror", m.command("kafka-get-offsets", "--topic", "again"), "again:0:40\n")
}
