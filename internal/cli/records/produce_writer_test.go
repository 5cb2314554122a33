// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/cli/command"
)

func TestProduceGivesUpOnSilentBrokers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var errs strings.Builder
		w := &topicWriter{Connection: &command.Connection{Env: &command.Env{Err: &errs}}}
		w.ctx, w.fail = context.WithCancelCause(t.Context())
		w.watching.Go(func() { w.watch("t") })
		time.Sleep(2 * DeliveryTimeout)
		w.sent.Add(2)
		began := time.Now()
		w.watching.Wait()
		took := time.Since(began)
		if took < DeliveryTimeout || !strings.Contains(context.Cause(w.ctx).Error(), "not acknowledged 2 records") {
			t.Errorf("it ends after %s with %v, want a timeout after %s", took, context.Cause(w.ctx), DeliveryTimeout)
		}
		if strings.Count(errs.String(), "waiting for the brokers to acknowledge 2 records") != 1 {
			t.Errorf("it has printed %q, want one notice", &errs)
		}
	})
}
