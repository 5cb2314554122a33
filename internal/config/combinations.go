// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// checkCombinations checks conditions that concern several settings.
func (s *Settings) checkCombinations(b *Broker) error {
	var problems []error
	need := func(ok bool, name, why string) {
		if !ok {
			e, _, _ := s.raw(name)
			problems = append(problems, &ValueError{name, e.value, why})
		}
	}
	for _, name := range brokerSynonyms("log.retention.ms") {
		if s.value(name) != nil {
			need(s.long(name) != 0, name, "must be -1 (for ever) or at least 1")
			break // The coarser units do not count.
		}
	}
	if s.value("log.roll.ms") != nil {
		need(s.long("log.roll.ms") >= 1, "log.roll.ms", "must be at least 1")
	}
	if s.value("log.roll.jitter.ms") != nil {
		need(s.long("log.roll.jitter.ms") >= 0, "log.roll.jitter.ms", "must be at least 0")
	}
	need(b.Groups.MinSession <= b.Groups.MaxSession, "group.min.session.timeout.ms", "must not be above group.max.session.timeout.ms")
	dedupeBuffer := b.Cleaner.DedupeBuffer
	if !s.set("log.cleaner.dedupe.buffer.size") {
		dedupeBuffer = min(dedupeBuffer, kafkaDedupeBuffer) // What is valid must be the same on every node and release.
	}
	need(b.Cleaner.Threads == 0 || dedupeBuffer/int64(max(1, b.Cleaner.Threads)) > 1<<20,
		"log.cleaner.dedupe.buffer.size", "must be more than 1 MiB for each of log.cleaner.threads")
	need(b.Cleaner.DedupeLoadFactor > 0 && b.Cleaner.DedupeLoadFactor <= 1, "log.cleaner.io.buffer.load.factor",
		"must be above 0 and at most 1")
	need(b.Creation.ReplicationFactor > 0, "default.replication.factor", "must be at least 1")
	need(slices.Contains(s.list("group.coordinator.rebalance.protocols"), "classic"),
		"group.coordinator.rebalance.protocols", "disabling the classic protocol is not supported")
	need(s.long("offset.metadata.max.bytes") >= 0, "offset.metadata.max.bytes", "must be at least 0")
	need(s.long("connections.max.idle.ms") != 0, "connections.max.idle.ms", "must not be 0; negative means never")
	for _, name := range []string{"socket.send.buffer.bytes", "socket.receive.buffer.bytes"} {
		need(s.long(name) == -1 || s.long(name) >= 1, name, "must be -1 (the system's choice) or at least 1")
	}
	if b.topicDefaults != nil {
		if err := validateTopicTogether(b.topicDefaults); err != nil {
			problems = append(problems, err)
		}
	}
	if b.IsBroker && (b.Tier.Enabled || b.Tier.Backup) && b.Tier.Store.URL == "" {
		problems = append(problems, errors.New("remote.log.storage.system.enable and gregor.backup.enable need a store: "+
			"set gregor.tier.url to s3://bucket/prefix, or to a directory that all brokers share"))
	}
	if b.Tier.Enabled {
		problems = append(problems, settingValues(b.topicDefaults).checkLocalRetention())
	}
	return errors.Join(problems...)
}

// refusedByKafka returns settings that Kafka refuses, most of them because of another one, but that
// Gregor can run with. They cause a warning at the start, because a node may already run with them; a
// change at run time that would add one is refused.
func (s *Settings) refusedByKafka() []ValueError {
	var out []ValueError
	need := func(ok bool, name, why string) {
		if !ok {
			e, _, _ := s.raw(name)
			out = append(out, ValueError{name, e.value, why})
		}
	}
	// notAbove attributes the error to the one of the two that is set.
	notAbove := func(low, high string) {
		x, y := s.long(low), s.long(high)
		if s.set(high) {
			need(x <= y, high, fmt.Sprintf("must be at least %s, which is %d", low, x))
		} else {
			need(x <= y, low, fmt.Sprintf("must be at most %s, which is %d", high, y))
		}
	}
	for _, kind := range []string{"group.consumer.", "group.share.", "group.streams."} {
		for _, what := range []string{"heartbeat.interval.ms", "session.timeout.ms", "assignment.interval.ms"} {
			notAbove(kind+"min."+what, kind+what)
			notAbove(kind+what, kind+"max."+what)
		}
		need(s.long(kind+"heartbeat.interval.ms") < s.long(kind+"session.timeout.ms"),
			kind+"heartbeat.interval.ms", "must be below "+kind+"session.timeout.ms")
	}
	for _, what := range []string{"record.lock.duration.ms", "delivery.count.limit", "partition.max.record.locks"} {
		notAbove("group.share.min."+what, "group.share."+what)
		notAbove("group.share."+what, "group.share.max."+what)
	}
	notAbove("group.share.max.size", "group.share.max.share.sessions")
	notAbove("group.streams.num.standby.replicas", "group.streams.max.standby.replicas")
	notAbove("group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas")
	notAbove("group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms")
	notAbove("replica.fetch.wait.max.ms", "replica.socket.timeout.ms")
	notAbove("replica.fetch.wait.max.ms", "replica.lag.time.max.ms")
	if s.long("queued.max.request.bytes") > 0 {
		notAbove("socket.request.max.bytes", "queued.max.request.bytes")
	}
	const updates = "share.coordinator.snapshot.update.records.per.snapshot"
	need(s.long(updates) <= 500, updates, "must be at most 500")
	need(s.cordonable(), CordonedDirs, "must be directories of log.dirs, or * alone")
	need(s.namesListeners("early.start.listeners"), "early.start.listeners", "must be names of listeners")
	idle := s.long("connections.max.idle.ms")
	delay := s.long("connection.failed.authentication.delay.ms")
	need(idle < 0 || idle > delay, "connections.max.idle.ms", "must be above connection.failed.authentication.delay.ms")
	need(s.long("log.cleaner.threads") > 0, "log.cleaner.threads", "must be at least 1: without one no log is compacted")
	need(s.long("max.connections.per.ip") > 0 || s.text("max.connections.per.ip.overrides") != "",
		"max.connections.per.ip", "can be 0 only where max.connections.per.ip.overrides lets some addresses in")
	return out
}

// cordonable tells whether cordoned.log.dirs has only existing log directories.
func (s *Settings) cordonable() bool {
	var b Broker
	cordoned := s.list(CordonedDirs)
	if s.dirs(&b) != nil || slices.Equal(cordoned, []string{"*"}) {
		return true
	}
	known := slices.AppendSeq(b.LogDirs, maps.Values(s.homes)) // DescribeLogDirs names the homes.
	return !slices.ContainsFunc(cordoned, func(dir string) bool { return !slices.Contains(known, dir) })
}

// namesListeners tells whether all items of a list are names of this node's listeners or of controller listeners.
func (s *Settings) namesListeners(property string) bool {
	names := upper(s.list("controller.listener.names"))
	for _, listener := range upper(s.list("listeners")) {
		name, _, _ := strings.Cut(listener, ":")
		names = append(names, name)
	}
	return !slices.ContainsFunc(upper(s.list(property)), func(name string) bool { return !slices.Contains(names, name) })
}

// newlyRefusedByKafka returns the settings that Kafka refuses in next but not in s.
func (s *Settings) newlyRefusedByKafka(next *Settings) []error {
	var out []error
	had := s.refusedByKafka()
	for _, m := range next.refusedByKafka() {
		if !slices.Contains(had, m) {
			out = append(out, &m)
		}
	}
	return out
}
