// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/sim/flips"
	"gregor/internal/testing/sim/vnet"
)

// fault is a fault that the nemesis injects and ends again.
type fault struct {
	name string
	// needs is the smallest number of nodes for which it makes sense.
	needs int
	// do injects the fault. It returns a description, "" if it did nothing, and a
	// function that ends the fault.
	do func(c *Cluster) (what string, undo func())
}

// faults has all faults, from which the seed chooses.
var faults = []fault{
	{"kill", 1, func(c *Cluster) (string, func()) { return c.down("killed", c.some(c.minority()), (*machine).kill) }},
	{"crash", 1, func(c *Cluster) (string, func()) { return c.down("lost power", c.some(c.minority()), (*machine).crash) }},
	{"stop", 1, func(c *Cluster) (string, func()) { return c.down("stopped", c.some(1), (*machine).stop) }},
	{"crash most", 3, func(c *Cluster) (string, func()) {
		return c.down("lost power", c.some(len(c.machines)-c.minority()), (*machine).crash)
	}},
	{"crash all", 1, func(c *Cluster) (string, func()) { return c.down("lost power", c.machines, (*machine).crash) }},
	{"kill all", 1, func(c *Cluster) (string, func()) { return c.down("killed", c.machines, (*machine).kill) }},
	{"lossy network", 1, lossyNetwork},
	{"resets", 1, resets},
	{"duplicates", 1, func(c *Cluster) (string, func()) {
		c.duplicates.set(2 + c.random.Int64N(20))
		return "requests are served twice", func() { c.duplicates.set(0) }
	}},
	{"clock", 1, steppedClock},
	{"slow disk", 1, slowDisk},
	{"full disk", 1, fullDisk},
	{"lost disk", 3, lostDisk},
	{"flipped bits", 3, flippedBits},
	{"isolate", 3, func(c *Cluster) (string, func()) {
		some := c.some(c.minority())
		return c.partition(some, c.others(some))
	}},
	{"one way out", 3, func(c *Cluster) (string, func()) { return c.oneWay(true) }},
	{"one way in", 3, func(c *Cluster) (string, func()) { return c.oneWay(false) }},
	{"one link", 3, func(c *Cluster) (string, func()) {
		some := c.some(2)
		return c.partition(some[:1], some[1:])
	}},
	{"ring", 5, ring},
	{"unseat", 3, removeVote},
	{"reassign", 3, reassign},
	{"leave", 4, leave},
}

// injectFaults injects random faults for the duration d, and then ends all of them.
func (c *Cluster) injectFaults(d time.Duration) {
	if c.cfg.DrawsSettings {
		defer c.checkDiskUse()
		defer c.keepChangingSettings()()
	}

	type active struct {
		until time.Time
		undo  func()
		what  string
	}
	var now []active
	lift := func(all bool) {
		now = slices.DeleteFunc(now, func(a active) bool {
			if !all && time.Now().Before(a.until) {
				return false
			}
			c.Note("over: %s", a.what)
			a.undo()
			return true
		})
	}
	for end := time.Now().Add(d); time.Now().Before(end) && len(c.checks.violations()) == 0; {
		time.Sleep(time.Duration(200+c.random.IntN(3000)) * time.Millisecond)
		lift(false)
		_ = c.finishPending() // after an error it is tried again
		if len(now) >= 2 {
			continue
		}
		f := faults[c.random.IntN(len(faults))]
		if f.needs > len(c.machines) {
			continue
		}
		what, undo := f.do(c)
		if what == "" {
			continue
		}
		lasts := time.Duration(100+c.random.IntN(8000)) * time.Millisecond
		c.Note("%s: %s, for %v", f.name, what, lasts)
		now = append(now, active{time.Now().Add(lasts), undo, f.name + ": " + what})
	}
	lift(true)
	c.net.HealAll()
	c.net.SetConditions(vnet.Normal())
	c.duplicates.set(0)
	c.Note("all faults have ended")
}

func (c *Cluster) minority() int { return max(1, (len(c.machines)-1)/2) }

// some returns n random machines.
func (c *Cluster) some(n int) []*machine {
	out := slices.Clone(c.machines)
	c.random.Shuffle(len(out), func(i, k int) { out[i], out[k] = out[k], out[i] })
	return out[:n]
}

func (c *Cluster) others(some []*machine) []*machine {
	return slices.DeleteFunc(slices.Clone(c.machines), func(m *machine) bool { return slices.Contains(some, m) })
}

func names(ms []*machine) string {
	s := "node"
	for _, m := range ms {
		s += fmt.Sprintf(" %d", m.id)
	}
	return s
}

func ips(ms []*machine) []string {
	var out []string
	for _, m := range ms {
		out = append(out, m.host.IP())
	}
	return out
}

// down takes the running ones of these machines down.
func (c *Cluster) down(what string, ms []*machine, way func(*machine)) (string, func()) {
	ms = slices.DeleteFunc(slices.Clone(ms), func(m *machine) bool { return m.process == nil })
	if len(ms) == 0 {
		return "", nil
	}
	for _, m := range ms {
		way(m)
	}
	return names(ms) + " " + what, func() {
		for _, m := range ms {
			m.restart()
		}
	}
}

func (c *Cluster) partition(some, others []*machine) (string, func()) {
	c.net.Part(ips(some), ips(others))
	return names(some) + " cut off from " + names(others), func() {
		for _, a := range ips(some) {
			for _, b := range ips(others) {
				c.net.Heal(a, b)
				c.net.Heal(b, a)
			}
		}
	}
}

// oneWay cuts the links from one node to the others, or from the others to it.
func (c *Cluster) oneWay(out bool) (string, func()) {
	one := c.some(1)
	from, to := ips(one), ips(c.others(one))
	what := names(one) + " cannot send"
	if !out {
		from, to = to, from
		what = names(one) + " cannot receive"
	}
	for _, a := range from {
		for _, b := range to {
			c.net.Cut(a, b)
		}
	}
	return what, func() {
		for _, a := range from {
			for _, b := range to {
				c.net.Heal(a, b)
			}
		}
	}
}

// ring leaves each node the links to two neighbours: every node reaches a majority, and
// each another one.
func ring(c *Cluster) (string, func()) {
	ms := c.some(len(c.machines))
	each := func(f func(a, b string)) {
		n := len(ms)
		for i := range ms {
			for k := range ms {
				if d := (i - k + n) % n; d > 1 && d < n-1 {
					f(ms[i].host.IP(), ms[k].host.IP())
				}
			}
		}
	}
	each(c.net.Cut)
	return "of " + names(ms), func() { each(c.net.Heal) }
}

func lossyNetwork(c *Cluster) (string, func()) {
	w := vnet.Conditions{
		MinDelay: time.Duration(c.random.IntN(20)) * time.Millisecond, MaxDelay: time.Duration(20+c.random.IntN(300)) * time.Millisecond,
		StallOneIn: 10 + c.random.Int64N(100), Stall: 200 * time.Millisecond, ResetOneIn: c.random.Int64N(2) * (50 + c.random.Int64N(2000)),
	}
	c.net.SetConditions(w)
	return fmt.Sprintf("%+v", w), func() { c.net.SetConditions(vnet.Normal()) }
}

// resets ends all connections between two nodes.
func resets(c *Cluster) (string, func()) {
	some := c.some(min(2, len(c.machines)))
	if len(some) < 2 {
		return "", nil
	}
	c.net.ResetBetween(some[0].host.IP(), some[1].host.IP())
	c.net.ResetBetween(some[1].host.IP(), some[0].host.IP())
	return names(some), func() {}
}

// The limits of a clock's difference from the others. Further ahead, retention would delete
// the records of the run, or their producers would expire; further behind, brokers would
// reject the records as too new.
const (
	farthestAhead  = 20 * time.Hour
	farthestBehind = 50 * time.Minute
)

// steppedClock sets the wall clock of a node forwards or back, and half the
// time sets it right again.
func steppedClock(c *Cluster) (string, func()) {
	m := c.some(1)[0]
	to := time.Duration(c.random.Int64N(int64(farthestAhead+farthestBehind))) - farthestBehind
	if c.random.IntN(2) == 0 { // what ntpd does to a machine that was asleep
		to = time.Duration(c.random.Int64N(int64(time.Minute))) - 30*time.Second
	}
	by, right := to-m.clock.offset(), c.random.IntN(2) == 0
	m.clock.step(by)
	return fmt.Sprintf("node %d by %v", m.id, by), func() {
		if right {
			m.clock.step(-m.clock.offset())
		}
	}
}

// slowDisk delays every sync of a node.
func slowDisk(c *Cluster) (string, func()) {
	m := c.some(1)[0]
	if m.process == nil {
		return "", nil
	}
	d := time.Duration(10<<c.random.IntN(8)) * time.Millisecond
	lift := m.disk.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncFS, Before: func(vfs.Call) { time.Sleep(d) }})
	return fmt.Sprintf("node %d by %v", m.id, d), lift
}

// lostDisk restarts a node with an empty disk. This happens to one node of a run, and only
// while every replica is in sync, because acknowledged records are on two disks at least.
// A controller loses its vote with its disk. Another one must not lose it before the voter
// has been replaced.
func lostDisk(c *Cluster) (string, func()) {
	m := c.some(1)[0]
	if c.diskLost || c.bitsFlipped || m.process == nil || !c.quorumIsWhole() || !c.checks.allInSync() {
		return "", nil
	}
	if !m.plain {
		voters, _, err := c.quorum()
		v := of(voters, m.id)
		if err != nil || v == nil || len(voters) < c.cfg.Nodes {
			return "", nil
		}
		if !c.checks.allInSync() { // the request took time
			return "", nil
		}
		c.lostDiskID, c.lostDirectory = m.id, v.ReplicaDirectoryID
	}
	c.diskLost = true
	m.kill()
	m.mem = vfs.NewMem()
	c.voteRemoved = !m.plain
	return fmt.Sprintf("node %d", m.id), func() {
		m.restart()
		c.voteRemoved = false
		if !m.plain {
			restore := func() (bool, error) { return c.restoreVote(m) }
			c.pending = append(c.pending, pendingChange{fmt.Sprintf("node %d is a voter with its new disk", m.id), restore})
		}
	}
}

// flippedBits restarts some nodes, or all, with damaged records. Each damaged record is
// valid on another replica, so no disk may be lost in the same run.
func flippedBits(c *Cluster) (string, func()) {
	if c.diskLost || c.cfg.AllButOne || c.cfg.SwitchesFlush { // Damage at the ends of two logs leaves such a topic to the operator.
		return "", nil
	}
	some := c.some(1 + c.random.IntN(len(c.machines)))
	what, undo := c.down("killed", some, (*machine).kill)
	if what == "" {
		return "", nil
	}
	for _, m := range some {
		if m.process != nil {
			continue
		}
		dirs, _ := m.mem.List("/data")
		for _, d := range dirs {
			if !strings.HasPrefix(d.Name(), "t-") || strings.Contains(d.Name(), ".") { // being deleted
				continue
			}
			others := c.otherReplicaDisks(m, d.Name())
			at, err := flips.Flip(m.mem, "/data/"+d.Name(), others, 1+c.random.IntN(4), c.random.IntN)
			if err != nil {
				c.checks.report("flip bits: " + err.Error())
			}
			if len(at) > 0 {
				c.bitsFlipped = true
				what += fmt.Sprintf("; %d has damage in %s at %v", m.id, d.Name(), at)
			}
		}
	}
	return what, undo
}

// otherReplicaDisks returns what a power cut would leave on the disks of a log's other replicas.
// The disk of a former replica may still have the log, but no repair asks that node.
func (c *Cluster) otherReplicaDisks(m *machine, log string) []vfs.FS {
	var disks []vfs.FS
	for _, o := range c.others([]*machine{m}) {
		if c.checks.keeps(o.id, log) {
			disks = append(disks, o.mem.CrashClone(func(int64) int64 { return 0 }))
		}
	}
	return disks
}

func fullDisk(c *Cluster) (string, func()) {
	m := c.some(1)[0]
	if m.process == nil {
		return "", nil
	}
	disk := m.disk
	disk.Limit(c.random.Int64N(1 << 16))
	return fmt.Sprintf("node %d", m.id), func() { disk.Limit(-1) }
}
