// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/owner"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
)

const acceptChange = "gregor.accept.changed.topics=t"

func mirrorExplainsWrongClusters(t *testing.T, f *flow) {
	nowhere, err := freeport.Addr()
	assert.NoError(t, err)
	for _, c := range []struct {
		settings string
		want     []string
	}{
		{"source.cluster.bootstrap.servers=" + nowhere, []string{"in cluster A", nowhere, "check that the cluster runs"}},
		{"target.cluster.bootstrap.servers=" + f.source.Addr(), []string{"but the worker writes", "producer.override.bootstrap.servers"}},
		{"replication.factor=2", []string{"create topic A.t in cluster B", "set replication.factor"}},
		{
			"replication.policy.class=IdentityReplicationPolicy producer.override.bootstrap.servers=" + f.source.Addr(),
			[]string{"topic t would be copied onto itself"},
		},
	} {
		stop := f.run(f.config("mirror-source", c.settings))
		f.awaitLog(c.want...)
		stop()
	}
}

func mirrorWaitsForAnUnreachableSource(_ *testing.T, f *flow) {
	f.source.write("t", "a")
	f.run(f.config("mirror-source"))
	f.awaitCopy("a")
	f.source.Stop()
	f.awaitLog("task=0", "in cluster A", "check that the cluster runs")
	f.source.Restart()
	f.source.write("t", "b")
	f.awaitCopy("a b")
}

func mirrorStopsAtARecreatedTopic(t *testing.T, f *flow) {
	f.source.write("t", "a b")
	stop := f.run(f.config("mirror-source", "refresh.topics.enabled=false"))
	f.awaitCopy("a b")
	_, err := f.source.admin.DeleteTopic(t.Context(), "t")
	assert.NoError(t, err)
	f.awaitLog("not copied for now", "cannot find partition t-0")
	f.source.Topic("t", 1) // This fails if MirrorMaker's requests have created it.
	f.source.write("t", "c d e")
	f.awaitLog("partition t-0 in cluster A", "was created again", "from offset 0 on", "gregor.accept.changed.topics")
	stop()
	f.awaitCopy("a b")

	stop = f.run(f.config("mirror-source", acceptChange))
	f.awaitCopy("a b c d e")
	stop()
	f.source.write("t", "f")
	f.run(f.config("mirror-source"))
	f.awaitCopy("a b c d e f")
}

func (f *flow) setPosition(c connect.Config, offset map[string]any) {
	f.t.Helper()
	position := connect.Position{Partition: map[string]any{"cluster": "A", "topic": "t", "partition": 0}, Offset: offset}
	assert.NoError(f.t, f.runtime().AlterOffsets(f.t.Context(), c["name"], c, []connect.Position{position}))
}

func mirrorStopsAtAShorterLog(_ *testing.T, f *flow) {
	f.source.write("t", "a")
	c := f.config("mirror-source")
	f.setPosition(c, map[string]any{"offset": 1})
	f.run(c)
	f.awaitLog("partition t-0 in cluster A ends at offset 1, but was copied up to 2", "gregor.accept.changed.topics")
	f.source.write("t", "b c")
	f.awaitLog("was shorter than the 2 offsets")
	f.awaitCopy("")
}

func mirrorStopsAtALogThatWasCutAndHasGrown(_ *testing.T, f *flow) {
	f.source.write("t", "a b")
	c := f.config("mirror-source")
	f.setPosition(c, map[string]any{"offset": 0, "leader_epoch": 7})
	stop := f.run(c)
	f.awaitLog("no longer has the copied record at offset 0")
	stop()
	f.run(f.config("mirror-source", acceptChange))
	f.awaitCopy("a b")
}

func mirrorReportsExpiredRecords(t *testing.T, f *flow) {
	f.source.write("t", "a b c d")
	c := f.config("mirror-source")
	f.setPosition(c, map[string]any{"offset": 0})
	_, err := f.source.admin.DeleteRecords(t.Context(), kadm.Offsets{"t": {0: {Topic: "t", At: 3}}})
	assert.NoError(t, err)
	f.run(c)
	f.awaitCopy("d")
	f.awaitLog("deleted offsets before they were copied", "first=1 last=2")
}

// newSecuredSite has the user mm, who has no permissions yet. Its clients are those of the administrator.
func newSecuredSite(t *testing.T) *site {
	s := newSite(t, brokertest.Secure())
	s.client = s.User("admin")
	s.admin = kadm.NewClient(s.client)
	credential := kadm.UpsertSCRAM{User: "mm", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "right-password"}
	_, err := s.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{credential})
	assert.NoError(t, err)
	return s
}

// login adds the client properties of the user mm, each with a prefix.
func (s *site) login(c connect.Config, prefix, password string) connect.Config {
	c[prefix+"bootstrap.servers"] = s.Addr()
	c[prefix+"security.protocol"] = "SASL_SSL"
	c[prefix+"sasl.mechanism"] = "SCRAM-SHA-512"
	c[prefix+"sasl.jaas.config"] = `org.apache.kafka.common.security.scram.ScramLoginModule required username="mm" password="` + password + `";`
	c[prefix+"ssl.truststore.type"] = "PEM"
	c[prefix+"ssl.truststore.certificates"] = s.Services().Settings().Broker().TLS("SASL_SSL").TrustStore.Certificates.Reveal()
	return c
}

func (s *site) allow(resource *kadm.ACLBuilder, operation kadm.ACLOperation) {
	s.t.Helper()
	_, err := s.admin.CreateACLs(s.t.Context(), resource.Allow("User:mm").Operations(operation).ResourcePatternType(kadm.ACLPatternLiteral))
	assert.NoError(s.t, err)
}

func (s *site) grant(topic string, operation kadm.ACLOperation) {
	s.t.Helper()
	s.allow(kadm.NewACLs().Topics(topic), operation)
}

// Each missing permission is named, and the flow goes on when it is granted.
func mirrorWithASecuredSource(t *testing.T, f *flow) {
	f.source = newSecuredSite(t)
	f.source.Topic("t", 1)
	grant := f.source.grant
	login := func(password string) connect.Config {
		return f.source.login(f.config("mirror-source"), "source.cluster.", password)
	}
	stop := f.run(login("wrong-password"))
	f.awaitLog("cluster A refuses the credentials", "sasl.jaas.config")
	stop()

	const syncs = "mm2-offset-syncs.B.internal"
	grant("t", kadm.OpDescribe)
	f.run(login("right-password"))
	f.awaitLog("create topic "+syncs, "grant the user Create", "offset-syncs.topic.location=target")
	grant(syncs, kadm.OpCreate)
	grant(syncs, kadm.OpDescribe)
	f.awaitLog("the settings of topic t in cluster A", "grant the user DescribeConfigs")
	grant("t", kadm.OpDescribeConfigs)
	f.awaitLog("read partition t-0 in cluster A", "grant the user Read")
	grant("t", kadm.OpRead)
	writeTo(t, f.source.User("admin"), "t", "a")
	f.awaitCopy("a")
	f.awaitLog("write to topic "+syncs, "grant the user Write")
	if strings.Contains(f.log.String(), "-password") {
		t.Errorf("the log shows a password:\n%s", &f.log)
	}
}

// No record is lost or repeated while the permissions in the target are granted one by one.
func mirrorWithASecuredTarget(t *testing.T, f *flow) {
	f.target = newSecuredSite(t)
	f.options.Standalone = true
	f.Worker["offset.storage.file.filename"] = filepath.Join(t.TempDir(), "offsets")
	f.target.login(f.Worker, "", "right-password")
	f.target.login(f.Worker, "producer.", "right-password")
	f.source.write("t", "a b")
	f.target.grant("other", kadm.OpWrite) // This allows a producer id, so that the records themselves are refused.
	rt := f.runtime()                     // Only one can have the file of offsets.
	f.runOn(rt, f.config("mirror-source"))

	f.awaitLog("create topic A.t in cluster B", "grant the user Create")
	f.target.grant("A.t", kadm.OpCreate)
	f.awaitLog("find the copies of the topics in cluster B", "grant the user Write")
	f.target.grant("A.t", kadm.OpDescribeConfigs)
	f.target.grant("A.t", kadm.OpDescribe)
	f.awaitLog("write to Kafka", "A.t", "TOPIC_AUTHORIZATION_FAILED")
	f.target.grant("A.t", kadm.OpWrite)
	copied := func() any {
		var values []string
		err := topics.ScanStable(t.Context(), f.target.client, "A.t", map[int32]int64{}, func(records []*kgo.Record) error {
			for _, r := range records {
				values = append(values, string(r.Value))
			}
			return nil
		})
		return fmt.Sprint(values, err)
	}
	f.awaitEqual("the copy", "[a b] <nil>", copied)

	_, err := f.source.admin.AlterTopicConfigs(t.Context(), []kadm.AlterConfig{{Name: "segment.ms", Value: new("7200000")}}, "t")
	assert.NoError(t, err)
	f.awaitLog("change the settings of topic A.t in cluster B", "grant the user AlterConfigs")
	f.target.grant("A.t", kadm.OpAlterConfigs)
	f.awaitEqual("segment.ms", "7200000", func() any { return topics.Setting(t.Context(), f.target.client, "A.t", "segment.ms") })
	_, err = f.source.admin.UpdatePartitions(t.Context(), 2, "t")
	assert.NoError(t, err)
	f.awaitLog("give topic A.t 2 partitions in cluster B", "grant the user Alter on")
	f.target.grant("A.t", kadm.OpAlter)
	f.source.write("t", "c")
	f.awaitEqual("the copy", "[a b c] <nil>", copied)

	f.source.commit("g", "t", 3)
	f.runOn(rt, f.config("mirror-checkpoint", "sync.group.offsets.enabled=true"))
	f.awaitLog("create topic A.checkpoints.internal in cluster B", "grant the user Create")
	f.target.grant("A.checkpoints.internal", kadm.OpAll)
	f.awaitLog("read the offsets of group g in cluster B", "grant the user Describe")
	f.target.allow(kadm.NewACLs().Groups("g"), kadm.OpRead)
	f.awaitLog("commit the offsets of group g in cluster B", "grant the user Read on the group and on its topics")
	f.target.grant("A.t", kadm.OpRead)
	f.awaitEqual("the group", "3 note", func() any { return f.groupInTarget("g") })
}

func mirrorClientsObeyTheWorkersRules(t *testing.T, f *flow) {
	f.Worker["gregor.connect.paths"] = t.TempDir()
	outside := filepath.Join(t.TempDir(), "store")
	owned := func(c connect.Config) connect.Config { return owner.Owner{Principal: "User:a"}.Assign(c, nil) }
	heartbeat := f.config("mirror-heartbeat", "target.admin.bootstrap.servers="+f.target.Addr())
	for want, c := range map[string]connect.Config{
		"source.cluster.ssl.keystore.location: path":            f.config("mirror-source").With("source.cluster.ssl.keystore.location", outside),
		"consumer.config.providers: only the worker":            f.config("mirror-checkpoint", "consumer.config.providers=file"),
		"source.cluster.security.protocol: Invalid value":       f.config("mirror-source", "source.cluster.security.protocol=TLS"),
		"source.cluster.bootstrap.servers: a connector with an": owned(f.config("mirror-source")),
		"target.admin.bootstrap.servers: a connector with an":   owned(heartbeat),
	} {
		validation, err := f.runtime().Validate(c)
		if got := strings.Join(validation.Errors(), "\n"); !strings.Contains(got, want) || err != nil {
			t.Errorf("the problems are %q, %v, want %q", got, err, want)
		}
	}
}
