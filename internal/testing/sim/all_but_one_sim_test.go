// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// Goal: topics with gregor.flush.replicas=all-but-one lose no acknowledged record or committed
// transaction, and no record that a consumer has read, whatever fails while a disk stalls. Their
// partitions get leaders again without an operator, unless the guide says that they wait for one.
//
// Method: three or four brokers with separate controllers run rounds under load. In each round one
// disk stalls, the operator may change min.insync.replicas and the assignment, brokers are killed,
// stopped or lose power, and one disk may be destroyed. The brokers return one by one, some after a
// failed start. The next round begins when the cluster is whole. With most seeds, the
// setting is also turned on and off all the time, and some brokers get no metadata for a while.
package sim

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/seeds"
)

func stallConfig(seed uint64) Config {
	return Config{
		Seed: seed, Nodes: 3, SeparateControllers: true, Plain: 3, Replicas: 3, AllButOne: true, BootIDs: true,
		Overrides: []string{
			"gregor.balance.enable=false", "leader.imbalance.check.interval.seconds=5",
			"min.insync.replicas=2", // Otherwise the destroyed disk can be the only one that has the groups' offsets.
		},
	}
}

func TestSimAllButOneRounds(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 2, cost) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			cfg := stallConfig(seed)
			cfg.Plain += int(seed / 2 % 2)
			cfg.AllButOne = seed%10 != 9 // The same rounds must do no harm to other topics.
			if seed%3 != 0 && cfg.AllButOne {
				cfg.SwitchesFlush, cfg.AllButOne = true, seed%3 == 2
			}
			synctest.Test(t, func(t *testing.T) { one(t, cfg, runRounds) })
		})
	}
}

// The faults of the other simulations, among them those of the network, the quorum and the settings.
func TestSimAllButOneWithAllFaults(t *testing.T) {
	t.Parallel()
	run(t, Config{Nodes: 3, Replicas: 3, AllButOne: true, BootIDs: true}, 0)
}

// The same faults, while topics that were created without the setting get it and lose it again.
func TestSimAllButOneSwitchedWithAllFaults(t *testing.T) {
	t.Parallel()
	cfg := Config{Nodes: 3, Replicas: 3, SwitchesFlush: true, BootIDs: true, DrawsSettings: true}
	eachSeed(t, cfg, 0, cost, func(_ *testing.T, c *Cluster) []string {
		defer c.keepSwitchingFlush()()
		_, wrong := c.runWithFaults(30 * time.Second)
		return wrong
	})
}

// workload is a load.Load or a load.Txns.
type workload interface {
	Finish()
	Abandon()
	Wrong() []string
}

// underLoad calls faults while clients run, and returns all violations.
func underLoad(c *Cluster, w workload, faults func() error) []string {
	endWatch := c.watch()
	if err := faults(); err != nil {
		w.Abandon()
		endWatch()
		return append(c.checks.violations(), err.Error())
	}
	w.Finish()
	endWatch()
	return append(c.checks.violations(), w.Wrong()...)
}

func runRounds(_ *testing.T, c *Cluster) []string {
	var w workload
	var err error
	if c.cfg.Seed%2 == 0 {
		w, err = c.load()
	} else {
		w, err = c.txnLoad()
	}
	if err != nil {
		return []string{err.Error()}
	}

	return underLoad(c, w, func() error {
		if c.cfg.SwitchesFlush {
			defer c.keepSwitchingFlush()()
		}
		for i := 0; i < 4 && len(c.checks.violations()) == 0; i++ {
			if err := (&stallRound{Cluster: c}).run(); err != nil {
				return err
			}
		}
		return nil
	})
}

// stall lets the syncs of a running machine hang until end is called. If its process is killed first, they never happen.
func (m *machine) stall() (end func()) {
	m.c.Note("the disk of node %d stalls", m.id)
	ended, killed := make(chan struct{}), m.process.kill
	m.disk.Add(vfs.Rule{Ops: vfs.OpSync | vfs.OpSyncFS | vfs.OpSyncDir, Before: func(vfs.Call) {
		select {
		case <-ended:
		case <-killed:
			time.Sleep(time.Millisecond) // The clock moves only when the kill has closed the files.
		}
	}})
	return sync.OnceFunc(func() { close(ended) })
}

// losesAllUnsynced is the draw of the worst power cut.
func losesAllUnsynced(int64) int64 { return 0 }

// stallRound is one round of TestSimAllButOneRounds.
type stallRound struct {
	*Cluster
	stalled  *machine
	endStall func()
	// isEmergency is set if the operator has gone below two in-sync replicas. No disk is destroyed then.
	isEmergency bool
	// hasChanges is set if the operator has changed anything.
	hasChanges bool
	destroyed  *machine
}

func (r *stallRound) oneIn(n int) bool { return r.random.IntN(n) == 0 }

func (r *stallRound) pause(most time.Duration) {
	time.Sleep(time.Duration(r.random.Int64N(int64(most))))
}

func (r *stallRound) someBrokers(n int) []*machine {
	return slices.DeleteFunc(r.some(len(r.machines)), func(m *machine) bool { return !m.plain })[:n]
}

func (r *stallRound) run() error {
	r.pause(2 * time.Second)
	r.stalled = r.someBrokers(1)[0]
	r.endStall = r.stalled.stall()
	defer r.endStall()
	r.pause(2 * time.Second)

	if r.oneIn(4) {
		if err := r.cutAllAndElectByTwo(); err != nil {
			return err
		}
	} else {
		r.changeAndStrike()
	}

	r.startAll()
	r.endStall()
	return r.makeWhole()
}

func (r *stallRound) changeAndStrike() {
	for range 1 + r.random.IntN(3) {
		if r.cfg.SwitchesFlush && r.oneIn(2) {
			r.keepMetadataFrom(r.someBrokers(1)[0])
		}
		if r.oneIn(3) {
			r.changeMinimum()
		}
		if r.oneIn(3) {
			r.changeAssignment()
		}
		r.pause([]time.Duration{100 * time.Millisecond, time.Second, 3 * time.Second, 12 * time.Second}[r.random.IntN(4)])
		r.strike()
		r.net.HealAll()
		if r.oneIn(3) {
			r.start(r.someBrokers(1)[0])
		}
	}

	if r.isEmergency || !r.oneIn(3) {
		return
	}
	r.destroyed = r.someBrokers(1)[0]
	r.Note("the disk of node %d is destroyed", r.destroyed.id)
	r.destroyed.crash()
	r.destroyed.mem = vfs.NewMem()
}

func (r *stallRound) strike() {
	all := len(r.brokers())
	victims := r.someBrokers([]int{1, 1, 2, all}[r.random.IntN(4)])
	switch r.random.IntN(6) {
	case 0:
		r.Note("%s killed", names(victims))
		for _, m := range victims {
			m.kill()
		}
	case 1:
		if m := victims[0]; m != r.stalled { // The stop of that one would wait for the end of the round.
			r.Note("node %d is stopped", m.id)
			m.stop()
		}
	case 2:
		r.cutPower(append(victims, r.machines[r.random.IntN(r.cfg.Nodes)]))
	default:
		r.cutPower(victims)
	}
}

// cutPower starts the controllers among the victims again at once.
func (r *stallRound) cutPower(victims []*machine) {
	r.Note("%s lost power", names(victims))
	for _, m := range victims {
		m.host.PowerOff() // All fail at the same instant.
	}
	for _, m := range victims {
		if r.oneIn(2) {
			m.cutPower(r.random.Int64N)
		} else {
			m.cutPower(losesAllUnsynced)
		}
	}
	for _, m := range victims {
		if !m.plain {
			m.restart()
		}
	}
}

// cutAllAndElectByTwo cuts the power of all nodes. Any two brokers must then lead the partitions in which both were in sync.
func (r *stallRound) cutAllAndElectByTwo() error {
	two := r.someBrokers(2)
	shared := r.partitionsWhere(func(p *meta.Partition) bool { return p.InSync(two[0].id) && p.InSync(two[1].id) })
	hadRules := r.checks.hasAllButOneRules()
	if r.oneIn(2) {
		r.cutPower(r.machines)
	} else {
		r.cutPower(r.brokers())
	}
	for _, m := range two {
		r.pause(4 * time.Second)
		r.start(m)
	}

	for limit := time.Now().Add(20 * time.Second); ; time.Sleep(100 * time.Millisecond) {
		led := r.partitionsWhere(func(p *meta.Partition) bool { return p.Leader == two[0].id || p.Leader == two[1].id })
		maps.DeleteFunc(shared, func(k partitionKey, _ *meta.Partition) bool { return led[k] != nil })

		// A broker that has returned before the topic got the setting may have left the ISR without a mark. The partition
		// then waits for the third broker, as it does whenever only two were in sync.
		rulesBeganAfterCut := !hadRules && r.checks.hasAllButOneRules()
		if len(shared) == 0 || rulesBeganAfterCut {
			r.pause(3 * time.Second)
			return nil
		}
		if time.Now().After(limit) {
			return fmt.Errorf("%s were in sync and run, but do not lead %v", names(two), slices.Collect(maps.Keys(shared)))
		}
	}
}

// hasAllButOneRules tells whether a topic of the load has or has had the setting, by the newest metadata.
func (c *checks) hasAllButOneRules() bool {
	topics := c.userTopics()
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.ContainsFunc(topics, c.newest.EverAllButOne)
}

// partitionsWhere selects among the partitions of the load, by the newest metadata.
func (c *Cluster) partitionsWhere(selects func(*meta.Partition) bool) map[partitionKey]*meta.Partition {
	found := map[partitionKey]*meta.Partition{}
	for _, name := range c.checks.userTopics() {
		t := c.checks.topic(name)
		for i, p := range t.Partitions() {
			if selects(p) {
				found[partitionKey{t.ID, i, name}] = p
			}
		}
	}
	return found
}

// startAll starts the broker with the stalled disk first in half of the rounds.
func (r *stallRound) startAll() {
	order := r.someBrokers(len(r.brokers()))
	if r.oneIn(2) {
		order = append([]*machine{r.stalled}, order...)
	}
	for _, m := range order {
		if m.process == nil {
			r.pause(4 * time.Second)
			r.start(m)
		}
	}
}

func (r *stallRound) start(m *machine) {
	if m.process != nil {
		return
	}
	if r.oneIn(3) && m != r.destroyed {
		r.failStart(m, []func(*machine){(*machine).stop, (*machine).stop, (*machine).kill, (*machine).crash}[r.random.IntN(4)])
	}
	r.Note("node %d starts", m.id)
	m.restart()
}

// failStart lets a broker recover its logs, and ends it before it has registered.
func (c *Cluster) failStart(m *machine, end func(*machine)) {
	c.Note("node %d starts, and ends before it registers", m.id)
	controllers := ips(c.machines[:c.cfg.Nodes])
	m.restart()
	cutOff := sync.OnceFunc(func() { c.net.Part([]string{m.host.IP()}, controllers) })
	m.disk.Add(vfs.Rule{Ops: vfs.OpOpen | vfs.OpCreate, Path: "/data/[^_]*/*.log", Before: func(vfs.Call) { cutOff() }})
	time.Sleep(time.Second)
	end(m)
	c.net.HealAll()
}

func (r *stallRound) changeMinimum() {
	minimum := []int{1, 2, 3, 3}[r.random.IntN(4)]
	r.hasChanges, r.isEmergency = true, r.isEmergency || minimum == 1
	r.Note("min.insync.replicas=%d (%v)", minimum, r.setMinimum(minimum))
}

func (c *Cluster) setMinimum(minimum int) error {
	return c.operator(func(ctx context.Context, client *kgo.Client) error {
		change := []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new(strconv.Itoa(minimum))}}
		results, err := kadm.NewClient(client).AlterTopicConfigs(ctx, change, c.checks.userTopics()...)
		for _, result := range results {
			err = errors.Join(err, result.Err)
		}
		return err
	})
}

// changeAssignment moves every partition to other brokers, and may cancel that a moment later.
func (r *stallRound) changeAssignment() {
	replicas := min([]int{1, 2, 3, 3, 3, 4}[r.random.IntN(6)], len(r.brokers()))
	r.hasChanges = true
	r.isEmergency = r.isEmergency || (replicas < 3 && !r.cfg.AllButOne) // With the setting, the controller refuses that.
	err := r.assign(func(*meta.Partition) []int32 { return r.someIDs(replicas) })
	r.Note("reassignment to %d replicas (%v)", replicas, err)
	if r.oneIn(4) {
		r.pause(200 * time.Millisecond)
		r.Note("reassignment cancelled (%v)", r.assign(func(*meta.Partition) []int32 { return nil }))
	}
}

func (r *stallRound) someIDs(n int) (ids []int32) {
	for _, m := range r.someBrokers(n) {
		ids = append(ids, m.id)
	}
	return ids
}

func (c *Cluster) assign(target func(*meta.Partition) []int32) error {
	req := kadm.AlterPartitionAssignmentsReq{}
	for _, name := range c.checks.userTopics() {
		for i, p := range c.checks.topic(name).Partitions() {
			req.Assign(name, i, target(p))
		}
	}
	return c.operator(func(ctx context.Context, client *kgo.Client) error {
		resp, err := kadm.NewClient(client).AlterPartitionAssignments(ctx, req)
		return errors.Join(err, resp.Error())
	})
}

// makeWhole is the operator after a round, who brings the topics back to three replicas and a minimum of two.
func (r *stallRound) makeWhole() error {
	if err := r.AwaitUp(time.Minute); err != nil {
		return err
	}
	if r.destroyed != nil {
		table := r.destroyed.running().Partitions()
		for _, dir := range table.AwaitedDirs() {
			if _, err := table.AcceptLoss(dir); err != nil {
				return err
			}
		}
	}
	if r.AwaitWhole(10*time.Second) != nil && (r.isEmergency || r.destroyed != nil) {
		r.electWhereOneIsLeft()
	}
	if err := r.AwaitWhole(2 * time.Minute); err != nil || !r.hasChanges {
		return err
	}

	err := errors.Join(r.setMinimum(2), r.assign(func(*meta.Partition) []int32 { return r.someIDs(3) }))
	time.Sleep(time.Second)
	return errors.Join(err, r.AwaitWhole(2*time.Minute))
}

// electWhereOneIsLeft requests the election for which a single candidate waits. It loses nothing, because all brokers run.
func (r *stallRound) electWhereOneIsLeft() {
	waiting := kadm.TopicsSet{}
	for k := range r.partitionsWhere(func(p *meta.Partition) bool { return len(p.ISR)+len(p.ELR) == 0 && len(p.Candidates) < 2 }) {
		waiting.Add(k.name, k.index)
	}
	if len(waiting) == 0 {
		return
	}
	r.Note("the operator elects leaders of %v (%v)", waiting, r.operator(func(ctx context.Context, client *kgo.Client) error {
		_, err := kadm.NewClient(client).ElectLeaders(ctx, kadm.ElectLiveReplica, waiting)
		return err
	}))
}
