// SPDX-License-Identifier: Apache-2.0

package handover

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/kafkadir"
	"gregor/internal/testing/seeds"
)

var accessControl = []string{"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:ANONYMOUS"}

func denial(principal, host string) meta.ACLRecord {
	return meta.ACLRecord{ACL: meta.ACL{
		Resource: 2, Pattern: 3, Name: "orders", Principal: principal, Host: host, Operation: 4, Permission: 2,
	}}
}

func banned(principal string) meta.Record {
	return meta.ACLRecord{ACL: meta.ACL{
		Resource: 7, Pattern: 3, Name: "Role:banned", Principal: principal, Host: "*", Operation: 2, Permission: 3,
	}}
}

func TestWhatKafkaCannotContinueIsRefused(t *testing.T) {
	t.Parallel()
	allUsers := meta.QuotaEntity{Parts: meta.QuotaDefaultUser}
	for want, s := range map[string]setup{
		"first add [deny User:bob from * to Write topic orders]": with(denial("Role:banned", "*"), banned("User:bob")),

		"each user who has the role": with(denial("Role:banned", "*"), banned("Group:guests")),
		"nobody has the role":        with(denial("Role:banned", "*")),
		"ignore [deny Group:guests":  with(denial("Group:guests", "*")),
		"ignore [deny Future:kind":   with(denial("Future:kind", "*")),
		"adds the interface":         with(denial("User:bob", "fe80::1")),
		"set authorizer.class.name":  with(denial("User:bob", "*")),
		"kafka-features upgrade":     with(denial("User:bob", "10.0.0.0/8"), meta.FeatureRecord{Name: meta.MetadataVersion, Level: 29}),
		"feature future.version":     with(meta.FeatureRecord{Name: "future.version", Level: 1}),
		"does not have the quota":    with(meta.QuotaRecord{QuotaEntity: allUsers, Key: "x", Value: new(1.0)}),
		"MirrorMaker":                with(ofOrders("remote.storage.enable", "true")),
		"is tiered":                  with(meta.PointerRecord{Topic: ordersID, Pointer: meta.Pointer{Mode: meta.ModeUntiering}}),
		"link delete old":            with(meta.LinkRecord{Link: meta.Link{Name: "old"}}),
		"still being copied":         with(meta.ImportRecord{Import: meta.Import{Topic: ordersID, Phase: meta.ImportCopying}}),
		"restore is unfinished":      with(meta.RestoreRecord{Restore: meta.Restore{ID: 1, State: meta.RestoreRunning}}),
		"being moved":                with(secondBroker, partition(meta.Partition{Leader: 1, ISR: []int32{1}, Adding: []int32{2}}, 1, 2)),
		"known to be complete":       with(partition(meta.Partition{Leader: meta.NoLeader, LastELR: []int32{1}}, 1)),
		"is not registered":          with(partition(meta.Partition{Leader: 1, ISR: []int32{1}}, 1, 2)),
		"starts first":               with(secondBroker, ofOrders("unclean.leader.election.enable", "true")),
		"needs a plan":               with(secondBroker),
		"keep its records":           with(setting(meta.BrokerResource, "", config.HoldRetention, "true")),
		"an older copy":              with(meta.BrokerRecord{Broker: meta.Broker{ID: 1, Epoch: brokerEpoch, Generation: 5}}),
		"expected.audience":          {settings: []string{"listener.name.x.oauthbearer.gregor.oauthbearer.required.scopes=a"}},
		"does not start with":        {settings: []string{"log.cleaner.threads=0"}},
		"lacks ClusterAction":        {settings: accessControl[:1]},
		"name it in log.dirs":        {settings: []string{"log.dirs=/a"}},
		"mount its disk":             {settings: []string{"log.dirs=/a,/b,/c"}},
	} {
		f := s.stopped(t)
		f.Confirmed = Confirmations{PlainTopics: []string{"orders"}, DroppedSettings: []string{config.HoldRetention}}
		f.wantRefusal(nil, want)
	}
}

func TestAnUnknownRecordIsRefused(t *testing.T) {
	t.Parallel()
	e := &examination{plan: &Plan{image: meta.Empty()}}
	e.checkOmitted(meta.RemoveLinkRecord{})
	assert.Equal(t, "the number of refusals", len(e.Refusals), 1)
}

func TestUnfitDirectoriesAreRefused(t *testing.T) {
	t.Parallel()
	for want, spoil := range map[string]func(*fixture){
		"not stopped cleanly":  func(f *fixture) { f.open("/b").Abandon() },
		"stop it first":        func(f *fixture) { assert.Must(f.mem.Lock("/b/.lock")) },
		"repair is unfinished": func(f *fixture) { f.put("b/orders-0/gregor-damaged", "x") },
		"changed its size":     func(f *fixture) { f.put("b/"+firstSegment, "x") },
		"snapshot cannot":      func(f *fixture) { f.put("b/orders-0/00000000000000000020.snapshot", "x") },
		"unfinished move":      func(f *fixture) { f.put("a/orders-0.1-future/x", "") },
		"lacks its log":        func(f *fixture) { assert.NoError(t, f.mem.RemoveAll("/b/orders-0")) },
		"takeover finish":      func(f *fixture) { f.put("a/gregor.new/x", "") },
		"is incomplete":        func(f *fixture) { f.put("a/"+metadataLog+"/"+kafkadir.FirstSegment, "x") },
		"not the result of":    func(f *fixture) { f.put("b/kafka.data/foreign", "x") },
		"the roles and listener": func(f *fixture) {
			f.Settings = setup{settings: []string{"listeners=PLAINTEXT://:1"}}.stopped(t).Settings
		},
	} {
		f := setup{}.stopped(t)
		spoil(f)
		f.wantRefusal(nil, want)
	}
}

func TestOwnSettingsNeedAConfirmation(t *testing.T) {
	t.Parallel()
	for flag, records := range map[string][]meta.Record{
		"--plain-topic orders": {
			ofOrders(config.TopicProtected, "true"), ofOrders(config.TopicKeys, "conditional"), ofOrders(config.TopicReadOnly, "true"),
			ofOrders("gregor.value.schema.check", "id"), ofOrders("confluent.key.schema.validation", "true"),
			ofOrders("gregor.future", "x"),
		},
		"--plain-group jobs": {
			setting(meta.GroupResource, "jobs", config.ShareOrder, "key"), setting(meta.GroupResource, "jobs", "gregor.future", "x"),
			setting(meta.GroupResource, "jobs", "gregor.share.retry.delay.ms", "1"),
		},
		"--drop-setting gregor.future": {setting(meta.BrokerResource, "2", "gregor.future", "x")},
	} {
		for _, r := range records {
			f := with(r).stopped(t)
			f.Confirmed = Confirmations{PlainTopics: []string{"jobs"}, PlainGroups: []string{"orders"}}
			f.wantRefusal(nil, flag)

			f.Confirmed = Confirmations{PlainTopics: []string{"orders"}, PlainGroups: []string{"jobs"}}
			f.Confirmed.DroppedSettings = []string{"gregor.future"}
			key := r.(meta.ConfigRecord).Key
			assert.Equal(t, "Kafka has "+key, bytes.Contains(f.handOver().Snapshot.Content, []byte(key)), false)
		}
	}
}

func TestTheMetadataCarriesOver(t *testing.T) {
	t.Parallel()
	user := meta.ScramRecord{ScramUser: meta.ScramUser{Name: "ann", Mechanism: 2}, Scram: meta.Scram{
		Salt: meta.Secret("a"), StoredKey: meta.Secret("b"), ServerKey: meta.Secret("c"), Iterations: 4096,
	}}
	entity := meta.QuotaEntity{Parts: meta.QuotaUser | meta.QuotaDefaultClient, User: "ann"}
	f := setup{settings: accessControl, records: []meta.Record{
		secondBroker, partition(meta.Partition{Leader: meta.NoLeader, ELR: []int32{1, 2}, LastELR: []int32{2}}, 1, 2), user,
		meta.QuotaRecord{QuotaEntity: entity, Key: "producer_byte_rate", Value: new(5.0)}, meta.ProducerIDsRecord{Next: 3000},
		meta.FeatureRecord{Name: "eligible.leader.replicas.version", Level: 1}, meta.FeatureRecord{Name: "share.version", Level: 2},
		denial("User:bob", "::1"), denial("User:bob", "0::1"), denial("User:eve", "::ffff:10.0.0.1"),
		ofOrders("retention.ms", "5"), ofOrders("gregor.doc", "text"), ofOrders(config.TopicReadOnly, "false"),
	}}.stopped(t)
	snapshot := f.handOver().Snapshot.Content

	img := f.kafkasImage()
	assert.Equal(t, "the topic's id", img.Topic("orders").ID, ordersID)
	assert.Equal(t, "the only candidate", img.Partition("orders", 0).ELR, []int32{2})
	assert.Equal(t, "the settings", img.Settings(meta.TopicResource, "orders").Map(), map[string]string{"retention.ms": "5"})
	assert.Equal(t, "the user", *img.Scram("ann", 2), user.Scram)
	assert.Equal(t, "the quota", img.QuotasOf(entity)["producer_byte_rate"], 5)
	assert.Equal(t, "the next producer", img.NextProducerID(), 3000)
	wantACLs := []meta.ACL{denial("User:bob", "0:0:0:0:0:0:0:1").ACL, denial("User:eve", "10.0.0.1").ACL}
	assert.Equal(t, "the ACLs", slices.Collect(img.ACLs()), wantACLs)
	for text, want := range map[string]int{
		"User:bob": 1, "share.version": 1, "metadata.version": 1, "eligible": 1, "gregor.version": 0, "gregor.doc": 0, "gregor.read": 0,
	} {
		assert.Equal(t, "records with "+text, bytes.Count(snapshot, []byte(text)), want)
	}
}

func TestTopicsKeepTheirEffectiveRetention(t *testing.T) {
	t.Parallel()
	const never = "9223372036854775807"
	protected := ofOrders(config.TopicProtected, "true")
	for want, s := range map[string]setup{
		"[{cleanup.policy delete} {retention.bytes -1} {retention.ms -1}]": with(ofOrders(config.TopicKeys, "conditional")),
		"[{cleanup.policy delete} {retention.bytes -1} {retention.ms 9}]":  with(protected, ofOrders("retention.ms", "9")),
		"[{cleanup.policy compact} {max.compaction.lag.ms " + never + "} {min.compaction.lag.ms " + never +
			"} {retention.bytes -1} {retention.ms -1}]": {settings: []string{"log.cleanup.policy=compact"}, records: []meta.Record{protected}},
	} {
		s.settings = append(s.settings, "log.retention.bytes=1")
		f := s.stopped(t)
		f.Confirmed.PlainTopics = []string{"orders"}
		plan := f.handOver()
		assert.Equal(t, "the settings", fmt.Sprint(f.kafkasImage().Settings(meta.TopicResource, "orders")), want)

		f.Settings = setup{settings: []string{"log.cleanup.policy=compact,delete"}}.stopped(t).Settings
		f.wantRefusal(plan, "another cleanup policy")
	}
}

func TestBarriersAreFound(t *testing.T) {
	t.Parallel()
	batches := 1 + seeds.Random(t).IntN(50)
	f := setup{fill: func(t *testing.T, l *storage.Log) {
		appendSegment(t, l, 0, batches)
		appendBatch(l, 0, transactional())
		appendBatch(l, 1, batch.EndTxnMarker(batch.Abort, 1, 5, 0, 0))
		assert.NoError(t, l.Roll())
		appendBatch(l, 1, batch.Barrier(1, true))
		appendSegment(t, l, 1, batches)
	}}.stopped(t)
	f.wantRefusal(nil, "--producers-restarted orders")
	f.Confirmed.RestartedTopics = []string{"orders"}
	f.handOver()

	assert.NoError(t, f.mem.Remove(fmt.Sprintf("/b/orders-0/%020d.txnindex", batches)))
	f.wantRefusal(nil, "txnindex is missing")

	f = setup{fill: func(t *testing.T, l *storage.Log) {
		appendBatch(l, 0, transactional())
		appendBatch(l, 0, batch.Barrier(1, false))
		assert.NoError(t, l.Flush())
		l.SetHighWatermark(2)
		assert.NoError(t, l.IncrementStart(1))
	}}.stopped(t)
	f.Confirmed.RestartedTopics = []string{"orders"}
	f.wantRefusal(nil, "missed the end of a transaction")
}

func TestSeveralBrokersAreRefusedWithAnOpenTransaction(t *testing.T) {
	t.Parallel()
	open := func(_ *testing.T, l *storage.Log) { appendBatch(l, 0, transactional()) }
	aborted := func(t *testing.T, l *storage.Log) {
		open(t, l)
		appendBatch(l, 0, batch.EndTxnMarker(batch.Abort, 1, 5, 0, 0))
	}
	leads, lags := onThree("2", meta.Partition{Leader: 1, ISR: []int32{1, 2}}), onThree("2", meta.Partition{Leader: 3, ISR: []int32{2, 3}})
	for name, c := range map[string]struct {
		setup
		isRefused bool
	}{
		"open":                          {setup{records: leads.records, fill: open}, true},
		"aborted":                       {setup{records: leads.records, fill: aborted}, false},
		"open in an incomplete replica": {setup{records: lags.records, fill: open}, false},
		"open on a single broker":       {setup{fill: open}, false},
	} {
		t.Run(name, func(t *testing.T) {
			c.settings = []string{"log.retention.ms=-1"} // The records are from 1970.
			report, err := c.stopped(t).Check(nil)
			isNamed := strings.Contains(strings.Join(report.Refusals, "\n"), "orders-0 has an open transaction")
			assert.Equal(t, fmt.Sprint("a failure with ", report.Refusals), err != nil, c.isRefused)
			assert.Equal(t, "a refusal of the transaction", isNamed, c.isRefused)
		})
	}
}

func transactional() batch.View {
	b := batch.NewBuilder(batch.None)
	b.SetProducer(5, 0, 0)
	b.SetTransactional(true)
	b.Append(1, nil, nil)
	return assert.Must(b.Bytes())
}

func TestOnlyTheRightPlanIsAccepted(t *testing.T) {
	t.Parallel()
	f := setup{}.stopped(t)
	plan := f.handOver()
	content := assert.Must(plan.Encode())
	assert.Must(f.Check(assert.Must(ParsePlan(append([]byte("\ufeff"), bytes.ReplaceAll(content, []byte("\n"), []byte("\r\n"))...)))))

	random := seeds.Random(t)
	for range 50 {
		at, flipped := random.IntN(len(content)-1), slices.Clone(content)
		flipped[at] ^= 1 << random.IntN(8)
		for _, damaged := range [][]byte{flipped, content[:at]} {
			_, err := ParsePlan(damaged)
			assert.Result(t, fmt.Sprint("damage at ", at), "", err, "error: damaged")
		}
	}

	plan.Snapshot.End--
	f.wantRefusal(plan, "outdated")
	for _, other := range []meta.Record{meta.ClusterRecord{ID: "other", Created: 1}, meta.ClusterRecord{ID: kafkadir.Cluster, Created: 2}} {
		plan.Metadata = meta.AppendRecord(nil, other)
		f.wantRefusal(assert.Must(ParsePlan(assert.Must(plan.Encode()))), "another cluster")
	}
}
