// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"time"

	"gregor/internal/testing/sim/load"
)

// runTxnsWithFaults is runWithFaults with clients that use transactions.
func (c *Cluster) runTxnsWithFaults(d time.Duration) (w *load.Txns, wrong []string) {
	w, err := c.txnLoad()
	if err != nil {
		return nil, append(c.checks.violations(), err.Error())
	}
	endWatch := c.watch()
	c.injectFaults(d)
	if err := c.AwaitUp(time.Minute); err != nil {
		w.Abandon()
		endWatch()
		return w, append(c.checks.violations(), err.Error())
	}
	continueUntil(func() bool { return w.Committed() >= 50 })
	w.Finish()
	endWatch()
	c.checks.checkCoordinators(c.machines)
	return w, append(c.checks.violations(), w.Wrong()...)
}

// txnLoad starts the clients.
func (c *Cluster) txnLoad() (*load.Txns, error) {
	return load.StartTxns(load.TxnConfig{
		Options: c.Options, Seed: c.cfg.Seed, Partitions: 3, Replicas: int16(c.cfg.Replicas), MinISR: max(1, c.cfg.Replicas-1),
		AllButOne: c.cfg.AllButOne, Transformers: 2, Pause: 20 * time.Millisecond, Timeout: 5 * time.Second,
	})
}
