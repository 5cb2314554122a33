// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

func TestProvidersTopicsNeedTheirOwnPattern(t *testing.T) {
	t.Parallel()
	for c, want := range map[[2]string]bool{
		{".*", "__amazon_msk_canary"}: false, {".*", "_confluent-metrics"}: false, {".+", "_redpanda.audit_log"}: false,
		{".*", "_confluent-ksql-x_command_topic"}: true, {".*", "_private"}: true, {"_confluent.*", "_confluent-metrics"}: true,
	} {
		got, _ := assert.Must(NewSelector(&meta.Link{Topics: c[:1]}, servicetopic.List{})).Topic(c[1])
		assert.Equal(t, c[0]+" copies "+c[1], got, want)
	}
}

func TestPreview(t *testing.T) {
	t.Parallel()
	denied := errors.New("denied")
	link := &meta.Link{Name: "new", Topics: linkstatus.JoinPatterns([]string{".*", "typo"}, []string{"tmp"}), Groups: []string{"g.*"}}
	selector := assert.Must(NewSelector(link, servicetopic.List{}))
	full := PartitionSurvey{Start: Offset{Offset: 2}, End: Offset{Offset: 7}, Size: Offset{Offset: 100}}
	s := &Survey{
		Cluster: &Cluster{Topics: map[string]*SourceTopic{
			"a": {}, "b": {}, "local": {}, "secret": {}, "tiered": {}, "tmp": {}, "unset": {}, "_schemas": {},
		}},
		Partitions: map[string][]PartitionSurvey{
			"a": {full, full}, "b": {full, {Size: Offset{Err: denied}}}, "secret": {{ReadErr: denied}}, "tiered": {full},
		},
		Settings: map[string]SourceSettings{
			"unset": {Err: denied}, "tiered": {Values: map[string]SourceValue{"confluent.tier.enable": {Text: "true"}}},
			"a": {Values: map[string]SourceValue{
				"retention.ms": {Text: "5"}, "segment.ms": {Text: "1"}, "min.insync.replicas": {"2", true}, "old": {"x", true},
				"message.format.version": {Text: "2.8"}, "retention.bytes": {Text: "9"},
			}},
		},
		Groups: []SourceGroup{
			{ID: "g1", Offsets: []GroupOffset{{Topic: "a"}, {Topic: "tmp"}}}, {ID: "g2", Err: denied}, {ID: "g3"}, {ID: "x"},
		},
	}
	s.Topics = SortTopics(newSite().image(t), selector, s.Cluster)
	p := s.Preview(selector, func(string) (string, bool) { return "1", true })

	subjects := func(findings []linkstatus.Finding) (all []string) {
		for _, f := range findings {
			all = append(all, f.Subject)
		}
		return all
	}
	assert.Equal(t, "topics", p.Topics, []linkstatus.PreviewTopic{
		{Name: "a", Partitions: 2, Offsets: 10, Bytes: 200}, {Name: "b", Partitions: 2, Offsets: 5, Bytes: -1},
		{Name: "tiered", Partitions: 1, Offsets: 5, Bytes: -1},
	})
	assert.Equal(t, "a warning of retention.bytes", strings.Contains(strings.Join(p.Notes, ""), "promotion: a."), true)
	assert.Equal(t, "groups", p.Groups, []string{"g1"})
	assert.Equal(t, "problems", subjects(p.Problems), []string{"topic secret", "topic unset", "topic local", "pattern typo", "group g2"})
	assert.Equal(t, "left out", subjects(p.LeftOut), []string{"topic _schemas", "topic tmp", "offsets of group g1", "group g3", "group x"})
	assert.Equal(t, "settings", p.Settings, []linkstatus.Difference{
		{Key: "min.insync.replicas", Source: "2", Here: new("1"), Topics: []string{"a"}}, {Key: "old", Source: "x", Topics: []string{"a"}},
	})
}

func TestSettingsOfKeysLossesAndGroupsAreCopied(t *testing.T) {
	t.Parallel()
	selector := assert.Must(NewSelector(&meta.Link{Topics: []string{"a"}}, servicetopic.List{}))
	for _, c := range [][2]string{
		{config.TopicKeys, "indexed"}, {config.TopicKeys, "conditional"}, {config.TopicAcceptedLosses, "0:7"},
		{config.TopicRetentionGroups, "workers"},
	} {
		source := SourceSettings{Values: map[string]SourceValue{c[0]: {c[1], true}}}
		s := &Survey{
			Cluster: &Cluster{Topics: map[string]*SourceTopic{"a": {}}}, Topics: Topics{New: []string{"a"}},
			Settings: map[string]SourceSettings{"a": source},
		}
		p := s.Preview(selector, func(string) (string, bool) { return "", false })
		assert.Equal(t, "omissions and problems of "+c[0], len(p.LeftOut)+len(p.Problems), 0)

		changes, _ := CopySettings(config.Topics, source, nil)
		assert.Equal(t, "the copy of "+c[0], changes[c[0]], &c[1])
	}
}
