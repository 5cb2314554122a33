// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/connect/mirror/internal/offsets"
	"gregor/internal/client"
)

// The tests with brokers are in connect/internal/crashtest.

const validFlow = "source.cluster.alias=A source.cluster.bootstrap.servers=a:1"

func TestInvalidSettings(t *testing.T) {
	source, checkpoint := Plugins()[0], Plugins()[1]
	for _, c := range []struct {
		plugin       connect.Plugin
		config, name string
	}{
		{source, "source.cluster.bootstrap.servers=a:1", sourceAlias},
		{source, "source.cluster.alias=A", sourceBrokers},
		{source, validFlow + " source.cluster.alias=a/b", sourceAlias},
		{source, validFlow + " topics=(", "topics"},
		{source, validFlow + " replication.factor=0", "replication.factor"},
		{source, validFlow + " consumer.auto.offset.reset=by_duration:soon", "consumer.auto.offset.reset"},
		{checkpoint, validFlow + " sync.group.offsets.enabled=true emit.offset-syncs.enabled=false", "sync.group.offsets.enabled"},
	} {
		_, err := c.plugin.Configure(properties(c.config))
		if refusal, ok := errors.AsType[*connect.SettingError](err); !ok || refusal.Name != c.name {
			t.Errorf("%s: the error is %v, want one of %s", c.config, err, c.name)
		}
	}
}

func TestClientPropertiesAreLayered(t *testing.T) {
	c := properties(validFlow, `name=c target.cluster.alias=B source.cluster.auto.offset.reset=latest source.cluster.sasl.mechanism=PLAIN
		consumer.client.rack=both source.consumer.client.rack=own target.consumer.retries=1 consumer.poll.timeout.ms=5
		consumer.override.retries=2 consumer.client.id=mine`)
	want := properties("bootstrap.servers=a:1 sasl.mechanism=PLAIN client.rack=own client.id=mine|A->B|c|source-consumer",
		"allow.auto.create.topics=false")
	if got := clientSpec(c, sourceSide, consumerRole).Properties; !maps.Equal(got, map[string]string(want)) {
		t.Errorf("the consumer has %v, want %v", got, want)
	}
	if !readsCommitted(c) || readsCommitted(c.With("consumer.isolation.level", "read_uncommitted")) {
		t.Error("want read_committed unless isolation.level says otherwise")
	}
}

func TestPartitionsAreDealtToTasks(t *testing.T) {
	var got []string
	for _, task := range divide(nil, assignedPartitions, partitionNames(map[string]int{"b-1": 1, "a": 3}), 3) {
		got = append(got, task[taskIndex]+":"+task[assignedPartitions])
	}
	if want := "0:a-0,b-1-0 1:a-1 2:a-2"; strings.Join(got, " ") != want {
		t.Errorf("the tasks are %q, want %s", got, want)
	}
	if got, err := parsePartition("b-1-0"); got != (client.TopicPartition{Topic: "b-1"}) || err != nil {
		t.Errorf("b-1-0 is %#v, %v, want partition 0 of b-1", got, err)
	}
}

func TestSettingsOfACopy(t *testing.T) {
	const own, byDefault = kmsg.ConfigSourceDynamicTopicConfig, kmsg.ConfigSourceDefaultConfig
	setting := func(name, value string, source kmsg.ConfigSource) topicConfig {
		return topicConfig{Name: name, Value: &value, Source: source}
	}
	source := []topicConfig{
		setting("same", "1", own), setting("changed", "2", own), setting("removed", "3", byDefault), setting("unknown", "4", own),
		setting("static", "5", kmsg.ConfigSourceStaticBrokerConfig), setting("min.insync.replicas", "6", own),
		setting("gregor.x", "7", own),
	}
	target := []topicConfig{
		setting("same", "1", own), setting("changed", "0", byDefault), setting("removed", "0", own),
		setting("static", "0", own), setting("min.insync.replicas", "0", own), setting("gregor.x", "0", byDefault),
	}
	for defaults, want := range map[string]string{"target": "changed=2 removed", "source": "changed=2 removed=3"} {
		c, _ := Plugins()[0].Configure(properties(validFlow, "use.defaults.from="+defaults))
		wanted, err := wantedSettings(c, source)
		var got []string
		for _, change := range alterations(wanted, target) {
			if change.Op == kadm.DeleteConfig {
				got = append(got, change.Name)
			} else {
				got = append(got, change.Name+"="+*change.Value)
			}
		}
		if strings.Join(got, " ") != want || err != nil {
			t.Errorf("with the defaults of the %s the changes are %q, %v, want %s", defaults, got, err, want)
		}
	}
}

func TestSyncsAreWrittenOnlyForAcknowledgedRecords(t *testing.T) {
	record := func(upstream, downstream int64, isDue bool) connect.Record {
		return connect.Record{Offset: downstream, Receipt: &sample{client.TopicPartition{Topic: "t"}, upstream, isDue}}
	}
	moved := record(5, 50, true)
	moved.Partition = 1
	records := []connect.Record{record(1, 10, true), record(2, 20, false), record(3, 30, false), record(4, -1, true), moved}
	for onlyLast, want := range map[bool]string{false: "[{t 0 1 10} {t 0 3 30}]", true: "[{t 0 3 30}]"} {
		if got := fmt.Sprint(syncsOf(records, onlyLast)); got != want {
			t.Errorf("only the last: %v: the syncs are %s, want %s", onlyLast, got, want)
		}
	}
}

// Brokers before Kafka 2.8 have no topic ids, so placing a cursor in an empty log leaves its position as it was.
func TestTheFirstPositionInAnEmptyLog(t *testing.T) {
	c := cursor{isNew: true, position: offsets.Position{Epoch: offsets.NoEpoch}}
	for policy, want := range map[string]bool{"latest": true, "by_duration": true, "earliest": false, "none": false} {
		if got := c.mustStore(c.position, reset{policy: policy}); got != want {
			t.Errorf("%s: the position is stored: %v, want %v", policy, got, want)
		}
	}
}

func TestGroupsOnlyAdvanceWithinTheCopy(t *testing.T) {
	logs := bounds{starts: kadm.ListedOffsets{"t": {0: {Offset: 10}}}, ends: kadm.ListedOffsets{"t": {0: {Offset: 50}}}}
	const none = -1
	for name, c := range map[string]struct{ translated, committed, want int64 }{
		"new group":       {20, none, 20},
		"behind":          {20, 15, 20},
		"ahead":           {20, 30, none},
		"untranslated":    {0, none, 10},
		"beyond the copy": {51, none, 10},
	} {
		x := translated{}
		x.Topic, x.Offset = "t", c.translated
		committed := kadm.OffsetResponses{}
		if c.committed != none {
			committed["t"] = map[int32]kadm.OffsetResponse{0: {Offset: kadm.Offset{At: c.committed}}}
		}
		got, ok := advances([]translated{x}, committed, logs).Lookup("t", 0)
		if !ok {
			got.At = none
		}
		if got.At != c.want {
			t.Errorf("%s: the group gets %d, want %d", name, got.At, c.want)
		}
	}
}

func TestGroupNamesThatATaskWouldMisread(t *testing.T) {
	for group, want := range map[string]bool{"a b": true, "a,b": false, " a": false, "${env:SECRET}": false} {
		if got := fitsTaskConfig(group); got != want {
			t.Errorf("fitsTaskConfig(%q) = %v, want %v", group, got, want)
		}
	}
}

func TestValidateOffsets(t *testing.T) {
	partition := map[string]any{"cluster": "A", "group": "g", "topic": "t", "partition": int64(0)}
	offset := func(n int64) map[string]any { return map[string]any{"offset": n} }
	for name, c := range map[string]struct {
		plugin   int
		position connect.Position
		valid    bool
	}{
		"a source's":       {0, connect.Position{Partition: partition, Offset: offset(7)}, true},
		"any deletion":     {0, connect.Position{}, true},
		"no partition":     {0, connect.Position{Offset: offset(7)}, false},
		"no offset":        {0, connect.Position{Partition: partition, Offset: map[string]any{}}, false},
		"a checkpoint's":   {1, connect.Position{Partition: partition, Offset: offset(0)}, true},
		"a checkpoint's 7": {1, connect.Position{Partition: partition, Offset: offset(7)}, false},
		"no aliases":       {2, connect.Position{Partition: partition, Offset: offset(0)}, false},
	} {
		err := Plugins()[c.plugin].Source().(connect.OffsetValidator).ValidateOffsets(nil, []connect.Position{c.position})
		if (err == nil) != c.valid {
			t.Errorf("%s: the error is %v, want it valid: %v", name, err, c.valid)
		}
	}
}
