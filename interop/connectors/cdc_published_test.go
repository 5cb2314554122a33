//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
	"gregor/interop/randomtable"
)

// TestASnapshotReadsWhatThePublicationSends draws publications. The task does not use pg_publication_tables, which takes
// locks, so its snapshot must have the tables, the rows and the columns of that view.
func TestASnapshotReadsWhatThePublicationSends(t *testing.T) {
	t.Parallel()
	for version, programs := range cdcVersions(t) {
		t.Run(version, func(t *testing.T) {
			server := cdcStart(t, programs)
			if !server.isVersion(15) {
				t.Skip("the server has no row filters")
			}
			for seed := range seeds.All(t, 40, 100) {
				t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
					cdcReadRandomPublication(server.emptied(t), rand.New(rand.NewPCG(seed, 1)))
				})
			}
		})
	}
}

func cdcReadRandomPublication(s cdcServer, random *rand.Rand) {
	s.sql("DROP SCHEMA IF EXISTS other CASCADE; CREATE SCHEMA other; SET search_path = public, other")
	var tables []string
	for _, definition := range []string{
		"plain (id int PRIMARY KEY, gone int, n int, m int)",
		"child (PRIMARY KEY (id)) INHERITS (plain)",
		"root (id int PRIMARY KEY, n int, m int) PARTITION BY RANGE (id)",
		"middle PARTITION OF root FOR VALUES FROM (0) TO (7) PARTITION BY RANGE (id)",
		"low PARTITION OF middle FOR VALUES FROM (0) TO (4)",
		"high PARTITION OF middle DEFAULT",
		"rest PARTITION OF root DEFAULT",
	} {
		s.sql("CREATE TABLE " + randomtable.Pick(random, []string{"public.", "other."}) + definition)
		tables = append(tables, strings.Fields(definition)[0])
	}
	s.sql("ALTER TABLE plain DROP gone")
	for _, table := range []string{"plain", "child", "root"} {
		s.sql("INSERT INTO " + table + " SELECT i, i, i FROM generate_series(1, 9) i")
	}

	statement := cdcRandomPublication(random, tables)
	s.sql(statement, "DROP PUBLICATION IF EXISTS foreign_one; CREATE PUBLICATION foreign_one FOR TABLE rest WHERE (id > 8), TABLES IN SCHEMA other")
	var want []string
	for _, query := range s.sql(`SELECT format('SELECT %L || id || %L FROM %s %I.%I WHERE %s', 'shop.' || schemaname || '.' || tablename || ' ',
			' ' || array_to_string(attnames, ' '), CASE WHEN tablename = 'plain' THEN 'ONLY' END, schemaname, tablename, coalesce(rowfilter, 'true'))
		FROM pg_publication_tables WHERE pubname = 'dbz_publication'`) {
		want = append(want, s.sql(query)...)
	}

	var got []string
	for _, r := range s.newTask().start("publication.autocreate.mode=disabled").ready().pending {
		got = append(got, cdcShape(r))
	}
	assert.Equal(s.T, statement, slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
}

// cdcShape returns the topic, the id and the names of the columns.
func cdcShape(r connect.Record) string {
	shape := fmt.Sprint(r.Topic, " ", cdcAfter(r).Get("id"))
	for _, field := range cdcAfter(r).Schema.Fields {
		shape += " " + field.Name
	}
	return shape
}

func cdcRandomPublication(random *rand.Rand, tables []string) string {
	viaRoot, hasSchema := random.IntN(2) == 0, random.IntN(2) == 0
	var members []string
	if hasSchema {
		members = append(members, "TABLES IN SCHEMA other")
	}
	for _, table := range tables {
		if random.IntN(3) > 0 {
			continue
		}
		member := "TABLE ONLY " + table
		mayRestrict := viaRoot || (table != "root" && table != "middle")
		if mayRestrict && !hasSchema && random.IntN(2) == 0 {
			member += " (id, m)"
		}
		if mayRestrict && random.IntN(2) == 0 {
			member += " WHERE (id % 2 = 0)"
		}
		members = append(members, member)
	}

	target := "FOR " + strings.Join(members, ", ")
	if members == nil || random.IntN(8) == 0 {
		target = "FOR ALL TABLES"
	}
	return fmt.Sprintf("CREATE PUBLICATION dbz_publication %s WITH (publish_via_partition_root = %t)", target, viaRoot)
}
