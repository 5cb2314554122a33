// SPDX-License-Identifier: Apache-2.0

package controller

import (
	"slices"
	"time"

	"gregor/internal/broker/meta"
)

// sessions are the broker sessions of the active controller: when each broker sent its
// last heartbeat, and what it reported. They are in memory only: a new controller
// starts with full sessions.
//
//	heartbeat       |<-- recent -->|             |
//	                |<-------- session --------->| expired
//
// A heartbeat is recent for half a session, or until its connection closes. After that
// the broker is not fenced yet, but no decision relies on it being alive (plan, R4).
//
// Pure: now is an argument. Loop-owned by the controller.
type sessions struct {
	timeout time.Duration
	brokers map[int32]*session
	// awaited are brokers whose next heartbeat a decision waits for, because the last
	// may be older than the failure of others (plan, R4).
	awaited map[int32]bool
}

type session struct {
	epoch           int64
	lastHeartbeat   time.Time // zero: none since this controller is active
	disconnected    bool      // the connection of the last heartbeat has closed
	deadline        time.Time
	appliedVersion  int64 // the metadata version that the broker has applied
	shutdownVersion int64 // the version at which its controlled shutdown began, 0: none
}

func newSessions(timeout time.Duration) *sessions {
	return &sessions{timeout: timeout, brokers: map[int32]*session{}, awaited: map[int32]bool{}}
}

// reset gives every broker in service a full session, but the node that led before
// half of one: it has been silent for an election timeout at least.
func (s *sessions) reset(img *meta.Image, before int32, now time.Time) {
	clear(s.brokers)
	clear(s.awaited)
	s.update(img, time.Time{}, now)
	if b := s.brokers[before]; b != nil {
		b.deadline = now.Add(s.timeout / 2)
	}
}

// update removes the sessions of brokers that are fenced or unregistered, and starts
// those of brokers that were unfenced, with last as the time of their last heartbeat.
func (s *sessions) update(img *meta.Image, last, now time.Time) {
	for id, x := range s.brokers {
		if b := img.Broker(id); b == nil || b.Fenced || b.Epoch != x.epoch {
			delete(s.brokers, id)
			delete(s.awaited, id)
		}
	}
	for b := range img.Brokers() {
		switch x := s.brokers[b.ID]; {
		case b.Fenced:
		case x == nil:
			s.brokers[b.ID] = &session{epoch: b.Epoch, lastHeartbeat: last, deadline: now.Add(s.timeout)}
		case b.Stopping && x.shutdownVersion == 0:
			x.shutdownVersion = img.Version()
		}
	}
}

// heartbeat records a heartbeat of a broker in service. back tells whether the previous
// one was not recent, or this one was awaited.
func (s *sessions) heartbeat(id int32, epoch, applied int64, now time.Time) (back bool) {
	x := s.brokers[id]
	if x == nil || x.epoch != epoch {
		return false
	}
	back = !s.recentlyHeard(id, now) || s.awaited[id]
	delete(s.awaited, id)
	x.lastHeartbeat = now
	x.disconnected = false
	// The grace period stays, because the broker may not get this answer, and may still renew its lease with the last controller.
	if deadline := now.Add(s.timeout); deadline.After(x.deadline) {
		x.deadline = deadline
	}
	x.appliedVersion = max(x.appliedVersion, applied)
	return back
}

// disconnected records that the connection of a broker's last heartbeat has closed.
func (s *sessions) disconnected(id int32, epoch int64) {
	if x := s.brokers[id]; x != nil && x.epoch == epoch {
		x.disconnected = true
	}
}

// recentlyHeard tells whether a broker's last heartbeat is recent.
func (s *sessions) recentlyHeard(id int32, now time.Time) bool {
	x := s.brokers[id]
	return x != nil && !x.disconnected && !x.lastHeartbeat.IsZero() && now.Sub(x.lastHeartbeat) < s.timeout/2
}

// extend prolongs every session.
func (s *sessions) extend(by time.Duration) {
	for _, x := range s.brokers {
		x.deadline = x.deadline.Add(by)
	}
}

// expired returns the brokers whose sessions have expired, in order.
func (s *sessions) expired(now time.Time) []int32 {
	var ids []int32
	for id, x := range s.brokers {
		if !now.Before(x.deadline) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// appliedByOthers tells whether all other brokers in service, but those that are
// shutting down too, have applied the version at which id's shutdown began.
func (s *sessions) appliedByOthers(id int32) bool {
	x := s.brokers[id]
	if x == nil || x.shutdownVersion == 0 {
		return false
	}
	for other, o := range s.brokers {
		if other != id && o.shutdownVersion == 0 && o.appliedVersion < x.shutdownVersion {
			return false
		}
	}
	return true
}

// notHeardFrom returns the brokers that have sent this controller no heartbeat yet, in
// order.
func (s *sessions) notHeardFrom() []int32 {
	var ids []int32
	for id, x := range s.brokers {
		if x.lastHeartbeat.IsZero() {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}
