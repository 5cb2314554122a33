// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

func TestOnlyTransactionsThatMayBeEndingHoldOffsetsBack(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		open  map[int64]int64
		waits bool
	}{
		"it is ongoing":            {map[int64]int64{1: 4}, false},
		"another began later":      {map[int64]int64{1: 4, 2: 10}, false},
		"another may be ending":    {map[int64]int64{1: 4, 2: 9}, true},
		"the leader does not tell": {nil, true},
	} {
		s := newSite()
		s.progress[out][0].Stable, s.progress[out][0].Open = 4, c.open
		s.snapshot.Ongoing = map[int64]bool{1: true}
		img := s.image(t)
		reason, _ := s.snapshot.Waits(img, "old", s.progress)
		assert.Equal(t, name, reason != "", c.waits)

		obstacle := s.snapshot.Obstacle(img.TopicByID(out), img.Import(out), s.snapshot.Ends[out], s.progress[out])
		assert.Equal(t, name+": the promotion waits", strings.Contains(obstacle, "open at offset 4"), true)
	}
}

func TestVerdictsAreComparedWithTheSource(t *testing.T) {
	t.Parallel()
	copied := []GroupOffset{{Topic: "in", Offset: 10}}
	for name, present := range map[string]SourceGroup{
		"unchanged": {Offsets: copied}, "newer": {Offsets: []GroupOffset{{Topic: "in", Offset: 90}}},
		"members": {Offsets: copied, Members: true}, "unstable": {Offsets: copied, Unstable: true},
		"unread": {Offsets: copied, Err: errors.New("denied")},
	} {
		l := linkstatus.Link{Groups: []linkstatus.Group{{Safe: true}}}
		ConfirmGroups(&l, &Findings{Copies: map[string]GroupCopy{"": {Source: SourceGroup{Offsets: copied}}}}, []SourceGroup{present}, nil)
		assert.Equal(t, name, l.Groups[0].Safe, name == "unchanged")
	}
}

func TestAGroupOfTwoLinksNeedsBoth(t *testing.T) {
	t.Parallel()
	s := newSite()
	s.link.Cluster, s.imports[out].Link = "source", "other"
	s.snapshot.Groups[0].Offsets = []GroupOffset{{Topic: "in"}, {Topic: "out"}}
	img, _, err := s.image(t).With([]meta.Record{meta.LinkRecord{Link: meta.Link{Name: "other", Cluster: "source"}}})
	assert.NoError(t, err)
	c := s.snapshot.Offsets(img, "old", s.progress)[0]

	for name, other := range map[string][]linkstatus.Group{
		"safe": {{ID: "g", Safe: true}}, "unlisted": nil, "behind": {{ID: "g", State: linkstatus.GroupBehind}},
		"in doubt": {{ID: "g", State: linkstatus.GroupRunning, Doubt: linkstatus.NotSilent}},
	} {
		own := []linkstatus.Group{GroupStatus("old", &c, Outcome{})}
		links := []linkstatus.Link{{Name: "old", Groups: own}, {Name: "other", Groups: other}}
		JoinGroups(links, []*Findings{{Copies: map[string]GroupCopy{"g": c}}, {}})
		assert.Equal(t, name, links[0].Groups[0].Safe, name == "safe")
	}
}

func TestFinishedRecordsOfShareGroups(t *testing.T) {
	t.Parallel()
	partition := TopicPartition{Topic: "in"}
	for _, c := range []struct {
		lag, endBefore int64
		members        bool
		want           string
	}{
		{3, 10, false, "7 ()"}, {0, 10, false, "10 ()"}, {0, 9, false, "9 (Share group g: It has finished up to 1 record"},
		{1, 10, false, "7 (Share group g: It has finished up to 2 records"}, {-1, 10, false, "7 (Share group g: The source does not tell"},
		{3, 10, true, "7 (Share group g has members"},
	} {
		s := newSite()
		g := &s.snapshot.Groups[0]
		g.Share, g.Members = true, c.members
		if c.lag >= 0 {
			g.Lags = map[TopicPartition]int64{partition: c.lag}
		}
		s.snapshot.EndsBefore = map[meta.UUID][]Offset{in: {{Offset: c.endBefore}}}
		copies := s.snapshot.Offsets(s.image(t), "old", s.progress)
		if got := fmt.Sprintf("%d (%s)", copies[0].Offsets[0].Offset, ShareObstacle(copies, "in")); !strings.HasPrefix(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
		assert.Equal(t, "the obstacle of another topic", ShareObstacle(copies, "out"), "")
	}

	for given, safe := range map[int64]bool{7: true, 6: false} {
		s := newSite()
		s.end(in, true)
		s.snapshot.Groups[0].Share, s.snapshot.Groups[0].Lags = true, map[TopicPartition]int64{partition: 3}
		s.snapshot.ShareStarts = ShareStarts{}
		s.snapshot.ShareStarts.Note(&GroupCopy{ID: "g", Offsets: []GroupOffset{{Topic: "in", Offset: given}}})
		g := GroupStatus("old", &s.snapshot.Offsets(s.image(t), "old", s.progress)[0], Outcome{})
		assert.Equal(t, fmt.Sprint("safe after a promotion at ", given), g.Safe, safe)
	}
}
