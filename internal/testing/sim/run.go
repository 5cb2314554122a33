// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"time"

	"gregor/internal/testing/sim/load"
)

const (
	sampleEvery  = 20 * time.Millisecond
	compareEvery = 50 // samples
)

// runWithFaults runs the cluster under load with faults for the duration d, waits until it is
// whole again, and returns all violations.
func (c *Cluster) runWithFaults(d time.Duration) (acknowledged int64, wrong []string) {
	w, err := c.load()
	if err != nil {
		return 0, append(c.checks.violations(), err.Error())
	}
	endWatch := c.watch()
	c.injectFaults(d)
	if err := c.AwaitUp(time.Minute); err != nil {
		w.Abandon()
		endWatch()
		return w.Acknowledged(), append(c.checks.violations(), err.Error())
	}
	if err := c.AwaitWhole(2 * time.Minute); err != nil {
		c.checks.report("not whole two minutes after the last fault: " + err.Error())
	}
	if err := c.checks.repaired(c.machines); err != nil {
		c.checks.report(err.Error())
	}
	continueUntil(func() bool { return w.Acknowledged() >= 600 })
	w.Finish()
	endWatch()
	return w.Acknowledged(), append(c.checks.violations(), w.Wrong()...)
}

// continueUntil lets the clients go on for up to 20 seconds. The faults of some seeds leave the cluster hardly any time
// to work, so that it would have too few records to fill a segment, for example.
func continueUntil(isEnough func() bool) {
	for limit := time.Now().Add(20 * time.Second); !isEnough() && time.Now().Before(limit); {
		time.Sleep(100 * time.Millisecond)
	}
}

// load starts the clients.
func (c *Cluster) load() (*load.Load, error) {
	return load.Start(load.Config{
		Client: c.Client, Seed: c.cfg.Seed, Topic: "t", Partitions: 4, Replicas: int16(c.cfg.Replicas), MinISR: max(1, c.cfg.Replicas-1),
		AllButOne: c.cfg.AllButOne, Producers: 3, Members: 2, Pause: 20 * time.Millisecond,
	})
}

// watch runs the checkers until the returned function is called.
func (c *Cluster) watch() (end func()) {
	stop, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-time.After(sampleEvery):
			}
			c.checks.sample(c.machines)
			if i%compareEvery == 0 {
				c.checks.compare(c.machines)
			}
		}
	}()
	return func() {
		close(stop)
		<-done
		c.checks.compare(c.machines)
	}
}
