// SPDX-License-Identifier: Apache-2.0

// Package offsets decides what offsets mean across two clusters: whether a position still fits the source's log,
// and where a group of the source continues in the target. It does no I/O.
package offsets

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
)

// NoEpoch stands for an unknown leader epoch.
const NoEpoch = -1

// Position is how far one partition has been copied. Java's MirrorMaker stores only Next, and ignores the rest.
type Position struct {
	Next    int64  // It is 0 while nothing has been copied.
	TopicID string // It is empty if unknown.
	Epoch   int32  // This is the leader epoch of the record before Next.

	// Checksum is that of the record before Next, or 0 if unknown. It identifies the log where brokers have no topic ids.
	Checksum uint32

	// Cut says that the log was once seen to end before Next or to have another record there, and CutResume where it
	// could continue then. Without this a log that has grown again or was compacted would look intact.
	Cut       bool
	CutResume int64
}

// Checksum returns the value of Position.Checksum for a record. It is stored, so it must not change.
func Checksum(millis int64, key, value []byte) uint32 {
	sum := crc32.ChecksumIEEE(binary.BigEndian.AppendUint64(nil, uint64(millis)))
	sum = crc32.Update(sum, crc32.IEEETable, key)
	return max(crc32.Update(sum, crc32.IEEETable, value), 1)
}

// Decode reads a stored offset, which is nil if there is none.
func Decode(stored map[string]any) (Position, error) {
	p := Position{Epoch: NoEpoch}
	if stored == nil {
		return p, nil
	}
	last, ok := stored["offset"].(int64)
	if !ok || last == math.MaxInt64 {
		return p, errors.New(`its "offset" must be a whole number: that of the last copied record`)
	}
	p.Next = max(last+1, 0)
	p.TopicID, _ = stored["topic_id"].(string)
	if epoch, ok := stored["leader_epoch"].(int64); ok && epoch >= 0 && epoch <= math.MaxInt32 {
		p.Epoch = int32(epoch)
	}
	if sum, ok := stored["checksum"].(int64); ok && sum > 0 && sum <= math.MaxUint32 {
		p.Checksum = uint32(sum)
	}
	p.CutResume, p.Cut = stored["cut_resume"].(int64)
	return p, nil
}

// Encode reverses Decode.
func (p Position) Encode() map[string]any {
	stored := map[string]any{"offset": p.Next - 1}
	if p.TopicID != "" {
		stored["topic_id"] = p.TopicID
	}
	if p.Epoch != NoEpoch {
		stored["leader_epoch"] = int64(p.Epoch)
	}
	if p.Checksum != 0 {
		stored["checksum"] = int64(p.Checksum)
	}
	if p.Cut {
		stored["cut_resume"] = p.CutResume
	}
	return stored
}

// Log is what the source says about a partition.
type Log struct {
	TopicID    string
	Start, End int64

	// Epoch and EpochEnd answer OffsetForLeaderEpoch for the position's epoch: the highest epoch up to that one,
	// and where it ends. They are not used if the position has no epoch.
	Epoch    int32
	EpochEnd int64
	// WithoutEpochs says that the source does not answer that question, which is no sign of a loss.
	WithoutEpochs bool

	// HasOtherRecord says that the record before the position was read again, and is not the one that was copied.
	HasOtherRecord bool
	// LacksRecord says that the log has no record there, so that nothing identifies it.
	LacksRecord bool
}

// Change is a reason why a position means something else than it did.
type Change struct {
	Reason string
	Resume int64 // Copying from here skips none of the log's records that the target lacks.
}

// Check compares a position with its log. It returns the position to store, and nil if that is still valid.
func (p Position) Check(l Log) (Position, *Change) {
	if p.Next == 0 {
		return Position{TopicID: l.TopicID, Epoch: NoEpoch}, nil
	}
	if p.TopicID != "" && l.TopicID != "" && p.TopicID != l.TopicID {
		reason := fmt.Sprintf("has the topic id %s instead of %s, so its topic was created again or is another cluster's", l.TopicID, p.TopicID)
		return p, &Change{reason, l.Start}
	}
	resume := p.divergence(l)
	switch {
	case p.Cut:
		reason := fmt.Sprintf("was shorter than the %d offsets that had been copied, or had other records there", p.Next)
		return p, &Change{reason, max(l.Start, min(p.CutResume, l.End))}
	case p.Next > l.End:
		p.Cut, p.CutResume = true, resume
		return p, &Change{fmt.Sprintf("ends at offset %d, but was copied up to %d, so it has lost records or was created again", l.End, p.Next), resume}
	case !l.WithoutEpochs && p.Epoch != NoEpoch && p.Next > l.Start && (l.Epoch != p.Epoch || l.EpochEnd < p.Next):
		return p, &Change{fmt.Sprintf("no longer has the copied record at offset %d with the leader epoch %d, so it has lost records", p.Next-1, p.Epoch), resume}
	case l.HasOtherRecord:
		p.Cut, p.CutResume = true, l.Start
		return p, &Change{fmt.Sprintf("no longer has the copied record at offset %d, so it has lost records or was created again", p.Next-1), l.Start}
	case l.LacksRecord:
		const reason = "has compacted the last copied record, at offset %d, and has no topic id, so it is unknown whether its topic was created again"
		return p, &Change{fmt.Sprintf(reason, p.Next-1), l.Start}
	}
	p.TopicID = l.TopicID
	return p, nil
}

// divergence returns the offset from which a changed log may differ from the copy. Only a leader epoch proves that
// the records before some offset are the same.
func (p Position) divergence(l Log) int64 {
	if l.WithoutEpochs || p.Epoch == NoEpoch || l.Epoch != p.Epoch || l.EpochEnd >= p.Next {
		return l.Start
	}
	return max(l.Start, min(l.EpochEnd, l.End))
}
