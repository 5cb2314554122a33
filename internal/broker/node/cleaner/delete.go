// SPDX-License-Identifier: Apache-2.0

package cleaner

import "gregor/internal/broker/storage"

// Deleting pauses the cleaning of a log. The function that it returns is to be called once the log is deleted.
func (c *Cleaner) Deleting(log *storage.Log) (deleted func()) {
	dir, name := log.Dir().Path(), log.Name()
	c.cleaner.Pause(dir, name)
	return func() {
		c.forget(dir, name)
		c.cleaner.Resume(dir, name)
	}
}

// Creating removes the checkpoint that an earlier log of that name has left, also while no threads run. The new log would
// otherwise count as compacted below it, and would lose its tombstones there without the values that they delete.
func (c *Cleaner) Creating(dir *storage.Dir, name storage.Name) { c.forget(dir.Path(), name) }

func (c *Cleaner) forget(dir string, name storage.Name) {
	if err := c.cleaner.Deleted(dir, name); err != nil {
		c.cfg.Logger.Warn("the cleaner's checkpoint cannot be written", "log", name.String(), "error", err)
	}
}
