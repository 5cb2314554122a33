//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import "testing"

// TestACopyIsCompleteOnlyIfAnAttachedTableIsSent attaches a table whose first rows the server has decoded as unpublished.
// Before version 15, the server sends no later change of that table either.
func TestACopyIsCompleteOnlyIfAnAttachedTableIsSent(t *testing.T) {
	t.Parallel()
	for version, programs := range cdcVersions(t) {
		t.Run(version, func(t *testing.T) {
			c := cdcStartWithReader(t, programs).newTables("publish.via.partition.root=true")
			c.run(cdcRoot)
			c.start(c.settings...)
			c.wantComplete("public.bad")

			c.run("CREATE TABLE high #; " + cdcFilled("high", 100))
			c.run("ALTER TABLE bad ATTACH PARTITION high DEFAULT")
			c.runUntil("the attached rows", func() string { return c.difference("shop.public.bad", c.rowsOf("bad")) })
			c.run("DELETE FROM bad WHERE id = 101")
			c.run("ALTER TABLE good ALTER n TYPE int USING n + 1")
			c.wantComplete("public.good")

			if c.isVersion(15) {
				c.wantComplete("public.bad")
			} else if c.isComplete("shop.public.bad") {
				t.Errorf("the copy is called complete, although %s", c.difference("shop.public.bad", c.rowsOf("bad")))
			}
		})
	}
}
