// SPDX-License-Identifier: Apache-2.0

package api

import "time"

// throttleProduce counts the bytes and the time of a request, and mutes the client's connection if it is
// over a quota. It returns the throttle time.
//
// Differs from Kafka: a request with acks=all is counted when its batches are appended, not when they
// are committed. Until then the connection would read more requests.
func (q *Quotas) throttleProduce(c *Call, acks int16) time.Duration {
	now, who := time.Now(), c.quotaClient()
	forBytes := q.Produce.Record(who.user, who.id, float64(c.Size), now)
	var forTime time.Duration
	if c.watch.on {
		if acks == 0 {
			q.chargeExempt(c.watch.read(), now)
		} else {
			forTime = q.chargeTime(who, c.watch.read(), now)
		}
	}
	wait := q.longer(who, q.Produce, forBytes, forTime, now)
	c.mute(wait)
	return wait
}
