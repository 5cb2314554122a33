//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"fmt"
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
