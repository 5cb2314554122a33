// SPDX-License-Identifier: Apache-2.0

package database

// COPY stores rows at a fraction of the cost of INSERT, but it is not always the same: it ignores rules, refuses views
// and row security, and holds rows back where a function may look for them. So one COPY takes the place of one large
// INSERT only if the catalog shows, in the same transaction, that the table has none of these. COPY also never
// decides about a record: when it fails, the caller halves its batch until the statements are small enough for INSERT.

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"

	"gregor/connect"
	"gregor/connect/internal/remote"
)

// minCopiedValues is the size from which COPY saves more than postgresCopyQuery costs. It is more than the 1,600
// columns that a table can have, so a single row is never copied.
const minCopiedValues = 2000

// postgresCopyQuery tells whether COPY stores in a table exactly what INSERT does. It takes the table in place of %s
// and as its argument. Its conditions are these:
//
//   - The unused query "locked" keeps rules and columns as they are until the transaction ends. It admits a new trigger,
//     which COPY fires too. Only at the level read committed does the catalog show what was altered just before.
//     The recursive query stands apart, because its names would hide a table of the same name.
//   - The table and all its partitions are ordinary tables without rules, row security or triggers of their own.
//   - No constraint calls a user's function, which may read the rows before its own.
//   - No column has a domain, whose constraints COPY does not check if the column is left out.
//   - COPY passes a column's modifier to the parser of the type, whereas INSERT applies it afterwards. The listed
//     types and their arrays give the same value both ways. INTERVAL DAY does not, and reads 5 as days only in COPY.
const postgresCopyQuery = `WITH locked AS (SELECT FROM %s)
	SELECT current_setting('transaction_isolation') = 'read committed'
		AND NOT EXISTS (
			WITH RECURSIVE tree (id) AS (SELECT $1::regclass::oid UNION ALL SELECT inhrelid FROM pg_inherits, tree WHERE inhparent = id)
			SELECT FROM tree WHERE
			(SELECT relkind NOT IN ('r', 'p') OR relhasrules OR relrowsecurity FROM pg_class WHERE oid = id)
			OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = id AND NOT tgisinternal)
			OR EXISTS (SELECT FROM pg_constraint c WHERE conrelid = id AND contype = 'c' AND EXISTS (
				SELECT FROM pg_depend WHERE classid = 'pg_constraint'::regclass AND objid = c.oid AND refclassid = 'pg_proc'::regclass OFFSET 0)))
		AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = $1::regclass AND attnum > 0 AND NOT attisdropped AND (
			(SELECT typtype FROM pg_type WHERE oid = atttypid) = 'd'
			OR atttypmod <> -1 AND rtrim(atttypid::regtype::text, '[]') NOT IN ('character varying', 'character', 'numeric', 'bit', 'bit varying',
				'timestamp without time zone', 'timestamp with time zone', 'time without time zone', 'time with time zone')))`

func isLargeInsert(s Statement) bool { return s.Inserts != nil && len(s.Args) >= minCopiedValues }

// copyableTables asks about the tables of the large inserts. The answers hold until the transaction ends.
func (p postgres) copyableTables(ctx context.Context, statements []Statement) (map[Table]bool, error) {
	copyable := map[Table]bool{}
	for _, s := range statements {
		if !isLargeInsert(s) || copyable[s.Inserts.Table] || p.insertOnly[s.Inserts.Table] {
			continue
		}

		name := Postgres.Table(s.Inserts.Table)
		answer, err := Value(ctx, p, fmt.Sprintf(postgresCopyQuery, name), name)
		if err != nil {
			return nil, p.leaveToInsert(s.Inserts.Table, err)
		}
		if answer == "t" {
			copyable[s.Inserts.Table] = true
		} else {
			p.insertOnly[s.Inserts.Table] = true
		}
	}
	return copyable, nil
}

func (p postgres) copyRows(ctx context.Context, s Statement) error {
	columns := s.Inserts.inserted()
	data := &copyData{args: s.Args, columns: len(columns)}
	command := "COPY " + Postgres.Table(s.Inserts.Table) + " (" + Postgres.list("%s", columns) + ") FROM STDIN"
	if _, err := p.conn.CopyFrom(ctx, data, command); err != nil {
		return p.leaveToInsert(s.Inserts.Table, postgresError(err))
	}
	return nil
}

// leaveToInsert has the batch halved, unless the server is unavailable. The errors of COPY cannot be classified like
// those of INSERT, because their context quotes the row. That includes a limit, which may be the server's or the row's.
// An error that no row has caused, such as a closed catalog, would return with each batch, so it ends the use of COPY.
func (p postgres) leaveToInsert(table Table, err error) error {
	e, ok := errors.AsType[*pgconn.PgError](err)
	isLimit := ok && e.Code == "54000"
	if !isLimit && errors.As(err, new(*connect.RetriableError)) {
		return err
	}

	if !remote.IsBadData(err) {
		p.insertOnly[table] = true
	}
	return remote.BadData(err)
}

// copyData encodes rows while they are read, so that a batch is not in memory twice.
type copyData struct {
	args    []any // These are the rows that are not yet encoded.
	columns int
	texts   argumentTexts
	encoded bytes.Buffer
}

func (d *copyData) Read(to []byte) (int, error) {
	for len(d.args) > 0 && d.encoded.Len() < len(to) {
		d.encoded.Write(appendCopyRow(d.encoded.AvailableBuffer(), d.texts.of(d.args[:d.columns])))
		d.args = d.args[d.columns:]
	}
	return d.encoded.Read(to)
}

// copyEscapes has the letter that follows a backslash for each byte with a meaning in the text format of COPY.
var copyEscapes = [256]byte{'\\': '\\', '\t': 't', '\n': 'n', '\r': 'r'}

func appendCopyRow(data []byte, texts [][]byte) []byte {
	for _, text := range texts {
		if text == nil {
			data = append(data, `\N`...)
		}
		for _, b := range text {
			if letter := copyEscapes[b]; letter != 0 {
				data = append(data, '\\', letter)
			} else {
				data = append(data, b)
			}
		}
		data = append(data, '\t')
	}
	data[len(data)-1] = '\n'
	return data
}
