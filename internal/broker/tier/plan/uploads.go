// SPDX-License-Identifier: Apache-2.0

package plan

import "gregor/internal/broker/meta"

// The backup of a compacted topic follows these rules:
//
//   - The cleaner of every replica stops at the uploaded end (clean.Bounded). Without this rule, a tombstone
//     could vanish before its upload, or a value be removed in favour of one that is not in the point.
//   - The first copy is one commit, and so is a new copy once the stored one is twice the local size, or too
//     old (docs/reference/restore.md). Replicas compact differently, so their copies must not be mixed.
//   - No new copy is committed while a point is unfinished. Without this rule, it could be cleaned beyond the
//     point's end.
//   - An uploaded copy waits for the end of that point, which gets only pieces meanwhile. Without this rule, a
//     copy that takes longer than the interval of backups would be uploaded again for ever.
//   - A copy is dropped if the cleaner's checkpoint is above its end, also if the topic is no longer compacted.
//     Without this rule, tombstones that were cleaned while backups were off or stalled would be missing.

// Upload is what to upload for one commit, an object for each range.
type Upload struct {
	Ranges []Range
	// Whole: the ranges are a copy of a compacted log, which must not be cleaned meanwhile, and which replaces all entries.
	Whole bool
}

// A commit ends after this many objects or bytes. Fewer would rewrite a long manifest too often, and more would delay local retention.
const (
	commitObjects = 64
	commitBytes   = 1 << 30
)

// smallCopy is the size below which the copy of a compacted log is not worth replacing for its space.
const smallCopy = 1 << 20

// shortestCopyLifeMs is a week. It limits how often a whole log is uploaded only to get rid of deleted values.
const shortestCopyLifeMs = 7 * 24 * 60 * 60 * 1000

// isCopyStale reports whether the copy of a compacted log has kept removed values for too long.
//
// Each new backup point refers to the whole copy. So if a user is erased from a log of 1 GiB that hardly changes, the expiry
// of points alone never removes that user from the store. A new copy costs a whole upload, and is therefore made only if the
// topic has a deadline for compaction, or if the copy is small.
func isCopyStale(policy Policy, p meta.Pointer, local *Local, now int64) bool {
	isWorthUpload := policy.CompactionLagMs > 0 || p.Bytes <= smallCopy
	isOld := local.CopiedAt > 0 && now-local.CopiedAt >= max(policy.CompactionLagMs, shortestCopyLifeMs)
	return isWorthUpload && isOld && p.Bytes != totalBytes(local.Segments)-totalBytes(local.above(p.End))
}

// Uploads returns what is to be uploaded next. pointUnfinished tells that a backup point is being taken.
func Uploads(policy Policy, p meta.Pointer, local *Local, now int64, pointUnfinished bool) Upload {
	if !policy.Uploads() || policy.Restoring || (policy.Tiered && policy.CopyDisabled) || local.Start > p.End {
		return Upload{}
	}
	if policy.Compacted {
		// Replicas compact differently, so their copies are never mixed.
		outgrown := p.Bytes > max(2*totalBytes(local.Segments), smallCopy)
		mayReplace := !pointUnfinished && local.Stable >= p.End
		if p.Start == p.End || (mayReplace && (outgrown || isCopyStale(policy, p, local, now))) {
			return Upload{Ranges: local.split(p.Start, local.Stable), Whole: true}
		}
	}
	var upload Upload
	segments := local.above(p.End)
	from := p.End
	newer := totalBytes(segments)
	var bytes int64
	for _, s := range segments {
		newer -= s.Bytes
		full := len(upload.Ranges) == commitObjects || bytes >= commitBytes
		if !s.Rolled || s.Next > local.Stable || full || !policy.due(now-s.Time, newer) {
			break
		}
		upload.Ranges = append(upload.Ranges, Range{from, s.Next})
		from = s.Next
		bytes += s.Bytes
	}
	return upload
}

// due tells whether a segment of an age, with that many bytes after it, is uploaded. Source: RemoteLogManager.isEligibleForUpload.
func (p Policy) due(age, newerBytes int64) bool {
	if !p.Tiered || p.CopyLagMs == 0 || p.CopyLagBytes == 0 {
		return true
	}
	return (p.CopyLagMs > 0 && (age < 0 || age >= p.CopyLagMs)) || (p.CopyLagBytes > 0 && newerBytes >= p.CopyLagBytes)
}

// PiecesWrong tells whether the pieces of a manifest are to be dropped: they are not needed, or the log has other records.
func PiecesWrong(policy Policy, m *Manifest, local *Local) bool {
	if len(m.Pieces) == 0 {
		return false
	}
	last := endOf(m.Pieces, 0) - 1
	return !policy.Backup || last >= local.End || (last >= local.Start && local.EpochAt(last) != EpochAt(m.Epochs, last))
}

// Pieces returns what entries and pieces lack below end.
func Pieces(policy Policy, p meta.Pointer, m *Manifest, local *Local, end int64) []Range {
	covered := p.End
	if !PiecesWrong(policy, m, local) {
		covered = endOf(continuing(m.Pieces, p.End), p.End)
	}
	return local.split(covered, end)
}
