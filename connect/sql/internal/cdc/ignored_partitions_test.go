// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"fmt"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// attachFilled attaches a table with rows to items, and returns the setting with which the cause says to end it.
func (c *tableCopy) attachFilled(txID uint32) (setting string) {
	c.t.Helper()
	before := c.task.Need()
	c.change(func() {
		c.links = []partitionLink{{OID: partitionOID, AttachedBy: txID}}
		c.pasts = []partitionPast{{OID: partitionOID, Lineage: []uint32{partitionOID, itemsOID}}}
	})
	c.runUntil("a stored cause", func() bool {
		need := c.task.Need()
		token := need[strings.LastIndex(need, "=")+1:]
		_, setting, _ = strings.Cut(need, "run: gregor connect set "+c.task.Name+" ")
		return need != before && strings.Contains(fmt.Sprint(assert.Must(c.task.Offsets(c.t.Context()))), token)
	})
	return setting
}

func TestTheCauseOfAnAttachedTableLastsUntilItIsConfirmed(t *testing.T) {
	t.Parallel()
	c := &tableCopy{running: newRunning(t)}
	c.mode.topic = &fakeTopic{}
	c.facts.Version = 140000
	c.publication = &publicationState{ViaRoot: true, C: true, U: true, D: true, T: true}
	c.tables[0].Streamed, c.tables[0].Listed = true, true

	needAfterRestart := func(settings ...string) string {
		c.stop()
		c.task.NeedsAdministrator("")
		c.start(append(settings, "publication.autocreate.mode=disabled")...)
		c.commitMessages(itemsOID, "items", insertOf(itemsOID, "7"))
		c.events = nil
		c.runUntil("the insert", func() bool { return len(c.events) > 0 })
		return c.task.Need()
	}
	assert.Equal(t, "the cause before an attachment", needAfterRestart(), "")

	first := c.attachFilled(700)
	assert.Equal(t, "the cause after a restart", strings.Contains(needAfterRestart(), "the topics of public.items may lack changes"), true)

	second := c.attachFilled(701)
	assert.Equal(t, "the cause after an outdated token", strings.Contains(needAfterRestart(first), second), true)
	assert.Equal(t, "the cause after its token", needAfterRestart(second), "")
	assert.Equal(t, "the cause once the token is removed", needAfterRestart(), "")
	assert.NoError(t, connector{}.ValidateOffsets(config(), []connect.Position{*optionsOf().ignoredPosition("public.items", "a").Position}))
}
