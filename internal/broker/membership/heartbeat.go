// SPDX-License-Identifier: Apache-2.0

package membership

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/config"
)

// retryPause is the pause after a failed heartbeat, and between the heartbeats of a
// broker that waits to be unfenced or to shut down.
const retryPause = 50 * time.Millisecond

// sendHeartbeats runs until ctx ends.
func (m *Membership) sendHeartbeats(ctx context.Context) {
	fenced := false
	var asked []plan.PartitionAtEpoch // by the last reply
	for {
		s := m.cfg.Settings()
		m.mu.Lock()
		request := m.wanted
		m.mu.Unlock()
		request.Applied = m.cfg.Image().Version()
		// These are read after the generation, which a directory that has failed does not have.
		request.Offline, request.Cordoned = m.cfg.Offline(), m.cfg.Cordoned()
		m.addVitals(&request)
		m.addLogReports(&request, asked)

		moved := m.controller.ControllerChanged()
		reply, err := m.send(ctx, request, cmp.Or(m.controller.Session(), s.Quorum.BrokerSession))

		wait := heartbeatInterval(s.Quorum, m.controller.Session())
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			wait = min(wait, retryPause)
			m.registerAgain(ctx, err)
		case request.ShutDown && reply.ShutDown:
			m.onceGranted.Do(func() { close(m.shutdownGranted) })
		case !reply.Fenced:
			m.onceServing.Do(func() { close(m.unfenced) })
			if fenced {
				m.cfg.Logger.Info("this broker is in service again")
			}
			fenced = false
		case !request.Fence && !fenced && m.servedBefore():
			fenced = true
			m.cfg.Logger.Warn("the controller has taken this broker out of service; it asks to be unfenced")
		}

		m.reportDirs(ctx, request.Offline, err == nil)
		if err == nil {
			m.updateRegistration(ctx)
		}

		if err == nil && ((reply.Fenced && !request.Fence) || request.ShutDown) {
			wait = min(wait, retryPause)
		}
		// An election waits for the answers. Questions that the broker could not answer cause no hurry.
		if len(reply.AskedLogEnds) > 0 && (len(asked) == 0 || len(request.LogEnds) > 0) {
			wait = min(wait, retryPause)
		}
		asked = reply.AskedLogEnds

		t := time.NewTimer(wait)
		select {
		case <-ctx.Done():
			t.Stop()
			return
		case <-moved:
		case <-m.wake:
		case <-t.C:
		}
		t.Stop()
	}
}

// heartbeatInterval returns the pause after a heartbeat, given the session of the controller or 0. Three heartbeats fit into that
// session, and into this broker's own, by which it judges its contact with the controller.
//
// Differs from Kafka, which keeps an interval that is too long, so that the broker is fenced again and again.
func heartbeatInterval(q config.Quorum, controllerSession time.Duration) time.Duration {
	session := min(q.BrokerSession, cmp.Or(controllerSession, q.BrokerSession))
	return min(q.BrokerHeartbeat, max(session/3, retryPause))
}

func (m *Membership) send(ctx context.Context, b plan.HeartbeatRequest, session time.Duration) (plan.HeartbeatReply, error) {
	ctx, cancel := context.WithTimeout(ctx, max(session/2, time.Second))
	defer cancel()
	reply, err := m.controller.Heartbeat(ctx, b)
	if err == nil && m.cfg.Health != nil {
		m.cfg.Health.Replied(reply.Peers)
	}
	return reply, err
}

func (m *Membership) addVitals(request *plan.HeartbeatRequest) {
	if m.cfg.Health == nil {
		return
	}
	vitals, fence := m.cfg.Health.Vitals()
	request.Vitals = vitals
	request.Fence = request.Fence || fence
}

// dirReports is the state of reports on log directories to the controller: which have
// failed (in each heartbeat), and which replica is in which (AssignDirs). It belongs to
// the goroutine that sends heartbeats.
type dirReports struct {
	unreportedSince time.Time  // of a failed directory; zero: all are reported
	assigned        chan error // capacity 1: the outcome of the AssignDirs in progress; nil: there is none
}

// ReplicaMoved has the directories of replicas reported after the next heartbeat.
func (m *Membership) ReplicaMoved() { m.compared.Store(nil) }

// ComparedDirs is the metadata with which the directories of all replicas were last
// compared; nil: they are to be compared again.
func (m *Membership) ComparedDirs() *meta.Image { return m.compared.Load() }

// reportDirs reports replicas whose directory differs from the metadata, and stops the
// node if a directory has failed and no heartbeat could report it in time. delivered
// tells whether the controller received the last heartbeat.
func (m *Membership) reportDirs(ctx context.Context, offline []meta.UUID, delivered bool) {
	now := time.Now()
	switch limit := m.cfg.Settings().Log.DirFailureTimeout; {
	case delivered || len(offline) == 0:
		m.dirs.unreportedSince = time.Time{}
	case m.dirs.unreportedSince.IsZero():
		m.dirs.unreportedSince = now
	case now.Sub(m.dirs.unreportedSince) >= limit:
		m.cfg.Fail(fmt.Errorf("a log directory failed and no controller could be told for %v (log.dir.failure.timeout.ms)", limit))
	}
	select {
	case err := <-m.dirs.assigned:
		m.dirs.assigned = nil
		if err != nil {
			m.compared.Store(nil) // so that it is reported again
		}
	default:
	}
	img := m.cfg.Image()
	if !delivered || m.dirs.assigned != nil || img == m.compared.Load() {
		return
	}
	m.compared.Store(img) // before the comparison, because a move may end meanwhile
	misplaced := m.cfg.Misplaced(img)
	if len(misplaced) == 0 {
		return
	}
	outcome := make(chan error, 1)
	m.dirs.assigned = outcome
	m.wg.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, m.cfg.Settings().RequestTimeout)
		defer cancel()
		err := m.controller.AssignDirs(ctx, misplaced)
		if err != nil && ctx.Err() == nil {
			m.cfg.Logger.Warn("the controller was not told in which directories replicas lie", "replicas", len(misplaced), "error", err)
		}
		outcome <- err
	})
}
