// SPDX-License-Identifier: Apache-2.0

package api

import (
	"time"

	"gregor/internal/broker/replica/delivery"
)

// limitToQuota reduces a fetch to what the client's quota allows.
//
// Differs from Kafka, which acquires records and then takes them out of a throttled response, so that
// they stay locked and lose an attempt. Here a client over its quota acquires none, and what is
// acquired is sent.
func (s *shareCall) limitToQuota(r *delivery.FetchRequest) {
	q := s.Quotas.Fetch
	if !q.Enabled() {
		return
	}
	who := s.call.quotaClient()
	// A quota below one byte must not become a MaxBytes of 0, with which nothing is ever acquired.
	largest := max(q.Largest(who.user, who.id), 1)
	r.MaxBytes = int(min(float64(r.MaxBytes), largest))
	if q.Record(who.user, who.id, 0, time.Now()) > 0 {
		r.MaxRecords, r.MaxWait = 0, 0
	}
}

// charge counts the time of the request and the bytes of its response, and sets the throttle time.
func (s *shareCall) charge(bytes int) {
	q, c := s.Quotas, s.call
	if !c.watch.on && !q.Fetch.Enabled() {
		return
	}
	who, now := c.quotaClient(), time.Now()
	var forTime, forBytes time.Duration
	if c.watch.on {
		forTime = q.chargeTime(who, c.watch.read(), now)
	}
	if s.request.fetch {
		forBytes = q.Fetch.Record(who.user, who.id, float64(bytes), now)
	}
	c.Throttle = max(c.Throttle, q.longer(who, q.Fetch, forBytes, forTime, now))
	c.mute(c.Throttle)
}
