// SPDX-License-Identifier: Apache-2.0

package cleaner

import "gregor/internal/broker/storage"

// Deleting pauses the cleaning of a log. The function that it returns is to be called once the log is deleted.
func (c *Cleaner) Deleting(log *storage.Log) (deleted func()) {
	t := c.threads.Load()
	if t == nil {
		return func() {}
	}

	dir, name := log.Dir().Path(), log.Name()
	t.cleaner.Pause(dir, name)
	return func() {
		if err := t.cleaner.Deleted(dir, name); err != nil {
			c.cfg.Logger.Warn("the cleaner's checkpoint keeps a deleted log", "log", name.String(), "error", err)
		}
		t.cleaner.Resume(dir, name)
	}
}
