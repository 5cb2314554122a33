// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"context"
	"sync"
)

// ProducerIDs allocates producer ids one by one from blocks of 1,000 that the
// controller assigns to this broker. No id is ever allocated twice in a cluster.
//
// Concurrency: mu is a leaf. One caller fetches a block while others wait on fetching,
// so that no lock is held during the request.
type ProducerIDs struct {
	up       *Client
	mu       sync.Mutex
	next     int64
	end      int64
	fetching chan struct{} // closed when the present fetch has ended; nil: there is none
}

// NewProducerIDs makes ProducerIDs without a block.
func NewProducerIDs(up *Client) *ProducerIDs { return &ProducerIDs{up: up} }

// Next returns a new id.
func (p *ProducerIDs) Next(ctx context.Context) (int64, error) {
	for {
		p.mu.Lock()
		if p.next < p.end {
			id := p.next
			p.next++
			p.mu.Unlock()
			return id, nil
		}
		if wait := p.fetching; wait != nil {
			p.mu.Unlock()
			select {
			case <-wait:
				continue
			case <-ctx.Done():
				return 0, translate("AllocateProducerIds", ctx.Err())
			}
		}
		over := make(chan struct{})
		p.fetching = over
		p.mu.Unlock()
		first, n, err := p.up.producerIDs(ctx)
		p.mu.Lock()
		if err == nil {
			p.next, p.end = first, first+int64(n)
		}
		p.fetching = nil
		p.mu.Unlock()
		close(over)
		if err != nil {
			return 0, err
		}
	}
}
