// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"fmt"
	"time"

	"gregor/internal/base/bytesize"
)

const (
	// The status names the size of a slot from one segment of the log on, and the log from a size that can fill a disk.
	noticeableSlot = 16 << 20
	alarmingSlot   = 1 << 30

	shutdownPoll = 2 * time.Second
)

// monitor does what is due at intervals, also while the task is paused. It has a session of its own, because its statements
// can wait for locks. Its errors are only logged, since the capture does not depend on it.
type monitor struct {
	*capture
	session *session // It is nil until it is needed, and after an error.
	alarm   int64
	// attached is nil unless the server may ignore attached tables, and no review looks for them.
	attached *attachments
}

func (c *capture) monitor(ctx context.Context, attached *attachments) error {
	m := &monitor{capture: c, alarm: alarmingSlot, attached: attached}
	defer m.disconnect()
	var heartbeats <-chan time.Time
	if c.heartbeatQuery != "" {
		heartbeats = time.Tick(c.heartbeat)
	}
	probes := time.Tick(min(shutdownPoll, c.statusInterval))

	for checks := time.Tick(c.statusInterval); ; {
		select {
		case <-checks:
			m.try(ctx, "checking the slot", m.reportSlot)
			m.try(ctx, "checking the publication", m.followTables)
			m.try(ctx, "checking attached partitions", m.judgeAttachments)
		case <-probes:
			m.probe(ctx)
		case <-heartbeats:
			m.try(ctx, "heartbeat.action.query", func(ctx context.Context) error { return m.session.exec(ctx, c.heartbeatQuery) })
		case <-ctx.Done():
			return nil
		}
	}
}

// probe finds out whether the server is shutting down, which the stream does not show. The server then refuses all clients
// and waits until its log is confirmed, and a task cannot do that while it is paused or Kafka is down.
func (m *monitor) probe(ctx context.Context) {
	if m.feedback.isBehind() {
		m.try(ctx, "checking the server", func(ctx context.Context) error { return m.session.Ping(ctx) })
	}
}

func (m *monitor) try(ctx context.Context, what string, action func(context.Context) error) {
	var err error
	if m.session == nil {
		m.session, err = m.connect(ctx, false)
	}
	if stateOf(err) == stateShuttingDown {
		m.feedback.release()
	}
	if err == nil {
		err = action(ctx)
	}
	if err != nil && ctx.Err() == nil {
		m.warn(what+" has failed: "+err.Error(), m.Database)
	}
	if m.session != nil && m.session.IsClosed() {
		m.disconnect()
	}
}

func (m *monitor) disconnect() {
	if m.session != nil {
		m.session.close()
		m.session = nil
	}
}

func (m *monitor) reportSlot(ctx context.Context) error {
	slot, err := m.slotState(ctx, m.session)
	if slot == nil {
		return err
	}
	reason := ""
	if slot.Retained >= noticeableSlot {
		reason = fmt.Sprintf("the slot %s to advance; it retains %s of the server's log", m.slot, bytesize.Text(slot.Retained))
	}
	m.status.set(statusSlot, reason)
	if slot.Retained >= m.alarm {
		m.task.Log().Warn("the slot retains much of the server's log", "slot", m.slot, "bytes", slot.Retained)
	}
	if slot.Retained >= m.alarm || slot.Retained < alarmingSlot {
		m.alarm = max(alarmingSlot, 2*slot.Retained)
	}
	return nil
}

func (m *monitor) followTables(ctx context.Context) error {
	tables, err := m.listTables(ctx, m.session)
	if err != nil {
		return err
	}
	return m.updatePublication(ctx, m.session, tables)
}
