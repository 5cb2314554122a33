// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestRestoreKeepsTheClustersDefaults(t *testing.T) {
	t.Parallel()
	target := Target{
		Image: meta.Empty(), Now: noon,
		Defaults: map[string]string{"retention.ms": "7", "min.insync.replicas": "1", "segment.ms": "1", "flush.ms": "5"},
		Retention: func(_ string, settings map[string]string) int64 {
			return map[string]int64{"-1": -1}[settings["retention.ms"]]
		},
	}
	p := &Point{Excluded: []string{"scratch"}}
	p.Topics = []Topic{{Name: "ledger", Settings: meta.Settings{{Key: "segment.ms", Value: "9"}}, Partitions: []Partition{{End: 1}}}}

	plan, _, err := Restore(p, backupapi.Selection{All: true}, target)
	if err != nil || !strings.Contains(fmt.Sprint(plan.Notes), "retention.ms=7, min.insync.replicas=1") {
		t.Fatalf("a point without defaults gives %+v, %v; want a note with those that apply", plan, err)
	}

	p.Defaults = meta.Settings{
		{Key: "flush.ms", Value: "5"}, {Key: "min.insync.replicas", Value: "2"}, {Key: "of.a.later.release", Value: "1"},
		{Key: "retention.ms", Value: "-1"}, {Key: "segment.ms", Value: "2"},
	}
	plan, topics, err := Restore(p, backupapi.Selection{All: true}, target)
	assert.NoError(t, err)
	assert.Equal(t, "settings", topics[0].Settings, map[string]string{"min.insync.replicas": "2", "retention.ms": "-1", "segment.ms": "9"})
	assert.Equal(t, "notes", len(plan.Notes), 2)
	assert.Equal(t, "expires", plan.Topics[0].Expires, false)
	assert.Equal(t, "skipped", plan.Skipped, []backupapi.SkippedTopic{{Name: "scratch", Reason: excluded}})
}

func TestRestoreDoesNotDropTheOrderOfAGroupSilently(t *testing.T) {
	t.Parallel()
	target := Target{Image: meta.Empty(), Now: noon, Retention: func(string, map[string]string) int64 { return -1 }}
	workers := meta.Resource{Type: meta.GroupResource, Name: "workers"}
	p := &Point{Access: []meta.Record{meta.ConfigRecord{Resource: workers, Key: "gregor.share.order", Value: new("key")}}}
	assert.Equal(t, "format with the order", string(p.Encode()[:8]), "GREGORB2")
	assert.Equal(t, "format without it", string(new(Point).Encode()[:8]), "GREGORB1")
	p = assert.Must(Decode(p.Encode()))

	assert.Equal(t, "notes for the group", len(orderNotes(p, []string{"workers"}, target.Image)), 1)
	assert.Equal(t, "notes for another group", len(orderNotes(p, []string{"other"}, target.Image)), 0)
}

func TestScanOfTransactions(t *testing.T) {
	t.Parallel()
	// Each letter is an offset: a record, a commit, an abort, a barrier, or a loss with (x) or without (?) a footer.
	for log, want := range map[string]string{
		"rxrc":  "[{t 0 1 1 damaged}]",
		"rc??":  "[{t 0 2 3 damaged}]",
		"rr?rc": "[{t 0 0 1 transaction} {t 0 2 2 damaged}]",
		"rxra":  "[{t 0 0 0 transaction} {t 0 1 1 damaged}]",
		"rxbc":  "[{t 0 0 0 transaction} {t 0 1 1 damaged}]",
		"rx":    "[{t 0 0 0 transaction} {t 0 1 1 damaged}]",
	} {
		b := batch.NewBuilder(batch.None)
		b.SetProducer(1, 0, 0)
		b.SetTransactional(true)
		b.Append(1, nil, nil)
		batches := map[rune]batch.View{
			'r': assert.Must(b.Bytes()), 'b': batch.Barrier(1, true),
			'c': batch.EndTxnMarker(batch.Commit, 1, 1, 0, 0), 'a': batch.EndTxnMarker(batch.Abort, 1, 1, 0, 0),
		}

		var s Scan
		for i, letter := range log {
			if v := batches[letter]; v != nil {
				v.SetBaseOffset(int64(i))
				s.Batch(v)
			} else {
				s.Lose(tierplan.Loss{Range: tierplan.Range{First: int64(i), Next: int64(i + 1)}, AbortedKnown: letter == 'x'})
			}
		}

		img := meta.Empty()
		for _, g := range s.Gaps("t", 0, 0) {
			img = imageOf(t, img, meta.RestoreGapRecord{Gap: g})
		}
		assert.Equal(t, log, fmt.Sprint(Missing(img)), want)
	}
}

func TestRecoveryNamesTopics(t *testing.T) {
	t.Parallel()
	current, deleted, unknown := meta.UUID{1}, meta.UUID{2}, meta.UUID{3}
	tiered := meta.ConfigRecord{Resource: meta.Resource{Type: meta.TopicResource, Name: "clicks"}, Key: "remote.storage.enable"}
	tiered.Value = new("true")
	catalog := Catalog(imageOf(t, meta.Empty(), append(topicRecords("clicks", current, 1, 1), tiered)...), map[string]string{"a": "b"})
	older := &Point{Topics: []Topic{{Name: "clicks", ID: deleted}, {Name: "idle", ID: meta.UUID{4}}}}
	r := Recovery{Stored: []meta.UUID{current, deleted, unknown}, Known: []*Point{assert.Must(Decode(catalog.Encode())), older}}

	for name, want := range map[string]meta.UUID{"clicks": current, meta.FormatUUID(current): current, meta.FormatUUID(deleted): deleted} {
		assert.Equal(t, name, assert.Must(r.Point(backupapi.Selection{Topic: name}, noon)).Topics[0].ID, want)
	}
	if _, err := r.Point(backupapi.Selection{Topic: "click"}, noon); err == nil || !strings.HasSuffix(err.Error(), ", clicks") {
		t.Errorf("a wrong name gives %v, want the names that exist", err)
	}

	all := backupapi.Selection{All: true}
	p := assert.Must(r.Point(all, noon))
	assert.Equal(t, "defaults", p.Defaults, catalog.Defaults)
	assert.Equal(t, "retention of the unknown topic", p.Topics[1].Settings.Map()["retention.ms"], "-1")
	for _, want := range []string{"left out: idle.", meta.FormatUUID(unknown) + " are unknown", "0:0-0 1:0-0"} {
		if notes := fmt.Sprint(r.Notes(p, all)); !strings.Contains(notes, want) {
			t.Errorf("the notes are %s, want %q", notes, want)
		}
	}

	others := NewOthers(older, all, r.Stored)
	others.Add(catalog)
	if notes := others.Notes(); others.Complete() || len(notes) != 2 || !strings.Contains(notes[0], "--without-point") {
		t.Errorf("a restore of the older point says %q, want the tiered and the unknown topic", notes)
	}
}

func TestRecordsOfUnknownAgeAreAsOldAsTheirPoint(t *testing.T) {
	t.Parallel()
	topic := &Topic{Partitions: []Partition{{End: 1, Bytes: 70, Oldest: -1}}}
	target := Target{Now: noon, Retention: func(string, map[string]string) int64 { return 1000 }}
	for age, want := range map[int64]bool{1000: false, 1001: true} {
		got := describeTopic(topic, metaplan.RestoredTopic{}, target, noon.UnixMilli()-age)
		assert.Equal(t, fmt.Sprint("expires at the age ", age), got.Expires, want)
	}
}

func TestEarlierReleasesRefuseAPointWithNamedGroups(t *testing.T) {
	t.Parallel()
	p := &Point{Topics: []Topic{{Name: "jobs", Settings: meta.Settings{{Key: "gregor.retention.groups", Value: "workers"}}}}}
	assert.Equal(t, "format", string(p.Encode()[:8]), "GREGORB3")
	assert.Equal(t, "settings", assert.Must(Decode(p.Encode())).Topics[0].Settings, p.Topics[0].Settings)
}

func TestRecordsDoNotExpireWhileTheirNamedGroupsAreNotRestored(t *testing.T) {
	t.Parallel()
	target := Target{Image: meta.Empty(), Now: noon, Retention: func(string, map[string]string) int64 { return 1 }}
	settings := meta.Settings{{Key: "gregor.retention.groups", Value: "workers"}}
	p := &Point{Topics: []Topic{{Name: "jobs", Settings: settings, Partitions: []Partition{{End: 1}}}}}
	for _, withGroups := range []bool{false, true} {
		plan, _, err := Restore(p, backupapi.Selection{Topic: "jobs", Groups: withGroups}, target)
		assert.NoError(t, err)
		assert.Equal(t, "expires", plan.Topics[0].Expires, withGroups)
	}
}
