//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"fmt"
	"strings"
	"testing"
)

// TestACopyIsCompleteOnlyIfAnAttachedTableIsSent attaches a table whose first rows the server has decoded as unpublished.
// Before version 15, the server sends no later change of that table either.
func TestACopyIsCompleteOnlyIfAnAttachedTableIsSent(t *testing.T) {
	t.Parallel()
	for version, programs := range cdcVersions(t) {
		server := cdcStartWithReader(t, programs)
		for table, viaRoot := range map[string]bool{"public.bad": true, "public.bad_high": false} {
			t.Run(version+"/"+table, func(t *testing.T) { cdcAttachFilled(server.emptied(t), table, viaRoot) })
		}
	}
}

func cdcAttachFilled(s cdcServer, table string, viaRoot bool) {
	c := s.newTables(fmt.Sprint("publish.via.partition.root=", viaRoot), "publication.autocreate.mode=disabled")
	c.run(cdcRoot + "; ALTER TABLE low RENAME TO bad_low" + cdcPublish + "good, bad")
	c.start(c.settings...)
	c.wantComplete("public.good")
	difference := func() string { return c.difference("shop."+table, c.rowsOf(table)) }

	c.run("CREATE TABLE bad_high #; " + cdcFilled("bad_high", 100))
	c.run("ALTER TABLE bad ATTACH PARTITION bad_high DEFAULT")
	c.runUntil("the attached rows", difference)
	c.run("DELETE FROM bad WHERE id = 101")
	c.run("ALTER TABLE good ALTER n TYPE int USING n + 1")
	c.wantComplete("public.good")

	if c.isVersion(15) {
		c.wantComplete(table)
	} else if c.isComplete("shop." + table) {
		s.Errorf("the copy is called complete, although %s", difference())
	}
}

// TestAnOrdinaryConnectorReportsAnAttachedTable attaches a table while the task runs, and while it is stopped.
func TestAnOrdinaryConnectorReportsAnAttachedTable(t *testing.T) {
	t.Parallel()
	for version, programs := range cdcVersions(t) {
		server := cdcStart(t, programs)
		for _, c := range []struct {
			table              string
			viaRoot, isStopped bool
		}{{"root", true, false}, {"late", false, false}, {"late", false, true}} {
			t.Run(fmt.Sprint(version, c), func(t *testing.T) { cdcAttachOrdinary(server.emptied(t), c.table, c.viaRoot, c.isStopped) })
		}
	}
}

func cdcAttachOrdinary(s cdcServer, table string, viaRoot, isStopped bool) {
	s.sql("CREATE TABLE root (id int PRIMARY KEY) PARTITION BY RANGE (id)", "CREATE TABLE marks (id int PRIMARY KEY)",
		"CREATE TABLE early (id int PRIMARY KEY); INSERT INTO early VALUES (-1)", "ALTER TABLE root ATTACH PARTITION early FOR VALUES FROM (-9) TO (0)",
		fmt.Sprintf("CREATE PUBLICATION dbz_publication FOR TABLE root, marks WITH (publish_via_partition_root = %t)", viaRoot))
	settings := []string{"publication.autocreate.mode=disabled", "snapshot.mode=no_data"}
	c := s.newTask().start(settings...).ready()
	if isStopped {
		c.stop()
	}

	s.sql("CREATE TABLE born PARTITION OF root FOR VALUES FROM (100) TO (200); INSERT INTO born VALUES (100)",
		"CREATE TABLE late (id int PRIMARY KEY); INSERT INTO late VALUES (1)", "ALTER TABLE root ATTACH PARTITION late FOR VALUES FROM (0) TO (9)",
		"INSERT INTO root VALUES (2)", "INSERT INTO marks VALUES (1)")
	if isStopped {
		c.start(settings...)
	}

	c.next(1)
	isSent := cdcLine(c.next(1)[0]) == table+" c null {id:2}"
	if isSent != s.isVersion(15) {
		s.Errorf("the change of the attached table is sent: %t, want that only from version 15 on", isSent)
	}
	if !isSent {
		c.wantNeed("the topics of public." + table + " may lack changes")
	}

	// The monitor has made a further round once it reports this table.
	s.sql("CREATE TABLE loose (id int); ALTER PUBLICATION dbz_publication ADD TABLE loose")
	c.wantNeed("loose")
	if strings.Contains(c.Need(), "may lack changes") == isSent {
		s.Errorf("the change is sent: %t, and the cause is %q", isSent, c.Need())
	}

	if !isSent {
		c.readUntil(func() bool {
			positions, _ := c.Offsets(c.Context())
			return strings.Contains(fmt.Sprint(positions), "gregor.ignored")
		})
		c.start(settings...).wantNeed("the topics of public." + table + " may lack changes")
	}
}

func TestATableThatCannotBePublishedNeedsAnAdministrator(t *testing.T) {
	t.Parallel()
	s := cdcStart(t, cdcDebian(t))
	s.sql("CREATE TABLE items (id int PRIMARY KEY)")
	c := s.newTask().start(cdcFiltered).ready()
	s.sql("CREATE TABLE loose (id int)")
	c.wantNeed("cannot publish public.loose")
	s.sql("ALTER TABLE loose ADD PRIMARY KEY (id)")
	c.wantNeed("")
}
