// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

// The controller keeps the brokers' vitals in memory, for one session each. The brokers remember their own
// conditions, so a new controller knows all of them after one round of heartbeats.

// giveWayInterval is how often the partitions of impaired brokers are checked.
const giveWayInterval = 500 * time.Millisecond

// noteVitals keeps those of a valid heartbeat.
func (m *Members) noteVitals(b plan.HeartbeatRequest, now time.Time) {
	m.vitalsAt[b.Broker] = now
	if b.Vitals == nil {
		delete(m.cfg.Env.Vitals, b.Broker)
		return
	}
	m.cfg.Env.Vitals[b.Broker] = b.Vitals
	if b.Vitals.GivesWayEarly() {
		m.vitalsCheckedAt = time.Time{} // The next tick checks them.
	}
}

// checkVitals forgets the vitals and reports of logs that are too old, and acts on the others.
func (m *Members) checkVitals(now time.Time) {
	if now.Sub(m.vitalsCheckedAt) < giveWayInterval {
		return
	}
	m.vitalsCheckedAt = now

	for id, at := range m.vitalsAt {
		if now.Sub(at) > m.cfg.Session {
			delete(m.vitalsAt, id)
			delete(m.cfg.Env.Vitals, id)
		}
	}
	if len(m.cfg.Env.Vitals.Impaired()) > 0 && !m.givingWay {
		m.giveWay()
	}
	if m.logs.review(m.img) {
		m.electPostponed()
	}
	if m.reassignmentWaits {
		m.finishReassignments()
	}
}

// finishReassignments enqueues plan.FinishReassignments, which asks for the next call if one still waits.
func (m *Members) finishReassignments() {
	m.reassignmentWaits = false
	m.c.enqueue("FinishReassignments", func(img *meta.Image) ([]meta.Record, error) {
		records, more := plan.FinishReassignments(img, maxElections, m.cfg.Env)
		if more {
			m.finishReassignments()
		}
		return records, nil
	})
}

// giveWay enqueues plan.GiveWay, in rounds.
func (m *Members) giveWay() {
	m.givingWay = true
	m.c.enqueue("GiveWay", func(img *meta.Image) ([]meta.Record, error) {
		m.givingWay = false
		records, more := plan.GiveWay(img, maxElections, m.cfg.Env)
		if more {
			m.giveWay()
		}
		if len(records) > 0 && m.cfg.Events.GaveWay != nil {
			m.cfg.Events.GaveWay(m.cfg.Env.Vitals.Impaired(), len(records))
		}
		return records, nil
	})
}
