//go:build interop

// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// sample is what clients have stored in a cluster.
type sample struct {
	*cluster
	ctx   context.Context
	admin *kadm.Client
	// till has an open transaction.
	till  *kgo.Client
	token scram.Auth
	// topics are compared record by record.
	topics []string
}

func (s *sample) producer(opts ...kgo.Opt) *kgo.Client {
	return fixture.Connect(s.t, s.seeds(), append(opts, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(100),
		kgo.MetadataMinAge(100*time.Millisecond))...)
}

func (s *sample) produce(client *kgo.Client, topic string, partition int32, count, size int) {
	s.t.Helper()
	var records []*kgo.Record
	for i := range count {
		value := fmt.Appendf(nil, "%0*d", size, i)
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Key: fmt.Append(nil, i%10), Value: value})
	}
	fixture.Check(s.t, client.ProduceSync(s.ctx, records...).FirstErr())
}

func (s *sample) create(topic string, partitions int32, settings map[string]*string) {
	s.t.Helper()
	fixture.Check(s.t, await.Success(patience, func() error { // With ZooKeeper, a deletion takes a while.
		_, err := s.admin.CreateTopic(s.ctx, partitions, int16(s.brokers()), settings, topic)
		return err
	}))
}

func newSample(c *cluster) *sample {
	ctx, cancel := context.WithTimeout(c.t.Context(), 6*patience)
	c.t.Cleanup(cancel)
	return &sample{cluster: c, ctx: ctx, admin: kadm.NewClient(fixture.Connect(c.t, c.seeds()))}
}

func fill(c *cluster) *sample {
	s := newSample(c)
	s.topics = []string{"orders", "payments", "recreated", "trimmed"}

	s.create("recreated", 1, map[string]*string{"retention.bytes": new("999999999")})
	c.awaitInSync()
	s.produce(s.producer(), "recreated", 0, 50, 10)
	assert.Must(s.admin.DeleteTopic(s.ctx, "recreated"))
	s.create("orders", 3, map[string]*string{"segment.bytes": new("1048576"), "retention.ms": new("-1")})
	s.create("table", 1, map[string]*string{"segment.bytes": new("1048576"), "cleanup.policy": new("compact")})
	for _, topic := range []string{"payments", "trimmed", "recreated"} {
		s.create(topic, 1, nil)
	}
	c.awaitInSync()

	s.fillRecords()
	s.fillAccess()
	assert.Must(s.admin.AlterBrokerConfigs(s.ctx, []kadm.AlterConfig{{Name: "log.retention.bytes", Value: new("7000000000")}}))
	offsets := kadm.Offsets{}
	offsets.Add(kadm.Offset{Topic: "orders", Partition: 0, At: 1234, LeaderEpoch: -1, Metadata: "noted"})
	fixture.Check(c.t, await.Success(patience, func() error { return s.admin.CommitAllOffsets(s.ctx, "billing", offsets) }))
	c.awaitInSync()
	return s
}

func (s *sample) fillRecords() {
	plain := s.producer(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(100_000))
	s.produce(plain, "orders", 0, 2500, 1000)
	s.produce(plain, "table", 0, 2500, 1000)
	s.produce(plain, "recreated", 0, 5, 10)
	s.produce(plain, "trimmed", 0, 100, 10)
	codecs := []kgo.CompressionCodec{kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression()}
	for _, codec := range codecs {
		s.produce(s.producer(kgo.ProducerBatchCompression(codec)), "orders", 1, 100, 100)
	}

	s.till = s.producer(kgo.TransactionalID("till"), kgo.TransactionTimeout(15*time.Minute))
	for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
		fixture.Check(s.t, s.till.BeginTransaction())
		s.produce(s.till, "payments", 0, 10, 10)
		fixture.Check(s.t, s.till.EndTransaction(s.ctx, end))
	}
	fixture.Check(s.t, s.till.BeginTransaction())
	s.produce(s.till, "payments", 0, 7, 10)

	if !s.killed { // Kafka writes the start of a log to its disk only once a minute.
		trim := kadm.Offsets{}
		trim.AddOffset("trimmed", 0, 40, -1)
		fixture.Check(s.t, assert.Must(s.admin.DeleteRecords(s.ctx, trim)).Error())
	}
}

func (s *sample) fillAccess() {
	removed := kadm.NewACLs().Allow("User:ann").AllowHosts("*").Topics("payments").
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternLiteral)
	kept := kadm.NewACLs().Allow("User:ann").AllowHosts("*").Topics("ord").Groups("b").
		Operations(kadm.OpRead).ResourcePatternType(kadm.ACLPatternPrefixed)
	assert.Must(s.admin.CreateACLs(s.ctx, removed))
	assert.Must(s.admin.CreateACLs(s.ctx, kept))
	assert.Must(s.admin.DeleteACLs(s.ctx, removed))
	assert.Must(s.admin.AlterClientQuotas(s.ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("CN=ann b")}, {Type: "client-id"}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1 << 20}},
	}}))
	if !s.hasUsers() {
		return
	}

	assert.Must(s.admin.AlterUserSCRAMs(s.ctx, nil,
		[]kadm.UpsertSCRAM{{User: "ann", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"}}))
	fixture.Check(s.t, await.Success(patience, func() error {
		token, err := s.as(scram.Auth{User: "ann", Pass: "secret"}).CreateDelegationToken(s.ctx,
			kadm.CreateDelegationToken{MaxLifetime: time.Hour})
		s.token = scram.Auth{User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}
		return err
	}))
}

func (s *sample) as(login scram.Auth) *kadm.Client {
	seeds := s.each(broker, func(n *node) string { return n.saslAddr })
	return kadm.NewClient(fixture.Connect(s.t, seeds, kgo.SASL(login.AsSha256Mechanism())))
}

// facts has a line for everything that a new client can see, in order. It repeats its requests until all succeed.
func (s *sample) facts() string {
	s.t.Helper()
	var lines []string
	fixture.Check(s.t, await.Success(patience, func() error {
		client := fixture.Connect(s.t, s.seeds())
		defer client.Close()
		lines = nil
		note := func(parts ...any) { lines = append(lines, strings.TrimSpace(fmt.Sprintln(parts...))) }
		for _, gather := range []func(*kadm.Client, func(...any)) error{
			s.topicFacts, s.brokerFacts, s.recordFacts, s.coordinatorFacts, s.accessFacts,
		} {
			if err := gather(kadm.NewClient(client), note); err != nil {
				return err
			}
		}
		return nil
	}))
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func (s *sample) topicFacts(admin *kadm.Client, note func(...any)) error {
	m, err := admin.Metadata(s.ctx)
	if err != nil {
		return err
	}
	note("cluster", m.Cluster)
	m.Topics.EachPartition(func(p kadm.PartitionDetail) {
		if p.Topic == "moving" { // Its reassignment ends after the takeover.
			p.Replicas = nil
		}
		note("partition", p.Topic, m.Topics[p.Topic].ID, p.Partition, p.Replicas)
	})

	described, err := admin.DescribeTopicConfigs(s.ctx, m.Topics.Names()...)
	for _, topic := range described {
		for _, setting := range topic.Configs {
			if setting.Source == kmsg.ConfigSourceDynamicTopicConfig {
				note("setting", topic.Name, setting.Key, setting.MaybeValue())
			}
		}
	}
	return err
}

func (s *sample) brokerFacts(admin *kadm.Client, note func(...any)) error {
	described, err := admin.DescribeBrokerConfigs(s.ctx)
	for _, all := range described {
		for _, setting := range all.Configs {
			if setting.Key != "min.insync.replicas" { // Gregor stores it for the cluster, whether Kafka did or not.
				note("brokers", setting.Key, setting.MaybeValue())
			}
		}
	}
	return err
}

func (s *sample) recordFacts(admin *kadm.Client, note func(...any)) error {
	all := append([]string{"table"}, s.topics...)
	starts, err := admin.ListStartOffsets(s.ctx, s.topics...)
	if err != nil || starts.Error() != nil {
		return fmt.Errorf("list the starts: %w, %w", err, starts.Error())
	}
	starts.Each(func(o kadm.ListedOffset) { note("start", o.Topic, o.Partition, o.Offset) })

	for name, list := range map[string]func(context.Context, ...string) (kadm.ListedOffsets, error){
		"committed": admin.ListCommittedOffsets, "all": admin.ListEndOffsets,
	} {
		ends, err := list(s.ctx, all...)
		if err != nil || ends.Error() != nil {
			return fmt.Errorf("list the ends: %w, %w", err, ends.Error())
		}
		ends.Each(func(o kadm.ListedOffset) {
			note(name, o.Topic, o.Partition, "to", o.Offset, s.digest(o, name == "committed"))
		})
	}
	return nil
}

// digest counts and hashes the records of a partition. Of the compacted topic it takes only the last record of each key.
func (s *sample) digest(end kadm.ListedOffset, committed bool) string {
	level := kgo.ReadUncommitted()
	if committed {
		level = kgo.ReadCommitted()
	}
	consumer := fixture.Connect(s.t, s.seeds(), kgo.FetchIsolationLevel(level), kgo.KeepControlRecords(),
		kgo.FetchMaxWait(100*time.Millisecond),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{end.Topic: {end.Partition: kgo.NewOffset().AtStart()}}))
	defer consumer.Close()

	records := map[string]string{}
	for next := int64(0); next < end.Offset; {
		fetches := consumer.PollFetches(s.ctx)
		fixture.Check(s.t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			next = r.Offset + 1
			name := fmt.Sprint(r.Offset)
			if end.Topic == "table" {
				name = string(r.Key)
			}
			if !r.Attrs.IsControl() {
				records[name] = fmt.Sprint(r.Offset, r.Timestamp.UnixMilli(), r.LeaderEpoch, r.ProducerID, string(r.Key), string(r.Value))
			}
		})
	}
	return fmt.Sprintf("has %d records, %.8x", len(records), sha256.Sum256(fmt.Append(nil, records)))
}

func (s *sample) coordinatorFacts(admin *kadm.Client, note func(...any)) error {
	offsets, err := admin.FetchOffsets(s.ctx, "billing")
	if err != nil {
		return err
	}
	offsets.Each(func(o kadm.OffsetResponse) { note("billing", o.Topic, o.Partition, o.At, o.Metadata, o.Err) })

	producers, err := admin.DescribeProducers(s.ctx, kadm.TopicsSet{"orders": {0: {}, 1: {}}, "payments": {0: {}}})
	if err != nil {
		return err
	}
	producers.EachProducer(func(p kadm.DescribedProducer) {
		note("producer", p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch, p.LastSequence, p.CurrentTxnStartOffset)
	})
	if s.release == "2.8" { // It cannot describe transactions.
		return nil
	}

	transactions, err := admin.DescribeTransactions(s.ctx, "till")
	transactions.Each(func(t kadm.DescribedTransaction) {
		note("transaction", t.State, t.ProducerID, t.ProducerEpoch, t.Topics, t.Err)
	})
	return err
}

func (s *sample) accessFacts(admin *kadm.Client, note func(...any)) error {
	everything := kadm.NewACLs().AnyResource().Allow().AllowHosts().Deny().DenyHosts().Operations().ResourcePatternType(kadm.ACLPatternAny)
	results, err := admin.DescribeACLs(s.ctx, everything)
	if err != nil {
		return err
	}
	for _, result := range results {
		for _, acl := range result.Described {
			note("acl", acl)
		}
	}

	quotas, err := admin.DescribeClientQuotas(s.ctx, false, nil)
	if err != nil {
		return err
	}
	for _, quota := range quotas {
		slices.SortFunc(quota.Entity, func(a, b kadm.ClientQuotaEntityComponent) int { return strings.Compare(a.Type, b.Type) })
		note("quota", quota.Entity, quota.Values)
	}
	if !s.hasUsers() {
		return nil
	}

	logins := map[string]scram.Auth{"ann": {User: "ann", Pass: "secret"}}
	if s.token.IsToken {
		logins["her token"] = s.token
	}
	for name, login := range logins {
		user := s.as(login)
		topics, err := user.ListTopics(s.ctx)
		user.Close()
		if err != nil {
			return err
		}
		note(name, "sees", topics.Names())
	}
	return nil
}
