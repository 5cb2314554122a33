// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"gregor/internal/base/steady"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// Follow returns the pointer that agrees with the topic's settings and, unless it is tiered, with the leader's log. The result
// differs from p only if it must be committed. A partition without a pointer has the zero one.
func Follow(policy Policy, p meta.Pointer, local *Local) meta.Pointer {
	if (policy.Tiered && p.Mode == meta.ModeTiered) || (p.Sequence == 0 && !policy.Uploads()) {
		return p
	}
	next := p
	isOutdated := local.CleanedBeyondCopy || local.MissingInCopy
	switch {
	case p.Sequence == 0, p.Differs(local.Start, local.End, local.EpochAt), isOutdated && p.Start < p.End:
		next = Emptied(p, local.Start)
	case policy.Uploads():
		next = RaiseStart(p, local.Start, nil, local)
	case p.Start < p.End, p.Mode == meta.ModeUntiering:
		next = Emptied(p, max(p.Start, local.Start))
	}
	if policy.Tiered {
		next.Mode = meta.ModeTiered
	} else if p.Mode != meta.ModeCopy {
		next.Mode = meta.ModeUntiered
	}
	if next != p {
		next.Sequence = p.Sequence + 1
	}
	return next
}

// Emptied returns a pointer at an offset under which no entry of the manifest counts.
func Emptied(p meta.Pointer, offset int64) meta.Pointer {
	return meta.Pointer{
		Sequence: p.Sequence + 1, Mode: p.Mode, Manifest: p.Manifest, Start: offset, End: offset,
		FirstEpoch: -1, LastEpoch: -1, MaxTimestamp: batch.NoTimestamp,
	}
}

// RaiseStart returns the pointer with a start of at least offset. m is its manifest, or nil if that is not loaded.
func RaiseStart(p meta.Pointer, offset int64, m *Manifest, local *Local) meta.Pointer {
	switch {
	case offset <= p.Start:
		return p
	case offset >= p.End:
		return Emptied(p, offset)
	case m != nil:
		return m.pointer(p, offset, p.End)
	}
	p.Sequence++
	p.Start = offset
	if p.FirstEpoch != p.LastEpoch {
		p.FirstEpoch = local.EpochAt(offset)
	}
	return p
}

// Expire returns the start that retention gives a tiered partition, and whether age is a reason. Records count once, whichever
// tiers have them. m is the manifest, or nil if that is not loaded: then the uploaded records expire only as a whole.
func Expire(policy Policy, p meta.Pointer, m *Manifest, local *Local, now steady.Time) (start int64, byAge bool) {
	start = p.Start
	if !policy.Tiered || policy.Restoring || p.Mode != meta.ModeTiered || local.Start > p.End {
		return start, false
	}
	units := append(uploadedUnits(policy, p, m), local.above(p.End)...)
	total := totalBytes(units)
	for _, u := range units {
		tooMuch := policy.RetentionBytes >= 0 && total-u.Bytes >= policy.RetentionBytes
		tooOld := policy.RetentionMs >= 0 && u.Time >= 0 && now.UnixMilli()-u.Time > policy.RetentionMs
		if u.Next > local.HighWatermark || (!tooMuch && !tooOld) {
			break
		}
		start = u.Next
		total -= u.Bytes
		byAge = byAge || !tooMuch
	}
	return start, byAge
}

// uploadedUnits returns the parts in which the uploaded records expire.
func uploadedUnits(policy Policy, p meta.Pointer, m *Manifest) (units []Segment) {
	if m == nil && p.Start < p.End {
		whole := Segment{Range: Range{p.Start, p.End}, Bytes: p.Bytes, Time: batch.NoTimestamp}
		if p.TimesChecked() {
			whole.Time = p.MaxTimestamp
		}
		return []Segment{whole}
	}
	if m == nil {
		return nil
	}
	for _, e := range m.Live(p) {
		unit := Segment{Range: Range{e.First, e.Next}, Bytes: e.DataBytes, Time: e.NewestPossible(policy.AheadMs)}
		if unit.Time < 0 {
			unit.Time = e.Uploaded
		}
		units = append(units, unit)
	}
	return units
}
