// SPDX-License-Identifier: Apache-2.0

package delivery

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/protocol/apierror"
)

// confirmTimeout is how long one attempt of a fetch waits for the share coordinators, for all its
// partitions together.
const confirmTimeout = time.Second

var errUnconfirmed = apierror.New(kerr.NotLeaderForPartition, "This broker cannot confirm that it still leads the partition.")

// confirmLeadership returns nil if no other broker can have delivered records of the share partition.
//
// A broker that was suspended, or is separated from the others, may have a successor whose consumers
// have accepted records that are available in this window. Every leader reads the stored state before
// it delivers, which fences earlier leaders at the share coordinator. So where the leadership is not
// certain, a successful read is the proof. Acknowledgements and dead letters need none, because they
// wait for a write.
//
// Differs from Kafka, where a former leader delivers until it gets the metadata with its successor.
func (f *fetch) confirmLeadership(p *partition) error {
	cfg := &p.service.cfg
	if cfg.StillLeads == nil || cfg.StillLeads(p.log) {
		// The metadata that made it certain may have named another leader.
		return p.ended()
	}
	if f.confirmBy.IsZero() {
		f.confirmBy = time.Now().Add(confirmTimeout)
	}
	ctx, cancel := context.WithDeadline(p.ctx, f.confirmBy)
	defer cancel()
	f.Pause()
	_, err := cfg.Store.Read(ctx, p.key, p.epoch)
	f.Resume()
	if err == nil {
		return nil
	}
	final := finalError(err)
	if final == nil {
		return errUnconfirmed
	}
	p.end(final)
	return final
}
