// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config/servicetopic"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// converted returns a batch without a leader epoch that has a record for each letter.
func converted(codec batch.Codec, base int64, letters string) batch.View {
	b := batch.NewBuilder(codec)
	b.SetBaseOffset(base)
	for _, letter := range []byte(letters) {
		b.Append(-1, nil, []byte{letter})
	}
	return assert.Must(b.Bytes())
}

func TestNameIDsNeverChange(t *testing.T) {
	t.Parallel()
	assert.Equal(t, "the id of abc", fmt.Sprintf("%x", NameID("abc")), "006e616d6564ba7816bf8f01cfea4141")
	recorded := (&Cluster{ID: "c", LacksIDs: true}).RecordedID()
	if recorded == "c" || SourceID(recorded) != "c" {
		t.Errorf("recorded as %q, want an id that only this release takes for c", recorded)
	}
}

func TestUpgradedSourceKeepsItsNameIDs(t *testing.T) {
	t.Parallel()
	s := newSite()
	s.imports[in].Source = NameID("in")
	s.link.Deleted = []meta.UUID{NameID("gone")}
	c := &Cluster{Topics: map[string]*SourceTopic{"in": {ID: in, Leaders: []Leader{{1, 5}}}, "out": {ID: out}, "gone": {ID: meta.UUID{9}}}}
	c.KeepNameIDs(s.image(t), &s.link)
	assert.Equal(t, "the topics", c.Topics, map[string]*SourceTopic{
		"in": {ID: NameID("in"), Leaders: []Leader{{1, 0}}}, "out": {ID: out}, "gone": {ID: NameID("gone")},
	})
}

func TestConfirm(t *testing.T) {
	t.Parallel()
	last := converted(batch.Gzip, 7, "abc")
	for name, c := range map[string]struct {
		records   []byte
		err       error
		compacted bool
		want      Verdict
	}{
		"the same":             {records: last, want: Confirmed},
		"compressed otherwise": {records: converted(batch.LZ4, 7, "abc"), want: Confirmed},
		"partly compacted":     {records: converted(batch.Gzip, 8, "bc"), compacted: true, want: Confirmed},
		"compacted":            {records: converted(batch.Gzip, 10, "d"), compacted: true, want: Doubted},
		"missing":              {records: converted(batch.Gzip, 10, "d"), want: Doubted},
		"other records":        {records: converted(batch.Gzip, 7, "axc"), want: Doubted},
		"refused":              {err: kerr.OffsetOutOfRange, want: Doubted},
		"cut off":              {records: last[:30], want: Unanswered},
	} {
		own := &Own{End: 10, ByName: true, Compacted: c.compacted, Log: batchList{last}}
		got := Confirm(own, last[:batch.HeaderSize], &Fetched{HighWatermark: 20, Records: c.records, Err: c.err})
		assert.Equal(t, name, got, c.want)
	}
}

func TestWhatCannotBeComparedStopsAMirrorByName(t *testing.T) {
	t.Parallel()
	next := &Fetched{HighWatermark: 11, Records: oneRecord(t, 10, 0)}
	if step := new(Cursor).Take(&Own{Start: 10, End: 10, ByName: true}, next, 1, 1); !strings.Contains(step.Stop, "created again") {
		t.Errorf("an empty mirror whose source starts at 0 again: %+v, want a stop", step)
	}
}

func TestLogWithoutEpochs(t *testing.T) {
	t.Parallel()
	own := &Own{End: 5, Stored: meta.ImportedPartition{CaughtUp: 1, Epochs: []meta.SourceEpoch{{Epoch: 1}}}}
	own.Stored = *new(Cursor).Take(own, &Fetched{HighWatermark: 6, Records: converted(batch.None, 5, "a")}, 1, 1).Note
	assert.Equal(t, "the epoch to check after an old format", EpochToCheck(own, oneRecord(t, 5, 0)), -1)

	var c Cursor
	c.Begin(own, nil, Leader{}, 8, Offset{})
	note := c.Take(own, &Fetched{Start: 8, HighWatermark: 8}, 1, 1).Note
	assert.Equal(t, "the offsets missed in a first copy", [2]int64{note.MissedFrom, note.MissedTo}, [2]int64{5, 8})
}

func TestOffsetsOfAPromotedTopicWithoutAnIDNeedItsEnd(t *testing.T) {
	t.Parallel()
	for end, want := range map[int64]int{2: 0, 5: 1, 10: 0} {
		s := newSite()
		s.end(in, true)
		s.imports[in].Source = NameID("in")
		s.snapshot.Ends[in] = []Offset{{Offset: end}}
		got := s.snapshot.Offsets(s.image(t), "old", s.progress)[0].Offsets
		assert.Equal(t, fmt.Sprint("the offsets copied after a promotion at 5, if the source ends at ", end), len(got), want)
	}
}

// Gregor 0.3 stored the zero id of such a topic, and the source's leader epochs.
func TestMirrorOfRelease03WithoutAnIDGoesOn(t *testing.T) {
	t.Parallel()
	for name, id := range map[string]meta.UUID{"the same source": NameID("in"), "an upgraded source": {9}} {
		s := newSite()
		s.imports[in].Source = meta.UUID{}
		source := &Cluster{Topics: map[string]*SourceTopic{"in": {ID: id}, "out": {ID: out}}}
		source.KeepNameIDs(s.image(t), &s.link)
		assert.Equal(t, name, Absences{}.Follow(s.image(t), "old", source, &metaplan.LinkRound{}), []string{"in", "out"})
	}

	own := &Own{End: 5, ByName: true, Stored: meta.ImportedPartition{SourceLeaderEpoch: 3, Epochs: []meta.SourceEpoch{{Epoch: 3}}}}
	assert.Equal(t, "the objection to the leader", new(Cursor).Accepts(own, Leader{}), "")
	assert.Equal(t, "the epoch to check", EpochToCheck(own, oneRecord(t, 4, 0)), -1)
}

func TestDeletedMirrorOfRelease03DoesNotComeBack(t *testing.T) {
	t.Parallel()
	s := newSite()
	s.link.Deleted = []meta.UUID{{}}
	source := &Cluster{Topics: map[string]*SourceTopic{"gone": {ID: NameID("gone")}, "new": {ID: meta.UUID{9}}}}
	got := SortTopics(s.image(t), assert.Must(NewSelector(&s.link, servicetopic.List{})), source)
	assert.Equal(t, "the new topics", got.New, []string{"new"})
}
