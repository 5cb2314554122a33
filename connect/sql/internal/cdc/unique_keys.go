// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gregor/connect/sql/internal/cdc/offset"
)

// This file finds out whether two rows have had the same key in one destination. A copy keeps one row
// for each key, so it then lacks the other row.
//
// A unique index proves nothing about a key that contains NULL, or about the other tables in the
// destination. To refuse such tables would stop copies whose keys never meet, so the task looks:
//
//  1. One query searches the tables for equal keys. It is repeated when a table is read again.
//  2. The stream notes each such key that a change creates or removes. The offset has the noted keys.
//  3. A review counts the rows of each noted key. Two rows prove a loss.
//  4. One row with a removed key proves a loss too, unless the stream sends that key again before it
//     passes the end that the log had at the count.
//
// Step 4 finds duplicates that no query has seen. For example, a transaction inserts a second row with
// the key (7, NULL) and deletes the first. The copy deletes the key, but the table still has one row.
//
// The task goes on sending, because a reader that keeps all records loses nothing.

// keyFindings is the part of a definition that this file maintains. A TRUNCATE event clears it.
type keyFindings struct {
	// KeyRevision counts the events that may have given the table keys which the log does not have.
	KeyRevision int `json:"key_revision,omitempty"`
	// SearchedKeys is the digest of the last search of step 1.
	SearchedKeys string `json:"searched_keys,omitempty"`
	// KeyDoubt is the token for a refill, if rows have or may have had the same key.
	// SharedKey names the key's columns if the loss is proved. It has no values, because a user who may
	// see the status need not be allowed to read the topic.
	KeyDoubt  string `json:"key_doubt,omitempty"`
	SharedKey string `json:"shared_key,omitempty"`
}

const (
	// searchLimit is how long step 1 may hold up the stream.
	searchLimit = "SET LOCAL statement_timeout = '60s'"
	// keysPerCount keeps a key of 32 columns within the 65,535 parameters of a statement.
	keysPerCount = 1000
)

// isMerged reports whether the keys of a group's tables can meet.
func (x *tableStates) isMerged(g *tableGroup) bool {
	return len(g.byTag) < len(g.tables) && !g.isOneIndex && !x.routes.replacesKeys
}

// tablesWithKey returns those of some tables that are being copied with some key columns, as the last review has listed them.
func (x *tableStates) tablesWithKey(ids, columns []string) (tables []table) {
	for _, id := range ids {
		d := x.definition(id)
		isComparable := slices.Equal(d.recordKey(), columns) && d.KeyProof != unproved
		if t := x.of(id).listed; t != nil && isComparable && !x.of(id).isGivenUp() {
			tables = append(tables, *t)
		}
	}
	return tables
}

// rivalsOf returns the tables whose rows can have the same key as a row of the named table, including that table.
func (x *tableStates) rivalsOf(id string, columns []string) []table {
	g := x.groupOf(x.topicOf(id, x.definition(id)))
	if !x.isMerged(g) {
		return x.tablesWithKey([]string{id}, columns)
	}
	return x.tablesWithKey(g.byTag[g.tags[id]], columns)
}

// searchDigest identifies the search of step 1 that a table needs, or is empty if it needs none.
func (x *tableStates) searchDigest(id string) string {
	d := x.definition(id)
	g := x.groupOf(x.topicOf(id, d))
	if d.Columns == nil || d.KeyProof == unproved || (d.KeyProof != provedUnlessNull && !x.isMerged(g)) {
		return ""
	}
	if !x.isMerged(g) {
		return digest(fmt.Sprint(d.recordKey(), d.OID, d.KeyRevision))
	}
	if g.keysDigest == "" {
		var parts []string
		for _, member := range g.tables {
			other := x.definition(member)
			parts = append(parts, fmt.Sprint(other.recordKey(), other.OID, other.KeyRevision))
		}
		g.keysDigest = digest(strings.Join(parts, " "))
	}
	return g.keysDigest
}

// checkKeys is the part of a review that has steps 1, 3 and 4.
func (i *incremental) checkKeys() error {
	for id, d := range i.states.definitions() {
		wanted := i.states.searchDigest(id)
		if wanted == "" {
			i.change(id, i.states.of(id).withKeyFailure(""))
		}
		if wanted == "" || wanted == d.SearchedKeys || i.HasGivenUp(id) || i.keys.failedSearches[wanted] {
			continue
		}
		if err := i.searchKeys(id, wanted); err != nil {
			return err
		}
	}

	hadNoted := len(i.keys.noted) > 0
	if hadNoted {
		if err := i.countNotedKeys(); err != nil {
			return err
		}
	}
	if hadNoted || i.unstored != nil {
		return i.store(nil, 0)
	}
	return nil
}

// searchKeys is step 1. One search serves all tables that it covers.
func (i *incremental) searchKeys(id, digest string) error {
	columns := i.states.definition(id).recordKey()
	tables := i.states.rivalsOf(id, columns)
	if len(tables) == 0 {
		return nil
	}
	isFound, err := i.search(tables, func(tables []table) string { return equalKeysQuery(tables, columns) })
	state := stateOf(err)
	if isSettled, err := i.settleKeyQuery(tables, err); !isSettled {
		// Any other failure, such as a full disk, may follow a long scan, which each review must not repeat.
		i.keys.failedSearches[digest] = state != "" && state != stateLocked && !strings.HasPrefix(state, classOfRefusals)
		return err
	}

	for _, t := range tables {
		i.change(t.id(), i.states.of(t.id()).afterKeySearch(digest))
	}
	if isFound {
		i.noteSharedKey(id, columns)
	}
	return nil
}

// search reports whether a query of some tables has a row. It fails with stateLocked instead of waiting.
func (c *capture) search(tables []table, queryOf func([]table) string) (isFound bool, _ error) {
	err := c.session.transaction(c.ctx, shortLockWait+"; "+searchLimit, func() (err error) {
		for n := range tables {
			if tables[n], err = tables[n].withFilter(c.ctx, c.session); err != nil {
				return err
			}
		}
		rows, err := query[struct{}](c.ctx, c.session, queryOf(tables))
		isFound = len(rows) > 0
		return err
	})
	return isFound, err
}

const searchTooSlow = "the query has taken more than a minute"

// These are classes of SQLSTATEs. The server refuses a statement before it reads any row.
const (
	classOfBadData  = "22"
	classOfRefusals = "42"
)

// settleKeyQuery reports whether a query has succeeded. An error of the server leaves the copy running, and unchecked.
func (c *capture) settleKeyQuery(tables []table, err error) (isSettled bool, _ error) {
	state := stateOf(err)
	if errors.Is(err, errRewritten) { // The next review lists the tables again, as after a lock.
		state = stateLocked
	}
	if err != nil && (state == "" || c.session.IsClosed()) {
		return false, err
	}

	for _, t := range tables {
		s := c.states.of(t.id())
		switch {
		case err == nil:
			if !c.keys.failedSearches[c.states.searchDigest(t.id())] {
				s = s.withKeyFailure("")
			}
		case state == stateCancelled:
			s = s.withKeyFailure(searchTooSlow)
		case strings.HasPrefix(state, classOfBadData): // The server's message quotes the value.
			s = s.withKeyFailure("a key does not fit the type of a column, SQLSTATE " + state)
		case state == stateLocked:
			s = s.withLock(c.Topic(t.Schema, t.Name))
		default:
			s = s.withKeyFailure(err.Error())
		}
		c.change(t.id(), s)
	}
	return err == nil, nil
}

// noteSharedKey stores the proof of a loss with the next offset.
func (c *capture) noteSharedKey(id string, columns []string) {
	c.change(id, c.states.of(id).withSharedKey(columns, newToken()))
}

// countNotedKeys has steps 3 and 4. It may run inside a transaction of the stream. A key stays noted
// while it cannot be counted.
func (i *incremental) countNotedKeys() error {
	at, isBetween := i.changes.Position()
	batches := map[countBatch][]keyID{}
	var txIDs []uint32
	for id, k := range i.keys.noted {
		switch d := i.states.definition(k.table); {
		case d.OID == 0 || d.SharedKey != "" || i.HasGivenUp(k.table):
			delete(i.keys.noted, id)
		case k.lostAt != 0 && isBetween && k.lostAt <= at.Commit:
			i.noteSharedKey(k.table, splitKey(id.columns))
			delete(i.keys.noted, id)
		case k.lostAt == 0:
			batch := countBatch{k.table, id.columns, nullsOf(id)}
			batches[batch] = append(batches[batch], id)
			if k.txID != 0 && !i.facts.Standby { // A standby sends only what it has replayed.
				txIDs = append(txIDs, k.txID)
			}
		}
	}

	slices.Sort(txIDs)
	unseen, err := i.awaitVisible(slices.Compact(txIDs))
	if err != nil {
		return err
	}
	if len(unseen) == 0 {
		if err := i.countBatches(batches); err != nil {
			return err
		}
	}

	i.storeNotedKeys()
	if i.keys.bytes > i.task.Budget()/16 { // The keys can double before the next count.
		i.unstored = append(i.unstored, i.states.doubtKeys(i.backlog.LostKeys)...)
		clear(i.keys.noted)
		i.storeNotedKeys()
	}
	return nil
}

// countBatch is what the keys of one query have in common. Its nulls has a letter n or v for each column.
type countBatch struct{ table, columns, nulls string }

func nullsOf(id keyID) (nulls string) {
	for _, value := range splitKey(id.values) {
		if value == nullText {
			nulls += "n"
		} else {
			nulls += "v"
		}
	}
	return nulls
}

func (i *incremental) countBatches(batches map[countBatch][]keyID) error {
	for batch, all := range batches {
		tables := i.states.rivalsOf(batch.table, splitKey(batch.columns))
		for ids := range slices.Chunk(all, keysPerCount) {
			if i.states.of(batch.table).listed == nil {
				break
			}
			if err := i.count(tables, batch, ids); err != nil {
				return err
			}
		}
	}
	return nil
}

// countedKey is a row of countsQuery.
type countedKey struct{ Place, Rows int }

func (i *incremental) count(tables []table, batch countBatch, ids []keyID) (err error) {
	var values []string
	for _, id := range ids {
		for _, value := range splitKey(id.values) {
			if value != nullText {
				values = append(values, value[1:])
			}
		}
	}

	// Each table has a query of its own, because the types of their columns may differ. A row that
	// moves between two queries must not count twice, so all queries use one snapshot.
	rows := make([]int, len(ids))
	err = i.session.transaction(i.ctx, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ READ ONLY; "+shortLockWait, func() error {
		for _, t := range tables {
			t, err := t.withFilter(i.ctx, i.session)
			if err != nil {
				return err
			}
			counted, err := query[countedKey](i.ctx, i.session, countsQuery(t, batch, len(ids)), values...)
			if err != nil {
				return err
			}
			for _, k := range counted {
				rows[k.Place] += k.Rows
			}
		}
		return nil
	})
	if isSettled, err := i.settleKeyQuery(tables, err); !isSettled {
		return err
	}

	var logEnd offset.LSN
	for n, id := range ids {
		k := i.keys.noted[id]
		delete(i.keys.noted, id)
		if rows[n] > 1 {
			i.noteSharedKey(k.table, splitKey(id.columns))
		}
		if rows[n] != 1 || !k.isRemoved {
			continue
		}

		if logEnd == 0 {
			if logEnd, err = i.readVisibleEnd(); err != nil {
				return err
			}
		}
		k.lostAt = logEnd
		i.keys.noted[id] = k
	}
	return nil
}

const replayEndQuery = `SELECT pg_last_wal_replay_lsn() - '0/0'::pg_lsn AS logend`

// readVisibleEnd returns a position that the stream passes only after all commits that queries have seen.
func (c *capture) readVisibleEnd() (offset.LSN, error) {
	sql := insertEndQuery
	if c.facts.Standby {
		sql = replayEndQuery
	}
	end, err := queryOne[struct{ LogEnd offset.LSN }](c.ctx, c.session, sql)
	if end == nil {
		return 0, cmp.Or(err, errors.New("the server does not show the end of its log"))
	}
	return max(end.LogEnd, 1), nil
}
