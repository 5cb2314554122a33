// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/replica"
)

// maxListedAborts bounds the aborted transactions that are recorded for one partition.
const maxListedAborts = 100

// barrierWait is how long one attempt waits for the commit of its barriers.
const barrierWait = time.Second

// barrierWriter ends the imports of the partitions that this broker leads: it writes the barrier, and
// reports it to the controller once it is committed. One goroutine owns it.
type barrierWriter struct {
	table  *replica.Table
	report func(context.Context, metaplan.ImportReport) error
	log    *slog.Logger
	// written has the offset after each barrier that is not reported yet.
	written map[metaplan.PartitionAtEpoch]int64
	// failed has the barriers whose errors are logged already. An attempt is made ten times a second.
	failed map[metaplan.PartitionAtEpoch]bool
}

// attempt returns whether barriers are left to be written or reported.
func (w *barrierWriter) attempt(ctx context.Context, img *meta.Image) (more bool) {
	more = w.write(img)
	waiting, cancel := context.WithTimeout(ctx, barrierWait)
	defer cancel()
	var report metaplan.ImportReport
	for at, upTo := range w.written {
		p := w.table.ByID(at.Topic, at.Partition)
		if p == nil || p.Wait(waiting, upTo, at.Epoch) != nil {
			continue
		}
		state, err := endedState(p, img.ImportedPartition(at.Topic, at.Partition))
		if err != nil {
			w.log.Warn("the end of an import cannot be read", "topic", p.Topic(), "partition", at.Partition, "error", err)
			continue
		}
		report.Partitions = append(report.Partitions, metaplan.ImportNote{PartitionAtEpoch: at, State: state})
	}
	if len(report.Partitions) == 0 {
		return more
	}
	if err := w.report(ctx, report); err != nil && ctx.Err() == nil {
		w.log.Warn("the controller has not recorded the end of an import; it is asked again", "error", err)
	}
	return more
}

// write appends the barriers that are missing, and forgets those of earlier leader epochs.
func (w *barrierWriter) write(img *meta.Image) (pending bool) {
	written := map[metaplan.PartitionAtEpoch]int64{}
	var results []replica.Result
	for x := range img.Imports() {
		if x.Phase != meta.ImportEnding {
			continue
		}
		for index := range img.TopicByID(x.Topic).Partitions() {
			p, state := w.table.ByID(x.Topic, index), img.ImportedPartition(x.Topic, index)
			if p == nil || state.Ended {
				continue
			}

			pending = true // This broker may become able to lead without a change of the metadata.
			epoch, leads := p.LeaderEpoch()
			at := metaplan.PartitionAtEpoch{Topic: x.Topic, Partition: index, Epoch: epoch}
			if upTo, ok := w.written[at]; ok {
				written[at] = upTo
				continue
			}
			if !leads {
				continue
			}

			result, err := p.EndImport(epoch)
			if err != nil {
				w.logFailure(at, p.Topic(), err)
				continue
			}
			written[at] = result.LastOffset + 1
			results = append(results, result)
			if log := p.Log(); log != nil {
				_ = log.StartFlush() // endedState waits for it, and gets its error.
			}
		}
	}

	for _, result := range results {
		result.Commit()
	}

	w.written = written
	if !pending {
		clear(w.failed)
	}
	return pending
}

// logFailure leaves out elections and a lack of replicas, which the link's status names.
func (w *barrierWriter) logFailure(at metaplan.PartitionAtEpoch, topic string, err error) {
	if w.failed[at] || errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kerr.NotLeaderForPartition) {
		return
	}
	w.failed[at] = true
	w.log.Warn("the barrier that ends an import cannot be written; it is tried again", "topic", topic, "partition", at.Partition, "error", err)
}

// endedState adds to state where the copy ended. That is where the first leader epoch without copying
// began, also if earlier leaders have written some of the markers.
func endedState(p *replica.Partition, state meta.ImportedPartition) (meta.ImportedPartition, error) {
	log := p.Log()
	if log == nil {
		return state, errOffline
	}
	// The barrier of a topic that is not durable must not be lost to a power cut either.
	if err := log.Flush(); err != nil {
		return state, err
	}
	state.Ended = true
	_, state.End = log.EpochEnd(state.EndLeaderEpoch - 1)
	state.EndEpoch, _ = state.EpochBefore(state.End, log.EpochAt(state.End-1))
	aborted, err := log.Aborted(state.End, log.End())
	for _, a := range aborted[:min(len(aborted), maxListedAborts)] {
		state.Aborted = append(state.Aborted, meta.AbortedTransaction{Producer: a.ProducerID, First: a.FirstOffset})
	}
	return state, err
}
