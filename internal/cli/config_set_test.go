// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"

	"gregor/broker/brokertest"
)

func TestUnsetOfANameThatIsNotSet(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("a", 1, "retention.ms=60000")
	user := terminal{t, []string{"-b", b.Addr()}}
	id := "broker:1"

	for _, step := range [][2]string{
		{"a --unset log.retention.ms", "a is left as it is warning: log.retention.ms was not set on a, " +
			"so nothing was removed under that name. Did you mean --unset retention.ms?"},
		{"a --unset retension.ms", "Did you mean --unset retention.ms?"},
		{"a --unset segment.byte", "Did you mean --unset segment.bytes?"},
		{"a --unset flush.ms --json", `"not_set": [ "flush.ms" ]`},
		{"a --unset retention.ms --unset flush.ms --dry-run", "would change a warning: flush.ms was not set"},
		{"a --unset retention.ms", "changed a"},
		{"a --unset retention.ms", "a is left as it is"},

		{"brokers log.flush.interval.ms=5", "changed"},
		{id + " --unset log.flush.interval.ms", "was not set on " + id},
		{"brokers --unset log.flush.interval.ms", "changed brokers"},
		{id + " log.flush.interval.ms=5", "changed"},
		{id + " --unset log.flush.interval.ms", "changed " + id},
		{"group:g share.auto.offset.reset=earliest --dry-run", "would change"},
		{"group:g --unset share.auto.offset.reset", "left as it is"},
		{"group:g share.auto.offset.reset=earliest", "changed"},
		{"group:g --unset share.auto.offset.reset", "changed group:g"},
	} {
		user.expect("", "config set "+step[0], 0, step[1])
	}
}

func TestDurabilityOfAnInternalTopicCannotEnd(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("a", 1)
	b.Topic("__consumer_offsets", 1)

	const change = "config set __consumer_offsets gregor.durable=false"
	terminal{t, []string{"-b", b.Addr()}}.expect("", change, 0, "gregor.durable=false has no effect on __consumer_offsets")
	for _, effective := range []string{"a gregor.durable=false", "__consumer_offsets --unset gregor.durable"} {
		if errs := errorsOf(t, b, "", "config set "+effective); errs != "" {
			t.Errorf("config set %s warns: %s", effective, errs)
		}
	}
}

func TestLogLevelOfARunningBroker(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("gregor.log.level=warn"))
	user := terminal{t, []string{"--bootstrap-server", b.Addr()}}
	const loggers = "kafka-configs --describe --entity-type broker-loggers --entity-name 1"

	user.expect("", "config set broker:1 gregor.log.level=debug --dry-run", 0, "would change")
	user.expect("", "config set broker:1 gregor.log.level=loud log.flush.interval.ms=5", 1, "expected debug, info, warn or error")
	user.expect("", "config set broker:1 gregor.log.level=debug node.id=7", 1, "node.id")
	user.expect("", loggers, 0, "root=WARN")

	user.expect("", "config set broker:1 gregor.log.level=DEBUG", 0, "changed broker:1 note: a log level lasts until the broker stops")
	user.expect("", loggers, 0, "root=DEBUG")
	user.expect("", "config show broker:1", 0, "gregor.log.level debug dynamic broker logger config")
	user.expect("", "config set brokers --unset gregor.log.level", 0, "changed brokers")
	user.expect("", loggers, 0, "root=WARN")
}

func TestAdviceAboutTheNamesOfBrokerSettings(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	user := terminal{t, []string{"-b", b.Addr()}}

	user.expect("", "config set brokers retention.ms=86400000", 0, "no effect unless a plug-in reads it. Did you mean log.retention.ms?")
	user.expect("", "config set broker:1 log.segment.byte=5 --dry-run", 0, "Did you mean log.segment.bytes?")
	user.expect("", "config set brokers --unset retention.ms", 0, "changed brokers")
	user.expect("", "config set brokers offsets.retention.minutes=99", 1, "restart the nodes one at a time.")
	user.expect("", "config set brokers log.retention.hours=24", 1, "Or set log.retention.ms, which needs no restart.")
	if errs := errorsOf(t, b, "", "config set brokers log.retention.ms=30d max.connections=999"); errs != "" {
		t.Errorf("known settings get the message %q", errs)
	}
}
