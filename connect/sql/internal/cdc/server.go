// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"errors"
	"fmt"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
)

const (
	oldestVersion   = 130000
	messagesVersion = 140000
	thenRestart     = " -- and restart the server"
)

// On Amazon RDS a role takes the place of the attribute REPLICATION.
const factsQuery = `SELECT current_setting('server_version_num')::int AS version, current_setting('wal_level') AS level,
		current_setting('max_replication_slots')::int AS slots, current_setting('max_wal_senders')::int AS senders,
		(SELECT setting::int FROM pg_settings WHERE name = 'wal_sender_timeout') AS sendertimeout,
		rolsuper OR rolreplication OR EXISTS (SELECT FROM pg_roles r WHERE r.rolname = 'rds_replication' AND pg_has_role(r.oid, 'MEMBER')) AS replicates,
		rolsuper AS superuser, rolname AS user, pg_is_in_recovery() AS standby, scale(0::money::numeric) AS currencyscale,
		` + logEndExpression + ` AS logend, txid_snapshot_xmax(txid_current_snapshot()) % 4294967296 AS nexttransaction
	FROM pg_roles WHERE rolname = current_user`

// facts is the row of factsQuery.
type facts struct {
	Version, Slots, Senders        int
	Level, User                    string
	SenderTimeout                  int64 // It is in milliseconds, and 0 for none.
	Replicates, Superuser, Standby bool
	CurrencyScale                  int32
	LogEnd                         offset.LSN
	NextTransaction                int64
}

func (c *capture) readFacts() error {
	found, err := queryOne[facts](c.ctx, c.session, factsQuery)
	switch {
	case err != nil:
		return err
	case found == nil:
		return errors.New("the server does not list the user")
	case found.Version < oldestVersion:
		return connect.Permanent(fmt.Errorf("the server is PostgreSQL %d, and this connector needs 13 or later; upgrade it, or %s",
			found.Version/10000, javaWorker))
	}
	c.facts = *found
	c.Values.CurrencyScale = found.CurrencyScale
	return nil
}

// missingForStreaming returns the statements that allow the user to read the log.
func (f facts) missingForStreaming() (statements []string) {
	if f.Level != "logical" {
		statements = append(statements, "ALTER SYSTEM SET wal_level = logical;"+thenRestart)
	}
	if f.Slots == 0 {
		statements = append(statements, "ALTER SYSTEM SET max_replication_slots = 10;"+thenRestart)
	}
	if f.Senders == 0 {
		statements = append(statements, "ALTER SYSTEM SET max_wal_senders = 10;"+thenRestart)
	}
	if !f.Replicates {
		statements = append(statements, "ALTER ROLE "+event.Quote(f.User)+" REPLICATION;")
	}
	return statements
}

// missingForReading returns the statements that allow the user to read tables.
func (f facts) missingForReading(tables []table) (statements []string) {
	schemas := map[string]bool{}
	for _, t := range tables {
		if !t.Reachable && !schemas[t.Schema] {
			schemas[t.Schema] = true
			statements = append(statements, "GRANT USAGE ON SCHEMA "+event.Quote(t.Schema)+" TO "+event.Quote(f.User)+";")
		}
		if !t.Readable {
			statements = append(statements, "GRANT SELECT ON "+t.quoted()+" TO "+event.Quote(f.User)+";")
		}
	}
	return statements
}

// missingAfterRefusal returns the statements that allow the user to read a table whose query has lacked a privilege.
func (f facts) missingAfterRefusal(t table) []string {
	t.Readable = t.Lockable // A privilege for only some columns may be the cause.
	statements := f.missingForReading([]table{t})
	if t.RowSecurity || statements == nil {
		statements = append(statements, "ALTER ROLE "+event.Quote(f.User)+" BYPASSRLS;")
	}
	return statements
}

// unprepared returns nil if there are no statements.
func unprepared(statements []string) error {
	if len(statements) == 0 {
		return nil
	}
	return connect.Permanent(errors.New("the server is not prepared for change capture. Run this as a superuser in the database, " +
		"and then restart the task:\n" + strings.Join(statements, "\n")))
}
