// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"

	"gregor/internal/client/produce"
)

// deliver returns when all batches of the targets are acknowledged, or when Close is called.
func (p *Producer) deliver(ctx context.Context, targets []*produce.Target) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(p.closing, cancel)()
	return p.Retry(ctx, "write records", func(ctx context.Context) error {
		failed, err := p.sender.Send(ctx, targets)
		if err != nil {
			return err
		}
		return worstError(failed)
	})
}

// worstError prefers an error that another attempt cannot cure.
func worstError(failed []*produce.Target) error {
	for _, t := range failed {
		err := t.Err()
		if isAny(err, produce.ErrTopicDeleted, produce.ErrTopicRecreated) {
			// Records since the last commit may be gone with the topic, so their input is processed again.
			return RollbackError{err}
		}
		if !transient(err) {
			return err
		}
	}
	if len(failed) == 0 {
		return nil
	}
	return fmt.Errorf("%w: a broker is unreachable, has a full disk or lacks replicas", failed[0].Err())
}
