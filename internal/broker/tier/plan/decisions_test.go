// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"testing"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage/epoch"
)

// threeSegments is a log with the offsets 10 to 39, whose segments have 100 bytes and end at the times 1000, 2000 and 3000.
func threeSegments() *Local {
	l := &Local{Start: 10, End: 40, HighWatermark: 40, Stable: 40, Epochs: []epoch.Entry{{Epoch: 2, Start: 10}}}
	for i := range int64(3) {
		l.Segments = append(l.Segments, Segment{Range: Range{10 + 10*i, 20 + 10*i}, Bytes: 100, Time: 1000 * (i + 1), Rolled: i < 2})
	}
	return l
}

func TestUploads(t *testing.T) {
	both := []Range{{15, 20}, {20, 30}}
	for name, c := range map[string]struct {
		policy Policy
		stable int64
		want   []Range
	}{
		"from the middle of a file": {Policy{Tiered: true}, 40, both},
		"an open transaction":       {Policy{Tiered: true}, 29, both[:1]},
		"copying is disabled":       {Policy{Tiered: true, CopyDisabled: true}, 40, nil},
		"a lag in time":             {Policy{Tiered: true, CopyLagMs: 1500, CopyLagBytes: -1}, 40, both[:1]},
		"a lag in bytes":            {Policy{Tiered: true, CopyLagMs: -1, CopyLagBytes: 150}, 40, both[:1]},
		"a backup":                  {Policy{Backup: true, CopyDisabled: true}, 40, both},
		"a restore":                 {Policy{Tiered: true, Restoring: true}, 40, nil},
		"neither":                   {Policy{}, 40, nil},
	} {
		local := threeSegments()
		local.Stable = c.stable
		if got := Uploads(c.policy, meta.Pointer{End: 15}, local, 3000, false); !slices.Equal(got.Ranges, c.want) || got.Whole {
			t.Errorf("%s: got %+v, want %v", name, got, c.want)
		}
	}
	if segments, bytes := threeSegments().Lag(meta.Pointer{End: 15}); segments != 2 || bytes != 150 {
		t.Errorf("the lag is %d segments and %d bytes, want 2 and 150", segments, bytes)
	}
}

func TestCompactedLogsAreCopiedWhole(t *testing.T) {
	policy, outgrown := Policy{Backup: true, Compacted: true}, meta.Pointer{Start: 10, End: 30, Bytes: 2 * smallCopy}
	for name, c := range map[string]struct {
		pointer           meta.Pointer
		unfinished, whole bool
	}{
		"the first copy":         {meta.Pointer{Start: 10, End: 10}, true, true},
		"the copy has outgrown":  {outgrown, false, true},
		"a point is being taken": {outgrown, true, false},
	} {
		if got := Uploads(policy, c.pointer, threeSegments(), 0, c.unfinished); got.Whole != c.whole || (c.whole && len(got.Ranges) != 3) {
			t.Errorf("%s: got %+v, want a whole copy: %t", name, got, c.whole)
		}
	}
}

func TestRetentionCountsRecordsOnce(t *testing.T) {
	// The store has the offsets 5 to 19 in 200 bytes. The second object has no timestamps, and the log has it too.
	m, p := exampleManifest(), meta.Pointer{Mode: meta.ModeTiered, Start: 5, End: 20, Bytes: 200, MaxTimestamp: 50}
	m.Entries[0].Times, m.Entries[1].Times = TimesRight, TimesRight
	for _, c := range []struct {
		ms, bytes, now, start int64
		byAge                 bool
	}{
		{-1, -1, 9999, 5, false}, {-1, 301, 0, 5, false}, {-1, 300, 0, 10, false}, {-1, 200, 0, 20, false}, {-1, 0, 0, 40, false},
		{10, -1, 60, 5, false}, {10, -1, 61, 10, true}, {10, -1, 81, 20, true}, {10, -1, 2011, 30, true},
	} {
		policy := Policy{Tiered: true, RetentionMs: c.ms, RetentionBytes: c.bytes}
		if start, byAge := Expire(policy, p, m, threeSegments(), steady.At(time.UnixMilli(c.now))); start != c.start || byAge != c.byAge {
			t.Errorf("%+v: got the start %d, by age: %t", c, start, byAge)
		}
	}
}

func TestPointerFollowsSettingsAndLog(t *testing.T) {
	copied := meta.Pointer{Sequence: 4, Start: 10, End: 20, FirstEpoch: 2, LastEpoch: 2}
	otherHistory, untiering := copied, copied
	otherHistory.LastEpoch = 1
	untiering.Mode, untiering.Start = meta.ModeUntiering, 0
	for name, c := range map[string]struct {
		policy     Policy
		from       meta.Pointer
		mode       meta.PointerMode
		start, end int64
	}{
		"tiering begins at the log start":    {Policy{Tiered: true}, meta.Pointer{}, meta.ModeTiered, 10, 10},
		"a backup's copy becomes a tier":     {Policy{Tiered: true}, copied, meta.ModeTiered, 10, 20},
		"an unclean election changed a copy": {Policy{Backup: true}, otherHistory, meta.ModeCopy, 10, 10},
		"the backup ends":                    {Policy{}, copied, meta.ModeCopy, 10, 10},
		"tiering ends":                       {Policy{}, untiering, meta.ModeUntiered, 10, 10},
	} {
		got := Follow(c.policy, c.from, threeSegments())
		if got.Mode != c.mode || got.Start != c.start || got.End != c.end || got.Sequence != c.from.Sequence+1 {
			t.Errorf("%s: got %+v, want mode %d with the offsets %d to %d", name, got, c.mode, c.start, c.end)
		}
		if again := Follow(c.policy, got, threeSegments()); again != got {
			t.Errorf("%s: %+v changes again, to %+v", name, got, again)
		}
	}
}

func TestCopyIsDroppedIfTheLogWasCleanedBeyondIt(t *testing.T) {
	policy, local := Policy{Backup: true, Compacted: true}, threeSegments()
	copied := meta.Pointer{Sequence: 1, Mode: meta.ModeCopy, Start: 10, End: 20, FirstEpoch: 2, LastEpoch: 2}
	if got := Follow(policy, copied, local); got != copied {
		t.Errorf("a good copy becomes %+v, want it kept", got)
	}
	local.CleanedBeyondCopy = true
	emptied := Follow(policy, copied, local)
	if !Uploads(policy, emptied, local, 0, false).Whole {
		t.Errorf("the pointer becomes %+v, want one that leads to a new copy", emptied)
	}
	if got := Follow(policy, emptied, local); got != emptied {
		t.Errorf("the empty pointer becomes %+v, want it kept", got)
	}
}

func TestThePointerSaysWhetherItsEndIsInAGap(t *testing.T) {
	t.Parallel()
	entry := func(first, next int64) []Entry {
		return []Entry{{Name: meta.ObjectName{Number: first, Nonce: 1}, First: first, Next: next}}
	}
	m, p := &Manifest{}, meta.Pointer{Mode: meta.ModeTiered}
	for _, step := range []struct {
		name   string
		change Change
		want   bool
	}{
		{"an upload that ends in a gap", Change{Entries: entry(0, 10), EndsInGap: true}, true},
		{"a manifest without new objects", Change{}, true},
		{"an upload that ends with a batch", Change{Entries: entry(10, 20)}, false},
		{"an earlier upload that is offered again", Change{Entries: entry(0, 10), EndsInGap: true}, false},
	} {
		var err error
		m, p, err = m.Next(p, step.change)
		if err != nil {
			t.Fatalf("%s: %v", step.name, err)
		}
		if raised := RaiseStart(p, 1, m, nil); p.EndsInGap != step.want || raised.EndsInGap != step.want {
			t.Errorf("%s: EndsInGap is %t, and %t with a higher start; want %t", step.name, p.EndsInGap, raised.EndsInGap, step.want)
		}
	}
}

func TestRetentionKeepsRecordsInDoubt(t *testing.T) {
	p := meta.Pointer{Mode: meta.ModeTiered, Start: 5, End: 20, Bytes: 200, MaxTimestamp: 50}
	for name, c := range map[string]struct {
		policy               Policy
		highWatermark, start int64
	}{
		"no doubt":             {Policy{Tiered: true, RetentionMs: -1}, 40, 40},
		"uncommitted records":  {Policy{Tiered: true, RetentionMs: -1}, 39, 30},
		"a restore":            {Policy{Tiered: true, RetentionMs: -1, Restoring: true}, 40, 5},
		"unchecked timestamps": {Policy{Tiered: true, RetentionMs: 10, RetentionBytes: -1}, 40, 5},
	} {
		local := threeSegments()
		local.HighWatermark = c.highWatermark
		if start, _ := Expire(c.policy, p, nil, local, steady.At(time.UnixMilli(9999))); start != c.start {
			t.Errorf("%s: got the start %d, want %d", name, start, c.start)
		}
	}
}

// Metadata that was started from an older copy does not know the newest backup points, which may still be restored.
func TestObjectsOfUnknownPointsAreNotDeleted(t *testing.T) {
	unneeded, ofUnknownPoint := Removed{Name: meta.ObjectName{Number: 1}}, Removed{Name: meta.ObjectName{Number: 2}, Point: 1}
	m := &Manifest{Removed: []Removed{unneeded, ofUnknownPoint}}

	if got := Deletable(m, meta.Empty(), nil); len(got) != 1 || got[0].Name != unneeded.Name {
		t.Errorf("deletable objects: got %+v, want only %+v", got, unneeded)
	}
}
