// SPDX-License-Identifier: Apache-2.0

package run

import (
	"context"
	"fmt"
	"time"
)

// renewLease notes a time before which the group does not give the instance's tasks to another.
func (s *session) renewLease(until time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.renewed)
	s.leaseEnd = until
	s.renewed = make(chan struct{})
}

// awaitLease waits for a heartbeat if the last one is too old to prove the membership. Brokers
// accept writes without a transaction from anyone, and late ones would overwrite the next owner's.
// If the membership is lost, the heartbeat ends the session and with it ctx.
func (s *session) awaitLease(ctx context.Context) error {
	for asked := time.Now(); ; {
		s.mu.Lock()
		end, renewed := s.leaseEnd, s.renewed
		s.mu.Unlock()
		if asked.Before(end) {
			return nil
		}

		s.config.Log.Debug("waiting for a heartbeat before writing")
		s.heartbeat.send()
		select {
		case <-renewed:
		case <-ctx.Done():
			return fmt.Errorf("the group coordinator does not confirm the membership: %w", ctx.Err())
		}
	}
}
