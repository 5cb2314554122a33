// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"context"
	"fmt"
)

// This file finds out what a publication sends of each table, without locking any table.
//
// The view pg_publication_tables has the same answer. But from version 16 on it locks each table to list
// its columns, and it locks a table with a row filter to print the filter. One long migration would then
// keep the task from looking at any table. So the task applies the server's rules to the catalog itself:
//
//   - A table is a member if the publication has all tables, names the table's schema, or names the table.
//   - With publish_via_partition_root, changes have the name of the highest member above them.
//   - Without it, they have the name of their partition, if that or a table above it is a member.
//   - A column list or a row filter applies only to the table that it names, unless the table's schema is a member.

// publishedTables is the WITH clause of tablesQuery. Its last part has a row for each table under whose name the publication
// $1 sends changes. Members of a row that only some versions have are read as JSON. Before version 15 there is no catalog of
// the published schemas, so they are read from their dependencies.
const publishedTables = `WITH publication AS (SELECT oid, puballtables, pubviaroot, to_jsonb(p) ->> 'pubgencols' = 's' AS stored
			FROM pg_publication p WHERE pubname = $1),
		entries AS (SELECT r.oid, prrelid, to_jsonb(r) ->> 'prqual' IS NOT NULL AS hasfilter,
				NULLIF(to_jsonb(r) -> 'prattrs', 'null') AS numbers, to_jsonb(r) @> '{"prexcept": true}' AS excepted
			FROM pg_publication_rel r WHERE prpubid = (SELECT oid FROM publication)),
		schemas AS (SELECT n.refobjid AS oid FROM pg_depend p JOIN pg_depend n USING (classid, objid)
			WHERE classid = to_regclass('pg_catalog.pg_publication_namespace') AND n.refclassid = 'pg_namespace'::regclass
				AND p.refclassid = 'pg_publication'::regclass AND p.refobjid = (SELECT oid FROM publication)),
		members AS (SELECT c.oid FROM pg_class c, publication WHERE relkind IN ('r', 'p') AND CASE
			WHEN puballtables THEN coalesce(pg_partition_root(c.oid), c.oid) NOT IN (SELECT prrelid FROM entries WHERE excepted)
			ELSE relnamespace IN (TABLE schemas) OR c.oid IN (SELECT prrelid FROM entries) END),
		published AS MATERIALIZED (SELECT c.oid, CASE WHEN hasfilter THEN e.oid::int8 END AS filterid,
				ARRAY (SELECT attname FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped
					AND coalesce(numbers @> to_jsonb(attnum), attgenerated = '' OR attgenerated = 's' AND stored) ORDER BY attnum) AS columns
			FROM publication, pg_class c LEFT JOIN entries e ON prrelid = c.oid AND relnamespace NOT IN (TABLE schemas),
				LATERAL (SELECT coalesce(bool_or(relid <> c.oid AND relid IN (TABLE members)), false) AS hasmemberabove
					FROM pg_partition_ancestors(c.oid)) ancestors
			WHERE relkind IN ('r', 'p') AND CASE WHEN pubviaroot THEN c.oid IN (TABLE members) AND NOT hasmemberabove
				ELSE relkind = 'r' AND (c.oid IN (TABLE members) OR hasmemberabove) END)`

const filterQuery = `SELECT pg_get_expr(prqual, prrelid) AS filter FROM pg_publication_rel WHERE oid = $1`

// withFilter returns the table with the text of its row filter. The server locks the table for that.
func (t table) withFilter(ctx context.Context, s *session) (table, error) {
	if t.FilterID == 0 || t.filter != "" {
		return t, nil
	}

	row, err := queryOne[struct{ Filter string }](ctx, s, filterQuery, oidText(t.FilterID))
	if err != nil {
		return t, err
	}
	if row == nil || row.Filter == "" { // The table has been dropped, or the publication has been altered.
		return t, fmt.Errorf("the row filter of %s %w", t.id(), errRewritten)
	}
	t.filter = row.Filter
	return t, nil
}
