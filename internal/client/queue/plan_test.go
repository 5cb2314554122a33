// SPDX-License-Identifier: Apache-2.0

package queue

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"gregor/internal/config/dlq"
	"gregor/internal/testing/assert"
)

func newFacts() Facts {
	return Facts{Queue: Topic{"jobs", 3, Settings{maxBytes: "1048588"}}, Group: "workers", Prefix: "dead.", OfGroup: Settings{}}
}

func TestAPlanCanBeRepeatedAfterEachStep(t *testing.T) {
	f := newFacts()
	first := f.Plan()
	assert.Equal(t, "the dead-letter topic", first.DeadLetters, Topic{"dead.jobs", 3, Settings{
		dlq.TopicEnable: "true", "cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1", maxBytes: "105906176",
	}})

	f.DeadLetters = &first.DeadLetters
	assert.Equal(t, "the plan after the first step", f.Plan(), first)
	f.OfGroup = first.GroupChanges
	assert.Equal(t, "changes and conflicts after the second", len(f.Plan().GroupChanges)+len(f.Plan().Conflicts), 0)
}

func TestTheDeadLetterTopicFollowsTheQueue(t *testing.T) {
	f := newFacts()
	f.Prefix, f.Queue.Settings = "", Settings{maxBytes: "2147483000", minISR: "3"}
	got := f.Plan().DeadLetters
	assert.Equal(t, "name, room and minimum", []string{got.Name, got.Settings[maxBytes], got.Settings[minISR]},
		[]string{"dlq.jobs", "2147483647", "3"})
}

func TestConflicts(t *testing.T) {
	for _, c := range []struct {
		ofGroup, ofTopic Settings
		replicas         int16
		want             string
	}{
		{Settings{offsetReset: " earliest", retryDelay: "0", dlq.GroupCopies: "TRUE"}, nil, 3, ""},
		{Settings{offsetReset: "latest"}, nil, 3, "share.auto.offset.reset=latest"},
		{Settings{offsetReset: "by_duration:PT1H"}, nil, 3, "by_duration"},
		{Settings{dlq.GroupTopic: " "}, nil, 3, "drops failed jobs"},
		{Settings{dlq.GroupTopic: "other"}, nil, 3, "must begin with"},
		{Settings{dlq.GroupCopies: "false"}, nil, 3, "keeps no copy"},
		{nil, Settings{"retention.ms": "604800000"}, 3, "retention.ms=604800000"},
		{nil, Settings{"retention.bytes": "0"}, 3, "retention.bytes=0"},
		{nil, Settings{"gregor.retention.finished.ms": "5"}, 3, "finished.ms=5"},
		{nil, Settings{"cleanup.policy": "compact"}, 3, "compacted"},
		{nil, Settings{dlq.TopicEnable: "false"}, 3, dlq.TopicEnable},
		{nil, Settings{maxBytes: "1048588"}, 3, "no copy of a large job"},
		{nil, nil, 2, "fewer replicas"},
	} {
		f := newFacts()
		f.OfGroup = c.ofGroup
		existing := f.Plan().DeadLetters
		existing.Replicas = c.replicas
		maps.Copy(existing.Settings, c.ofTopic)
		f.DeadLetters = &existing

		p := f.Plan()
		if got := strings.Join(p.Conflicts, "\n"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%v and %v: got %q, want %q", c.ofGroup, c.ofTopic, got, c.want)
		}
		for name := range c.ofGroup {
			assert.Equal(t, "the change of the group's own "+name, p.GroupChanges[name], "")
		}
	}
}

func TestTopicSettings(t *testing.T) {
	for _, c := range []struct {
		group  string
		chosen Settings
		want   string
	}{
		{"w", nil, "map[gregor.retention.finished.ms:86400000 gregor.retention.groups:w] <nil>"},
		{"w", Settings{"gregor.retention.groups": "audit, w", "gregor.retention.finished.ms": "5", "retention.bytes": "-1"}, "ms:5 "},
		{"w", Settings{"gregor.retention.groups": "audit"}, "does not name w"},
		{"w", Settings{"retention.bytes": "100"}, "deletes unfinished jobs"},
		{"a,b", nil, "has a comma"},
		{"w ", nil, "a space"},
	} {
		if got := fmt.Sprintln(TopicSettings(c.group, c.chosen)); !strings.Contains(got, c.want) {
			t.Errorf("%q with %v: got %q, want %q in it", c.group, c.chosen, got, c.want)
		}
	}
}

func TestOnlyANewGroupGetsSettingsThatChangeWhatIsDelivered(t *testing.T) {
	f := newFacts()
	p := f.Plan()
	assert.Equal(t, "a new group", []string{p.GroupChanges[isolation], p.GroupChanges[schedule]}, []string{"read_committed", "true"})
	assert.Equal(t, "its warnings", len(p.Warnings), 0)

	f.GroupExists = true
	p = f.Plan()
	assert.Equal(t, "an existing group", p.GroupChanges[isolation]+p.GroupChanges[schedule], "")
	assert.Equal(t, "its warnings", len(p.Warnings), 1)
}

func TestFewerReplicasOfDeadLettersAreAWarningUnlessTheUserHasChosenMore(t *testing.T) {
	f := newFacts()
	existing := f.Plan().DeadLetters
	existing.Replicas = 1
	f.DeadLetters, f.HasDefaultReplicas = &existing, true
	p := f.Plan()
	assert.Equal(t, "conflicts", len(p.Conflicts), 0)
	assert.Equal(t, "warnings", p.Warnings, []string{"The dead-letter topic dead.jobs has fewer replicas than the queue, 1 instead of 3."})
}
