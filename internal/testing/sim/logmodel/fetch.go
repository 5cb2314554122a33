// SPDX-License-Identifier: Apache-2.0

package logmodel

import (
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/batch"
)

// Fetch is a fetch request with its response.
type Fetch struct {
	// Follower is set for a replica's fetch, Committed for read_committed.
	Follower, Committed bool
	Version             int16
	MaxBytes            int
	// Received is the logical time of the response.
	Received int64
	// Parts are in the order of the response. Those that a session has left out follow, with the offsets last reported.
	Parts []Part
	// Timing is nil if the time of the response is not checked.
	Timing *Timing
}

// Part is one partition of a Fetch.
type Part struct {
	Name string
	// Logs are the histories that the broker may have had: more than one around an unclean election or a new topic.
	Logs     []*Log
	Offset   int64
	MaxBytes int
	Known    Known

	Code                         int16
	HighWatermark, Stable, Start int64
	Diverging                    bool
	Aborted                      []Aborted
	Batches                      []byte
	// KeyRead is set if Batches has only the records of one key.
	KeyRead *KeyRead
	// AsksForKey is set if the request had a query, also if the answer is an error.
	AsksForKey bool
}

// Known is what was certain when a request was sent.
type Known struct {
	// LeaderOnly is set if only a leader serves the request.
	LeaderOnly bool
	// End is the offset below which the broker, if it leads, has all records.
	End int64
	// Deleted is the offset below which the broker must not serve records.
	Deleted int64
	// Readable is the offset below which the reader could see all records. It counts only for a fetch with a Timing.
	Readable int64
}

// Aborted is an entry of a response's list of aborted transactions.
type Aborted struct{ Producer, First int64 }

// Check checks the limits of the response, each partition against its model, and then the time.
func (f *Fetch) Check() error {
	if err := f.checkLimits(); err != nil {
		return err
	}

	empty := f.bytes() == 0
	for i := range f.Parts {
		p := &f.Parts[i]
		err := f.checkAgainstAny(p)
		if err == nil && empty && !f.Follower && f.hasRecords(p) {
			err = fmt.Errorf("%w: the response has no batch at all", ErrWithheld)
		}
		if err != nil {
			return fmt.Errorf("%s from offset %d (start %d, stable %d, high watermark %d): %w",
				p.Name, p.Offset, p.Start, p.Stable, p.HighWatermark, err)
		}
	}
	return f.checkTiming()
}

// bytes returns the size of all batches of the response.
func (f *Fetch) bytes() (total int) {
	for _, p := range f.Parts {
		total += len(p.Batches)
	}
	return total
}

// checkLimits allows one excess: the batch that the broker has read first, which is then the only one of its partition.
func (f *Fetch) checkLimits() error {
	total, excesses := f.bytes(), 0
	for _, p := range f.Parts {
		n := len(p.Batches)
		if n == 0 || (n <= p.MaxBytes && total <= f.MaxBytes) {
			continue
		}

		excesses++
		if _, rest, _ := batch.Next(p.Batches); len(rest) > 0 || excesses > 1 {
			return fmt.Errorf("%w: %s has %d bytes of at most %d, the response %d of at most %d", ErrLimit, p.Name, n, p.MaxBytes, total, f.MaxBytes)
		}
	}
	return nil
}

// hasRecords tells whether the broker could have returned records of the partition at once.
func (f *Fetch) hasRecords(p *Part) bool {
	if p.Code != 0 || p.Diverging || p.KeyRead != nil || len(p.Logs) != 1 {
		return false
	}

	l, bound := p.Logs[0], p.HighWatermark
	switch {
	case f.Follower:
		bound = p.Known.End
	case l.wasTiered:
		return false
	case f.Committed:
		bound = p.Stable
	}
	_, ok := l.firstRequired(p.Offset, bound, false)
	return ok
}

func (f *Fetch) checkAgainstAny(p *Part) error {
	known := p.Known
	if len(p.Logs) > 1 {
		known = Known{}
	}

	var all []error
	for _, l := range p.Logs {
		err := f.checkPart(l, p, known)
		if err == nil {
			return nil
		}
		all = append(all, err)
	}
	return errors.Join(all...)
}

func (f *Fetch) checkPart(l *Log, p *Part, known Known) error {
	switch {
	case p.Code != 0:
		return f.checkError(l, p, known)
	case p.Diverging && known.LeaderOnly && p.Offset <= known.End:
		return fmt.Errorf("%w: the logs are said to diverge, but there is only one history", ErrRefused)
	case p.Diverging:
		return nil
	case p.HighWatermark > l.End() || (!f.Follower && p.Stable > max(p.HighWatermark, p.Start)):
		return fmt.Errorf("%w: the log ends at %d", ErrOffsets, l.End())
	case p.Start > l.maxStart:
		return fmt.Errorf("%w: nothing from offset %d on may be deleted", ErrOffsets, l.maxStart)
	case p.KeyRead != nil:
		return f.checkKeyPage(l, p, known)
	case p.Offset < known.Deleted:
		return fmt.Errorf("%w: a deletion below offset %d was acknowledged", ErrUndeleted, known.Deleted)
	}
	return f.checkBatches(l, p)
}

// transient has the errors that a healthy partition returns while leaders and topics change, or a broker stops.
var transient = []*kerr.Error{
	kerr.NotLeaderForPartition, kerr.LeaderNotAvailable, kerr.ReplicaNotAvailable, kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch,
	kerr.UnknownTopicOrPartition, kerr.UnknownTopicID, kerr.InconsistentTopicID, kerr.OffsetNotAvailable, kerr.KafkaStorageError,
}

func (f *Fetch) checkError(l *Log, p *Part, known Known) error {
	err := kerr.TypedErrorForCode(p.Code)
	var allowed bool
	switch err {
	case kerr.OffsetOutOfRange:
		allowed = !known.LeaderOnly || p.Offset < l.maxStart || p.Offset > known.End
	case kerr.CorruptMessage:
		allowed = p.AsksForKey && l.MayHaveGapsInStore()
	case kerr.UnsupportedCompressionType:
		allowed = f.Version < 10
	case kerr.OffsetMovedToTieredStorage:
		allowed = f.Follower && l.wasTiered
	default:
		allowed = slices.Contains(transient, err)
	}

	if !allowed {
		return fmt.Errorf("%w: %s, but the log has the offsets from %d to %d", ErrRefused, err.Message, l.maxStart, known.End)
	}
	return nil
}
