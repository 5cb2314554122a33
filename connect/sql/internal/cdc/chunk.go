// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"cmp"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/connect/sql/internal/cdc/event"
	"gregor/connect/sql/internal/cdc/offset"
)

// viewQuery gives transactions the 32 bits that they have in the log.
const viewQuery = `SELECT txid_snapshot_xmax(s) % 4294967296 AS next, ARRAY (SELECT txid_snapshot_xip(s) % 4294967296) AS open,
		pg_current_wal_flush_lsn() - '0/0'::pg_lsn AS logend, to_regclass(nullif($1, ''))::oid::int8 AS table
	FROM txid_current_snapshot() s`

// view is the row of viewQuery. It says which transactions a query sees.
type view struct {
	Next   uint32
	Open   []uint32
	LogEnd offset.LSN
	Table  uint32 // It is the OID of the table that has the name $1.
}

// sees takes a transaction that has committed. The ids wrap around.
func (v view) sees(txID uint32) bool {
	return int32(txID-v.Next) < 0 && !slices.Contains(v.Open, txID)
}

func (c *capture) readView(table string) (view, error) {
	rows, err := query[view](c.ctx, c.session, viewQuery, table)
	if stateOf(err) == stateWrongState && c.facts.Standby { // An incremental snapshot refuses a standby before it gets here.
		return view{}, connect.Permanent(fmt.Errorf("an exact copy cannot check a new partition, because the server is a standby; "+
			"connect to the primary: %w", err))
	}
	if err != nil {
		return view{}, err
	}
	if len(rows) != 1 {
		return view{}, errors.New("the server does not show its snapshot")
	}
	return rows[0], nil
}

// chunk is a run of a table's rows in the order of their keys.
type chunk struct {
	view
	records *event.Table
	rows    []event.Row
	size    int
	after   offset.Job // It is the job once the rows are sent.
	isLast  bool
	// positions note the new partitions that the chunk has read.
	positions []connect.Record
}

// reading is what the task remembers of a job between its chunks.
type reading struct {
	table   table
	catalog *catalog
	writers []string // These transactions wrote to the table when the reading began, and are still open.
	limit   int      // It is the number of rows to ask for.
	// hasChunk is set once a chunk has been read.
	hasChunk bool

	// end is the highest key when the reading began. Later rows come through the log, so inserts cannot prolong the job.
	end      []string
	endCheck string

	// withoutNull has the columns with a NOT VALID constraint in which a query has found no NULL.
	withoutNull []string
}

// unreadableError says why a job cannot succeed.
type unreadableError string

func (e unreadableError) Error() string { return string(e) }

// readChunk uses a transaction of its own, so that no lock and no old row is held between chunks.
// It ends with ROLLBACK, which also undoes any setting that a signal's filter has changed.
func (c *capture) readChunk(r *reading, job offset.Job) (*chunk, error) {
	if err := c.session.exec(c.ctx, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; "+shortLockWait); err != nil {
		return nil, err
	}
	found, err := c.queryChunk(r, job)
	return found, errors.Join(err, c.session.exec(c.ctx, "ROLLBACK"))
}

func (c *capture) queryChunk(r *reading, job offset.Job) (*chunk, error) {
	locker := snapshot{capture: c, session: c.session}
	err := locker.lock(&r.table)
	if err == nil {
		err = locker.checkRewritten([]table{r.table})
	}
	if stateOf(err) == stateNoTable {
		return nil, errRewritten
	}
	if err != nil {
		return nil, err
	}

	v, err := c.readView(r.table.quoted())
	if err != nil {
		return nil, err
	}
	if v.Table != r.table.OID {
		return nil, errRewritten
	}

	s, err := c.planChunk(r, job)
	if err != nil {
		return nil, err
	}
	if r.endCheck != s.start.Check || job.Key == nil { // A TRUNCATE may precede the first chunk, so an older end would lose rows.
		if r.end, err = c.highestKey(s); err != nil {
			return nil, err
		}
		r.endCheck = s.start.Check
	}
	s.end = r.end

	found := &chunk{view: v, records: s.records, after: job, isLast: true}
	found.after.Check = s.start.Check
	if err := c.fill(found, s, r); err != nil {
		return nil, err
	}
	found.positions, err = c.noteReadPartitions(c.session, r.table)
	return found, err
}

// fill asks for one row more than it keeps, which shows whether the table goes on, and whether the key tells the two apart.
func (c *capture) fill(found *chunk, s scan, r *reading) error {
	var next []string
	err := s.run(c.ctx, c.session, " LIMIT "+strconv.Itoa(r.limit+1), func(row event.Row, key []string) error {
		switch {
		case len(found.rows) < r.limit && found.size+len(found.rows)*recordOverhead <= c.task.Budget()/8:
			found.rows = append(found.rows, row)
			found.size += row.Size()
			found.after.Key = key
		case next == nil:
			next = key
		}
		return nil
	})
	if err != nil {
		return err
	}

	found.isLast = next == nil
	r.limit = min(c.chunkRows, len(found.rows)+len(found.rows)/4+1)
	if !found.isLast && slices.Equal(next, found.after.Key) {
		return unreadableError("its surrogate-key is not unique")
	}
	return nil
}

// planChunk reads the definition each time, since the table can be altered between chunks. With another key the job starts again.
func (c *capture) planChunk(r *reading, job offset.Job) (scan, error) {
	s := scan{table: r.table}
	attributes, k, err := r.catalog.define(s.OID)
	if err != nil {
		return s, err
	}
	if k.ColumnList {
		attributes = published(attributes, s.Columns)
	}
	relation, err := r.catalog.relation(s.Schema, s.Name, attributes, k)
	if err != nil {
		return s, err
	}
	c.noteSentColumns(relation)
	if s.records, err = c.NewTable(relation, c.warn); err != nil {
		return s, err
	}

	var types []uint32
	for _, names := range [][]string{k.Columns, {job.Surrogate}} {
		if s.order != nil {
			break
		}
		if hasNull, err := c.hasNull(r, attributes, names); err != nil {
			return s, err
		} else if !hasNull {
			s.order, types = usedColumns(s.records, attributes, names)
		}
	}
	if s.order == nil {
		return s, unreadableError("it needs a primary key, a unique index or a surrogate-key whose columns are NOT NULL and not hidden")
	}

	s.start = &offset.Progress{Check: digest(fmt.Sprint(s.OID, s.order, types))}
	if job.Check == s.start.Check && len(job.Key) == len(s.order) {
		s.start.Key = job.Key
	}

	if job.Filter != "" {
		s.filter = "(" + job.Filter + "\n) AND (" + cmp.Or(s.filter, "true") + ")" // The line break ends a comment.
	}
	return s, nil
}

// hasNull reports whether a row may have NULL in one of the named columns. A constraint that is NOT VALID holds
// for all newer rows, so one look at the table serves the whole reading.
func (c *capture) hasNull(r *reading, attributes []attribute, names []string) (bool, error) {
	if slices.ContainsFunc(attributes, func(a attribute) bool { return !a.NotNull && slices.Contains(names, a.Name) }) {
		return true, nil
	}
	doubtful := notValidatedOf(attributes, names)
	if doubtful == nil || slices.Equal(doubtful, r.withoutNull) {
		return false, nil
	}

	found, err := query[struct{}](c.ctx, c.session, nullQuery(r.table, doubtful))
	if err == nil && len(found) == 0 {
		r.withoutNull = doubtful
	}
	return len(found) > 0, err
}

// highestKey returns nil for an empty table.
func (c *capture) highestKey(s scan) (key []string, _ error) {
	var columns []string
	for _, name := range s.order {
		columns = append(columns, event.Quote(name))
	}
	sql := "SELECT " + strings.Join(columns, ", ") + " FROM " + s.only() + s.orderBy("DESC", "USING >") + " LIMIT 1"

	result := c.session.ExecParams(c.ctx, sql, nil, nil, nil, nil).Read()
	for _, value := range slices.Concat(result.Rows...) {
		key = append(key, string(value))
	}
	return key, result.Err
}

func digest(text string) string {
	h := fnv.New64a()
	h.Write([]byte(text))
	return strconv.FormatUint(h.Sum64(), 16)
}
