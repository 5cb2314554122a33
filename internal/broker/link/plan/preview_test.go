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

func TestBelowTheLevelOnlyAnIndexIsLeftOut(t *testing.T) {
	t.Parallel()
	selector := assert.Must(NewSelector(&meta.Link{Topics: []string{"a"}}, servicetopic.List{}))
	for _, c := range []struct {
		mode              string
		level             int16
		leftOut, problems int
	}{
		{"indexed", meta.KeysLevel, 0, 0}, {"conditional", meta.KeysLevel, 0, 0},
		{"indexed", meta.KeysLevel - 1, 1, 0}, {"conditional", meta.KeysLevel - 1, 0, 1},
	} {
		s := &Survey{
			Cluster: &Cluster{Topics: map[string]*SourceTopic{"a": {}}}, Topics: Topics{New: []string{"a"}}, Level: c.level,
			Settings: map[string]SourceSettings{"a": {Values: map[string]SourceValue{"gregor.keys": {c.mode, true}}}},
		}
		p := s.Preview(selector, func(string) (string, bool) { return "", false })
		if len(p.LeftOut) != c.leftOut || len(p.Problems) != c.problems {
			t.Errorf("the preview leaves out %v and has the problems %v, want %+v", p.LeftOut, p.Problems, c)
		}

		changes := map[string]*string{"gregor.keys": &c.mode}
		if leftOut := LeaveOutAboveLevel(changes, c.level); len(leftOut) != c.leftOut || len(changes) != 1-c.leftOut {
			t.Errorf("a round leaves out %v and changes %v, want %+v", leftOut, changes, c)
		}
	}
}

func TestAcceptedLossesAreCopiedOnlyAtTheirLevel(t *testing.T) {
	both := map[string]*string{config.TopicAcceptedLosses: new("0:7"), config.TopicKeys: new("indexed")}
	if got := LeaveOutAboveLevel(both, meta.KeysLevel-1); len(got) != 2 || got[0] != config.TopicKeys {
		t.Errorf("left out %v, want both settings in the order of their levels", got)
	}

	for level, want := range map[int16]int{meta.LossLevel - 1: 0, meta.LossLevel: 1} {
		changes := map[string]*string{config.TopicAcceptedLosses: new("0:7")}
		if leftOut := LeaveOutAboveLevel(changes, level); len(changes) != want || len(leftOut) != 1-want {
			t.Errorf("level %d: got %d changes and left out %v, want %d changes", level, len(changes), leftOut, want)
		}
	}
}

func TestNamedGroupsAreNotLeftOutBelowTheirLevel(t *testing.T) {
	t.Parallel()
	selector := assert.Must(NewSelector(&meta.Link{Topics: []string{"a"}}, servicetopic.List{}))
	source := SourceSettings{Values: map[string]SourceValue{
		config.TopicRetentionGroups: {"workers", true}, config.TopicRetentionFinishedMs: {"5", true},
	}}
	for level, problems := range map[int16]int{meta.FinishedLevel - 1: 1, meta.FinishedLevel: 0} {
		s := &Survey{
			Cluster: &Cluster{Topics: map[string]*SourceTopic{"a": {}}}, Topics: Topics{New: []string{"a"}}, Level: level,
			Settings: map[string]SourceSettings{"a": source},
		}
		assert.Equal(t, "problems", len(s.Preview(selector, func(string) (string, bool) { return "", false }).Problems), problems)

		changes, _ := CopySettings(config.Topics, source, nil)
		assert.Equal(t, "settings that are left out", len(LeaveOutAboveLevel(changes, level)), problems)
		assert.Equal(t, "the groups", changes[config.TopicRetentionGroups], new("workers"))
	}
}
