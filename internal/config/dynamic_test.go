// SPDX-License-Identifier: Apache-2.0

// Goal: a dynamic value is used only where Kafka permits it, never keeps a broker from starting,
// and can be listed and deleted. Method: the dynamic values are replaced as a change of the
// metadata does it.
package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

// stale has settings that an earlier version stored, unchecked, for another broker than the
// controller.
var stale = map[string]string{
	"auto.create.topics.enable": "false", "log.dirs": "/elsewhere", "node.id": "9", "background.threads": "banana",
	"log.cleaner.threads": "0", "log.retention.ms": "5000",
}

func TestInvalidStoredSettingsAreIgnored(t *testing.T) {
	t.Parallel()
	l := NewLive(mustLoad(t, "", Options{}))
	problems := l.Apply(map[string]string{"listeners": "PLAINTEXT://:1", "log.retention.bytes": "7"}, stale)
	if len(problems) != len(stale) { // log.retention.ms is fine, listeners is not
		t.Errorf("problems: %q", problems)
	}
	b := l.Broker()
	if !b.Creation.Auto || !slices.Equal(b.LogDirs, []string{"./gregor-data"}) || b.NodeID != 1 || b.Cleaner.Threads != 1 ||
		len(b.Listeners) != 1 {
		t.Errorf("in force: %+v", b)
	}
	if b.TopicDefaults.RetentionMs != 5000 || b.TopicDefaults.RetentionBytes != 7 {
		t.Errorf("what may change was left out: %+v", b.TopicDefaults)
	}
	if problems := l.Apply(map[string]string{"listeners": "PLAINTEXT://:1", "log.retention.bytes": "7"}, stale); problems != nil {
		t.Errorf("the same settings are told of again: %q", problems)
	}

	// Tools can delete the values that are listed.
	for _, d := range l.Settings().DescribeBroker() {
		if want, ok := stale[d.Name]; ok && (d.Source != SourceDynamicBroker || d.Synonyms[0].Value != want) {
			t.Errorf("%s: %+v", d.Name, d)
		}
		if d.Name == "node.id" && d.Value != "1" {
			t.Errorf("node.id is said to be %s", d.Value)
		}
	}
	if all := l.Settings().DescribeClusterDefault(); len(all) != 2 || all[0].Name != "listeners" || all[0].Value != "PLAINTEXT://:1" {
		t.Errorf("defaults: %+v", all)
	}
	for name := range stale {
		less := maps.Clone(stale)
		delete(less, name)
		if err := l.Settings().ValidateBroker(less, true); err != nil {
			t.Errorf("%s cannot be taken back: %v", name, err)
		}
		if err := ValidateDynamic(less, stale, true); err != nil {
			t.Errorf("%s cannot be taken back by the controller: %v", name, err)
		}
	}
	more := maps.Clone(stale)
	more["node.id"] = "10"
	if err := l.Settings().ValidateBroker(more, true); err == nil || err.Error() != "Cannot update these configs dynamically: [node.id]" {
		t.Errorf("another value of a setting that cannot change: %v", err)
	}
	if err := ValidateDynamic(more, stale, true); err == nil || err.Error() != "Cannot update these configs dynamically: [node.id]" {
		t.Errorf("the same at the controller: %v", err)
	}
}

// Values that contradict one another or the file: the others are used, and none of the
// contradicting ones can be added.
func TestDynamicSettingsTogether(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, "log.cleaner.dedupe.buffer.size=3000000\n", Options{})
	for _, c := range []struct {
		values map[string]string
		want   string
	}{
		{map[string]string{"log.cleaner.threads": "2"}, "2 3000000"},
		{map[string]string{"log.cleaner.threads": "9"}, "1 3000000"},
		{map[string]string{"log.cleaner.threads": "9", "plugin.setting": "x"}, "1 3000000"},
		{map[string]string{"log.cleaner.threads": "9", "log.cleaner.dedupe.buffer.size": "90000000"}, "9 90000000"},
		{map[string]string{"log.cleaner.threads": "0", "log.cleaner.dedupe.buffer.size": "90000000"}, "1 90000000"},
		{map[string]string{"log.cleaner.min.compaction.lag.ms": "10", "log.cleaner.max.compaction.lag.ms": "5", "log.cleaner.threads": "2"}, "2 3000000"},
	} {
		next, problems := s.WithDynamic(nil, c.values)
		got := fmt.Sprint(next.Broker().Cleaner.Threads, " ", next.Broker().Cleaner.DedupeBuffer)
		if got != c.want {
			t.Errorf("%v: %s, want %s (%q)", c.values, got, c.want, problems)
		}
		if err := s.ValidateBroker(c.values, true); (err != nil) != (len(problems) > 0) {
			t.Errorf("%v: problems %q, but as a change: %v", c.values, problems, err)
		}
	}
	if next, _ := s.WithDynamic(nil, map[string]string{
		"log.cleaner.threads": "9", "plugin.setting": "x",
	}); next.layers[FromThisBroker]["plugin.setting"].value != "x" {
		t.Error("a plug-in's setting is lost beside one that does not fit")
	}
	// A default for all brokers must be valid together with this broker's own settings.
	s, _ = s.WithDynamic(nil, map[string]string{"log.cleaner.dedupe.buffer.size": "4000000"})
	if err := s.ValidateBroker(map[string]string{"log.cleaner.threads": "9"}, false); err == nil ||
		!strings.Contains(err.Error(), "1 MiB") {
		t.Errorf("a default that this broker cannot run with: %v", err)
	}
}

// For these settings zero means "at once", not "not set".
func TestZeroTimes(t *testing.T) {
	t.Parallel()
	b := mustLoad(t, "log.cleaner.backoff.ms=0\nreplica.fetch.backoff.ms=0\nreplica.fetch.wait.max.ms=0\nreplica.lag.time.max.ms=0\n"+
		"metadata.log.max.snapshot.interval.ms=0\nbroker.heartbeat.interval.ms=0\nreplica.fetch.max.bytes=0\nreplica.fetch.response.max.bytes=0\ngroup.min.session.timeout.ms=-1\ngroup.initial.rebalance.delay.ms=-1\nlog.retention.ms=-3\n", Options{}).Broker()
	if b.Quorum.BrokerHeartbeat <= 0 || b.Replica.FetchMaxBytes <= 0 || b.Replica.FetchMaxTotal <= 0 {
		t.Errorf("zero reads as not set: %+v %+v", b.Quorum, b.Replica)
	}
	if b.Cleaner.Backoff <= 0 || b.Replica.FetchBackoff <= 0 || b.Replica.FetchWait <= 0 || b.Replica.LagMax <= 0 {
		t.Errorf("zero reads as not set: %+v %+v", b.Cleaner, b.Replica)
	}
	if b.Quorum.SnapshotInterval != Forever || b.Groups.MinSession != 0 || b.Groups.InitialRebalanceDelay != 0 ||
		b.TopicDefaults.RetentionMs != -1 {
		t.Errorf("%v %+v %d", b.Quorum.SnapshotInterval, b.Groups, b.TopicDefaults.RetentionMs)
	}
}

// A new value must not name an item twice; one that was stored before still counts.
func TestRepeatedItemsAreNotStored(t *testing.T) {
	t.Parallel()
	twice := map[string]string{"log.cleanup.policy": "compact,compact"}
	l := NewLive(mustLoad(t, "", Options{}))
	if err := l.Settings().ValidateBroker(twice, true); err == nil || !strings.Contains(err.Error(), "must not be duplicated") {
		t.Errorf("the broker says %v", err)
	}
	if err := ValidateDynamic(twice, nil, false); err == nil {
		t.Error("the controller takes it")
	}
	if problems := l.Apply(nil, twice); len(problems) > 0 || !l.Broker().TopicDefaults.Compact {
		t.Errorf("stored before: %q, %+v", problems, l.Broker().TopicDefaults)
	}
	more := map[string]string{"log.cleanup.policy": "compact,compact", "log.retention.ms": "5000"}
	if err := l.Settings().ValidateBroker(more, true); err != nil {
		t.Errorf("it is in the way of another change: %v", err)
	}
	if err := ValidateDynamic(more, twice, true); err != nil {
		t.Errorf("it is in the way of another change at the controller: %v", err)
	}
}

func TestTheSessionOfAListenerChangesWhileTheBrokerRuns(t *testing.T) {
	t.Parallel()
	s := mustLoad(t, "", Options{})
	change := map[string]string{"listener.name.sasl_ssl.plain.connections.max.reauth.ms": "1000"}
	assert.NoError(t, errors.Join(s.ValidateBroker(change, true), ValidateDynamic(change, nil, true)))
	next, _ := s.WithDynamic(nil, change)
	assert.Equal(t, "the session", next.Broker().Security.SASL["SASL_SSL"].MaxSession[Plain], time.Second)

	assert.Result(t, "for all brokers", "", s.ValidateBroker(change, false), "error: "+notForAll)
	assert.Result(t, "without a listener", "", s.ValidateBroker(map[string]string{reauthProperty: "1000"}, true), "error: "+notDynamic)
}

func TestAChangeMustNotRaiseTheCopyLagAboveTheLocalRetention(t *testing.T) {
	t.Parallel()
	const file = "remote.log.storage.system.enable=true\ngregor.tier.url=/store\nlog.local.retention.ms=1000\nlog.local.retention.bytes=1000"
	s := mustLoad(t, file, Options{})
	for _, name := range []string{"log.remote.copy.lag.ms", "log.remote.copy.lag.bytes"} {
		assert.NoError(t, s.ValidateBroker(map[string]string{name: "1000"}, true))
		assert.Result(t, name, "", s.ValidateBroker(map[string]string{name: "1001"}, true), "error: must be at most log.local.retention")

		stored, ignored := s.WithDynamic(nil, map[string]string{name: "1001"})
		assert.Equal(t, "ignored values of an earlier release", len(ignored), 0)
		assert.NoError(t, stored.ValidateBroker(map[string]string{name: "1001", "log.cleaner.threads": "2"}, true))
	}
}
