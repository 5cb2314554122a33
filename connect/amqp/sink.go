// SPDX-License-Identifier: Apache-2.0

package amqp

import (
	"cmp"
	"context"
	"errors"

	"gregor/connect"
	"gregor/connect/amqp/internal/link"
	"gregor/connect/internal/remote"
)

// sinkTask returns from Write when the message broker has confirmed every message.
// A repeated Write sends only the messages without a confirmation.
type sinkTask struct {
	remote.Sink
	batchSize int
	encode    func(*connect.Record) (link.Message, error)
	dial      func(context.Context) (link.Sender, error)
	sender    link.Sender // nil after a failure
}

func (s *sinkTask) open(ctx context.Context, t connect.Task) (_ connect.SinkTask, err error) {
	s.Task = t
	if s.sender, err = s.dial(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

func (s *sinkTask) Write(ctx context.Context, records []connect.Record) (err error) {
	if s.sender == nil {
		if s.sender, err = s.dial(ctx); err != nil {
			return remote.Retriable(err)
		}
	}
	return s.WriteBatches(records, s.batchSize, func(batch []connect.Record) error { return s.send(ctx, batch) })
}

func (s *sinkTask) send(ctx context.Context, records []connect.Record) (err error) {
	messages := make([]link.Message, len(records))
	for i := range records {
		if messages[i], err = s.encode(&records[i]); err != nil {
			return remote.BadData(err)
		}
	}
	outcomes, failure := s.sender.Send(ctx, messages)
	if failure != nil {
		_ = s.Close()
	}
	var refusal error
	for i, outcome := range outcomes {
		if remote.IsBadData(outcome) && refusal == nil {
			// The mark is removed, or WriteBatches would send the batch again in halves.
			refusal = s.Task.Reject(records[i], errors.Unwrap(outcome))
			outcomes[i] = refusal
		}
	}
	failure = cmp.Or(failure, cmp.Or(outcomes...))
	if failure == nil {
		return nil
	}
	for i, outcome := range outcomes {
		if outcome == nil {
			s.Finished(records[i])
		}
	}
	return cmp.Or(refusal, connect.Retriable(failure))
}

func (s *sinkTask) Close() error {
	if s.sender != nil {
		s.sender.Close()
		s.sender = nil
	}
	return nil
}

// HandlesUnsigned implements convert.UnsignedSink.
func (*sinkTask) HandlesUnsigned(_ *connect.Record, inKey bool) bool { return !inKey }
