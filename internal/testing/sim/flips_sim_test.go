// SPDX-License-Identifier: Apache-2.0

//go:build synctests

package sim

import (
	"testing"
	"time"
)

// TestSimFlips: repeatedly some brokers, or all, are killed and restarted with damaged
// records, each with other ones, and sometimes lose power before these are repaired. No
// acknowledged record is lost, and the cluster repairs itself.
func TestSimFlips(t *testing.T) {
	t.Parallel()
	eachSeed(t, Config{Nodes: 3, Replicas: 3}, 3, cost, func(t *testing.T, c *Cluster) []string {
		w, err := c.load()
		if err != nil {
			return append(c.checks.violations(), err.Error())
		}
		endWatch := c.watch()
		for range 8 {
			time.Sleep(time.Duration(500+c.random.IntN(2000)) * time.Millisecond)
			what, undo := flippedBits(c)
			c.Note("%s", what)
			time.Sleep(time.Duration(c.random.IntN(2000)) * time.Millisecond)
			undo()
			if c.random.IntN(2) == 0 {
				time.Sleep(time.Duration(c.random.IntN(1000)) * time.Millisecond)
				what, undo := c.down("lost power", c.some(1+c.random.IntN(len(c.machines))), (*machine).crash)
				c.Note("%s", what)
				undo()
			}
			if err := c.AwaitUp(time.Minute); err != nil {
				w.Abandon()
				endWatch()
				return append(c.checks.violations(), err.Error())
			}
		}
		if !c.bitsFlipped {
			t.Error("no bit was flipped")
		}
		if err := c.AwaitWhole(2 * time.Minute); err != nil {
			c.checks.report("not whole two minutes after the last fault: " + err.Error())
		}
		if err := c.checks.repaired(c.machines, time.Minute); err != nil {
			c.checks.report(err.Error())
		}
		w.Finish()
		endWatch()
		t.Logf("%d records acknowledged", w.Acknowledged())
		return append(c.checks.violations(), w.Wrong()...)
	})
}
