// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"fmt"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/batch"
)

// unconfirmed is a step whose batches were fetched by the topic's name, and so may be those of a topic that was created again.
type unconfirmed struct {
	step     *decided
	own      plan.Own
	known    batch.View // the header of the batch that the source must still have
	maxBytes int
}

// maxEmptyAnswers is the number of answers that may confirm nothing, as under a quota, before the batches are dropped.
const maxEmptyAnswers = 3

// confirm fetches the mirrors' last batches or witnesses again, and replaces a step by a problem unless the source still has that
// batch. It returns the bytes that it has fetched.
func (w *worker) confirm(ctx context.Context, img *meta.Image, steps []decided) (bytes int) {
	var open []unconfirmed
	for i := range steps {
		d := &steps[i]
		if !d.Confirm {
			continue
		}
		own := d.own(img)
		if d.Witness != nil {
			open = append(open, unconfirmed{step: d, own: own, known: d.Witness, maxBytes: d.Witness.Size()})
			continue
		}

		last, err := d.lastBatch(&own)
		if err != nil {
			d.Step = plan.Step{Problem: err.Error()}
		} else if last != nil && !last.IsFiller() {
			open = append(open, unconfirmed{step: d, own: own, known: last, maxBytes: last.Size()})
		}
	}

	for empty := 0; len(open) > 0 && empty < maxEmptyAnswers; {
		left, fetched := w.confirmSome(ctx, open)
		if len(left) == len(open) {
			empty++
		}
		open = left
		bytes += fetched
	}
	for _, u := range open {
		u.drop()
	}
	return bytes
}

// confirmSome sends one fetch, and returns those for which its answer had no room.
func (w *worker) confirmSome(ctx context.Context, open []unconfirmed) (left []unconfirmed, bytes int) {
	samples := make([]plan.Sample, len(open))
	for i, u := range open {
		samples[i] = plan.Sample{Position: u.step.position(u.known.LastOffset()), MaxBytes: int32(u.maxBytes)}
	}
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()

	for i, f := range w.f.source.Sample(ctx, w.broker, samples, fetchBytes) {
		u := open[i]
		bytes += len(f.Records)
		switch plan.Confirm(&u.own, u.known, &f) {
		case plan.Doubted:
			u.drop()
		case plan.Unanswered:
			u.maxBytes = min(4*u.maxBytes, fetchBytes) // A message of an old format may be larger than its batch.
			left = append(left, u)
		}
	}
	return left, bytes
}

func (u *unconfirmed) drop() {
	u.step.Step = plan.Step{Problem: fmt.Sprintf("The source has not confirmed offset %d, so the logs are compared again.", u.known.LastOffset())}
}

// stableIDs is the source of a link whose topics keep their ids when the source is upgraded to a release that has some.
type stableIDs struct {
	Source
	link  string
	image func() *meta.Image
}

func (s stableIDs) Describe(ctx context.Context, topics []string) (*plan.Cluster, error) {
	cluster, err := s.Source.Describe(ctx, topics)
	if img := s.image(); err == nil && img.Link(s.link) != nil {
		cluster.KeepNameIDs(img, img.Link(s.link))
	}
	return cluster, err
}
