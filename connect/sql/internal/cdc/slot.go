// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pglogrepl"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/offset"
	"gregor/internal/base/wait"
)

const (
	failoverVersion = 170000
	slotPoll        = 50 * time.Millisecond
)

// logEndExpression is the end of the log as a number.
const logEndExpression = `(CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END - '0/0'::pg_lsn)`

const slotQuery = `SELECT plugin, database = current_database() AS local, active_pid AS reader, wal_status AS status,
		confirmed_flush_lsn - '0/0'::pg_lsn AS confirmed, ` + logEndExpression + ` - (restart_lsn - '0/0'::pg_lsn) AS retained,
		to_jsonb(s) -> 'failover' AS failover, to_jsonb(s) ->> 'invalidation_reason' AS invalidation
	FROM pg_replication_slots s WHERE slot_name = $1`

// slotState is a row of slotQuery.
type slotState struct {
	Plugin, Status, Invalidation string
	Local, Failover              bool
	Reader                       int // It is the id of the server's process that holds the slot, or 0.
	Confirmed                    offset.LSN
	Retained                     int64
}

func (s *slotState) isLost() bool { return s.Status == "lost" || s.Invalidation != "" }

// slotState returns nil if there is no slot.
func (o *options) slotState(ctx context.Context, s *session) (*slotState, error) {
	return queryOne[slotState](ctx, s, slotQuery, o.slot)
}

// checkSlot refuses a slot that the connector cannot read.
func (o *options) checkSlot(slot *slotState) error {
	switch {
	case slot == nil:
		return nil
	case !slot.Local:
		return connect.InvalidSetting("slot.name", "the slot %s belongs to another database or to a standby; choose another name", o.slot)
	case slot.Plugin != "pgoutput":
		return connect.Permanent(fmt.Errorf("the slot %[1]s uses the plugin %[2]s, and this connector reads only pgoutput. To keep its position:\n"+
			"1. Run: CREATE PUBLICATION %[3]s FOR ALL TABLES;\n"+
			"2. Let Debezium run until it has confirmed a later change, and stop it.\n"+
			"3. Run: SELECT pg_copy_logical_replication_slot('%[1]s', '%[1]s_pgoutput', false, 'pgoutput');\n"+
			"4. Set slot.name=%[1]s_pgoutput, and run: SELECT pg_drop_replication_slot('%[1]s');", o.slot, slot.Plugin, o.publication))
	}
	return nil
}

var errSlotMoved = errors.New("another reader has advanced the slot meanwhile, so the task must read its offset again")

// awaitSlot returns the state of the slot once nobody reads it.
func (c *capture) awaitSlot() (*slotState, error) {
	defer c.status.set(statusStart, "")
	for deadline := time.Now().Add(c.slotWait); ; {
		slot, err := c.slotState(c.ctx, c.session)
		if err != nil {
			return nil, err
		}
		if err := c.checkSlot(slot); err != nil || slot == nil || slot.Reader == 0 {
			return slot, err
		}
		c.waited = true
		if time.Now().After(deadline) {
			return nil, fmt.Errorf("process %d of the server reads the slot %s; stop the other connector, or give each its own slot.name",
				slot.Reader, c.slot)
		}
		c.status.set(statusStart, fmt.Sprintf("the slot %s, which process %d of the server reads", c.slot, slot.Reader))
		if err := wait.Sleep(c.ctx, slotPoll); err != nil {
			return nil, err
		}
	}
}

// export is a snapshot that can be imported while its session is open and idle. It shows the transactions that commit before lsn.
type export struct {
	session *session
	name    string
	lsn     offset.LSN
}

// createSlot creates the connector's slot, or a temporary one that ends with the export's session.
func (c *capture) createSlot(temporary bool) (export, error) {
	s, err := c.connect(c.ctx, true)
	if err != nil {
		return export{}, err
	}
	name, how := c.slot, pglogrepl.CreateReplicationSlotOptions{Temporary: temporary, SnapshotAction: "EXPORT_SNAPSHOT"}
	if temporary {
		name = "gregor_snapshot_" + strings.ToLower(rand.Text())
	} else if c.wantsFailover() {
		how.SnapshotAction = "(SNAPSHOT 'export', FAILOVER)"
	}
	c.status.await(statusStart, "the transactions that were open when the task began to create a slot")
	defer c.status.set(statusStart, "")
	created, err := pglogrepl.CreateReplicationSlot(c.ctx, s.PgConn, `"`+name+`"`, "pgoutput", how)
	if err != nil {
		s.close()
		if stateOf(err) == stateLimitExceeded {
			return export{}, unprepared([]string{fmt.Sprintf("ALTER SYSTEM SET max_replication_slots = %d;%s", c.facts.Slots+2, thenRestart)})
		}
		return export{}, fmt.Errorf("creating the slot %s: %w", name, err)
	}
	lsn, err := pglogrepl.ParseLSN(created.ConsistentPoint)
	if err != nil {
		s.close()
	}
	return export{s, created.SnapshotName, lsn}, err
}

func (c *capture) wantsFailover() bool {
	return c.failover && c.facts.Version >= failoverVersion && !c.facts.Standby
}
