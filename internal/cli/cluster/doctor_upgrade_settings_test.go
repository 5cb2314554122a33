// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestDoctorNamesSettingsThatBeginToTakeEffect(t *testing.T) {
	t.Parallel()
	const compacted = "cleanup.policy=compact,delete segment.ms=1000 "
	for _, c := range []struct {
		settings []ignoredSetting
		set      string
		want     string // a part of the only finding; empty for none
	}{
		{ignoredTopicSettings, "unclean.leader.election.enable=true", "lose records of 7"},
		{ignoredTopicSettings, "unclean.leader.election.enable=false", ""},
		{ignoredTopicSettings, compacted + "max.compaction.lag.ms=999", "sooner from 7"},
		{ignoredTopicSettings, compacted + "max.compaction.lag.ms=1000", ""},
		{ignoredTopicSettings, "cleanup.policy=delete segment.ms=1000 max.compaction.lag.ms=1", ""},
		{ignoredBrokerSettings, protocolsSetting + "=classic,consumer", "leaves out streams on broker 7"},
		{ignoredBrokerSettings, protocolsSetting + "=classic,streams", "leaves out consumer on broker 7"},
		{ignoredBrokerSettings, protocolsSetting + "=classic,consumer,streams", ""},
		{ignoredBrokerSettings, drainSetting + "=true", "drains broker 7"},
		{ignoredBrokerSettings, "max.connections.per.ip.overrides=10.0.0.1:5,app:0", "host names"},
		{ignoredBrokerSettings, "max.connections.per.ip.overrides=10.0.0.1:5,[::1]:3", ""},
		{ignoredBrokerSettings, "broker.heartbeat.interval.ms=1000", "found later"},
		{ignoredBrokerSettings, "broker.heartbeat.interval.ms=1000 broker.session.timeout.ms=9000", ""},
		{ignoredBrokerSettings, "broker.heartbeat.interval.ms=400", ""},
	} {
		configs := []kadm.Config{{Key: "broker.session.timeout.ms", Source: kmsg.ConfigSourceDefaultConfig}}
		for pair := range strings.FieldsSeq(c.set) {
			key, value, _ := strings.Cut(pair, "=")
			configs = append(configs, kadm.Config{Key: key, Value: &value})
		}

		got := ignoredSettingFindings("topics", kadm.ResourceConfigs{{Name: "7", Configs: configs}}, nil, c.settings)
		if len(got) != min(len(c.want), 1) || !strings.Contains(fmt.Sprint(got), c.want) {
			t.Errorf("%s: got %v, want %q", c.set, got, c.want)
		}
	}

	hidden := kadm.ResourceConfigs{{Name: "a", Err: kerr.TopicAuthorizationFailed}, {Name: "b", Err: kerr.TopicAuthorizationFailed}}
	if got := ignoredSettingFindings("topics", hidden, nil, ignoredTopicSettings); len(got) != 1 || !got[0].Unknown {
		t.Errorf("settings that cannot be read: got %v, want one finding that is unknown", got)
	}
}
