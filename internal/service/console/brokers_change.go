// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/balance"
	"gregor/internal/client"
	"gregor/internal/client/reassign"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/source"
)

const (
	drainSetting = "gregor.broker.drain"
	// As the defaults of gregor cluster balance.
	moveBatch    = 20
	moveThrottle = 50 << 20
)

// mover carries out one plan of moves at a time, in a goroutine that ends with the plan or the console.
type mover struct {
	running sync.WaitGroup
	mu      sync.Mutex // guards state
	state   moveProgress
}

type moveProgress struct {
	Running     bool
	Done, Total int
	Error       string // of the last plan
}

func (m *mover) progress() moveProgress {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state
}

func (m *mover) report(p moveProgress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.state = p
}

var errMoving = &failure{Status: http.StatusConflict, Message: "Partitions are being moved already. Wait until that has ended."}

// start closes cl when the moves have ended, unless it returns an error.
func (m *mover) start(ctx context.Context, cl *kgo.Client, moves []balance.Move) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state.Running || ctx.Err() != nil {
		return errMoving
	}
	m.state = moveProgress{Running: true, Total: len(moves)}
	m.running.Go(func() {
		defer cl.Close()
		var result moveProgress
		if err := reassign.Execute(ctx, cl, moves, moveBatch, moveThrottle, func(done int) { m.report(moveProgress{true, done, len(moves), ""}) }); err != nil {
			result.Error = err.Error()
		}
		m.report(result)
	})
	return nil
}

// wait is for after the context of start has ended.
func (m *mover) wait() {
	if m.progress().Running {
		m.running.Wait()
	}
}

// balanceRequest has the Mode "replicas", "leaders", or "drain" or "undrain" with a Broker.
type balanceRequest struct {
	Mode   string
	Broker int32
}

func (r balanceRequest) concerns(b *source.Broker) bool {
	return strings.HasSuffix(r.Mode, "drain") && b.ID == r.Broker
}

// compute moves only the partitions that are visible, and counts the others: for draining, those on the broker.
func (r balanceRequest) compute(s *source.Snapshot, visible func(topic string) bool) (computed balance.Plan, hidden int) {
	var cluster balance.Cluster
	for _, b := range s.Brokers {
		if r.concerns(&b) {
			b.Draining = r.Mode == "drain"
		}
		cluster.Brokers = append(cluster.Brokers, balance.Broker{ID: b.ID, Rack: b.Rack, Down: b.Fenced || b.Silent, Leaving: b.Draining})
	}
	for _, t := range s.Topics {
		shown := visible(t.Name)
		for i, p := range t.Partitions {
			if shown {
				cluster.Partitions = append(cluster.Partitions, balance.Partition{Topic: t.Name, Index: int32(i), Replicas: p.Replicas, Bytes: max(p.Size, 0), Busy: p.Leader < 0 || len(p.Adding) > 0})
			} else if r.Mode != "drain" || slices.Contains(p.Replicas, r.Broker) {
				hidden++
			}
		}
	}
	return balance.Compute(cluster, balance.Options{RepairOnly: r.Mode == "drain", LeadersOnly: r.Mode == "leaders"}), hidden
}

func balanceBrokers(c *call, in balanceRequest) (*plan, error) {
	s, err := c.snapshotWith(acl.Cluster, acl.Alter, acl.ClusterName)
	flags, known := map[string]string{"replicas": "", "leaders": " --leaders", "drain": fmt.Sprint(" --drain ", in.Broker), "undrain": fmt.Sprint(" --undrain ", in.Broker)}[in.Mode]
	switch {
	case err != nil:
		return nil, err
	case !known || strings.HasSuffix(in.Mode, "drain") && s.Broker(in.Broker) == nil:
		return nil, invalid("There is no such broker or way to balance.")
	case c.mover.progress().Running:
		return nil, errMoving
	}
	computed, hidden := in.compute(s, c.visible().Topic)
	p := describeBalance(&computed)
	if hidden > 0 {
		warning := "The plan, with its table, leaves out " + diagnose.Count(hidden, "partition") + " of topics that you may not describe. "
		if in.Mode == "drain" {
			warning += "The broker will not be empty. "
		}
		p.Warning = strings.TrimSpace(warning + p.Warning)
	}
	p.Command = diagnose.Command("cluster balance" + flags + " --execute")
	p.apply = func() error {
		if b := s.Broker(in.Broker); b != nil && in.concerns(b) && b.Reports && !b.Fenced {
			if err := c.alterConfig(configChange{configOwner{"broker", fmt.Sprint(b.ID)}, drainSetting, "true", in.Mode == "undrain"}); err != nil {
				return err
			}
		}
		return c.startMoves(computed.Moves)
	}
	return p, nil
}

func (c *call) startMoves(moves []balance.Move) error {
	if len(moves) == 0 {
		return nil
	}
	cl, err := c.newClient(c.person)
	if err != nil {
		return err
	}
	if err = c.mover.start(c.life, cl, moves); err != nil {
		cl.Close()
	}
	return err
}

func describeBalance(computed *balance.Plan) *plan {
	p := &plan{Summary: "No partition will move.", Done: "No partition was moved.", Columns: []string{"Broker", "Replicas", "Leaders", "On disk"}}
	if copies, size := computed.Copies(); len(computed.Moves) > 0 {
		p.Summary, p.Done = fmt.Sprintf("Changes %s, %d at a time, and copies %s (%s) at up to %s/s.",
			diagnose.Count(len(computed.Moves), "partition"), moveBatch, diagnose.Count(copies, "replica"), diagnose.Size(size), diagnose.Size(moveThrottle)), "The moves have begun."
	}
	both := func(before, after string) string {
		return strings.Join(slices.Compact([]string{before, after}), " → ")
	}
	for i, b := range computed.Before {
		a := computed.After[i]
		p.addRow(b.Broker, both(diagnose.Number(b.Replicas), diagnose.Number(a.Replicas)), both(diagnose.Number(b.Leaders), diagnose.Number(a.Leaders)), both(diagnose.Size(b.Bytes), diagnose.Size(a.Bytes)))
	}
	if n := len(computed.Problems); n > 0 {
		first := computed.Problems[0]
		p.Warning = fmt.Sprintf("%s cannot be placed as wanted. %s-%d: %s.", diagnose.Count(n, "partition"), first.Topic, first.Index, first.Text)
	}
	return p
}

type diskName struct {
	Broker int32
	Path   string
}

// disk returns a broker and the index of one of its disks.
func (c *call) disk(name diskName) (*source.Broker, int, error) {
	b, err := c.broker(name.Broker)
	if err != nil {
		return nil, 0, err
	}
	i := slices.IndexFunc(b.Disks, func(d diagnose.Disk) bool { return d.Path == name.Path })
	if i < 0 {
		return nil, 0, notFound("Broker %d has no such log directory.", b.ID)
	}
	return b, i, nil
}

func cordonDisk(c *call, in struct {
	diskName
	Cordon bool
}) (*plan, error) {
	b, index, err := c.disk(in.diskName)
	if err != nil {
		return nil, err
	}
	var paths []string
	for i, d := range b.Disks {
		if i == index && in.Cordon || i != index && d.Cordoned {
			paths = append(paths, d.Path)
		}
	}
	everything := len(paths) == len(b.Disks)
	if everything {
		paths = []string{"*"}
	}
	p, err := setConfig(c, configChange{configOwner{"broker", fmt.Sprint(b.ID)}, "cordoned.log.dirs", strings.Join(paths, ","), false})
	if err != nil {
		return nil, err
	}
	p.Summary, p.Rows = in.Path+" gets new replicas again.", nil
	if in.Cordon {
		p.Summary = in.Path + " keeps its replicas and gets no new ones."
	}
	if everything {
		p.Warning = "The broker has no other directory for new replicas."
	}
	return p, nil
}

// moveToDisk moves a broker's replicas of a topic to one of its disks.
func moveToDisk(c *call, in struct {
	diskName
	Topic string
}) (*plan, error) {
	b, index, badDisk := c.disk(in.diskName)
	s, t, err := c.topic(in.Topic)
	if err = cmp.Or(badDisk, err); err != nil {
		return nil, err
	}
	moves, size, hosted := map[reassign.Replica]string{}, int64(0), s.Hosted(t.Name).On(b.ID)
	for i := range int32(len(t.Partitions)) {
		if r := hosted.Replica(i); r != nil && int(r.Dir) != index {
			moves[reassign.Replica{TopicPartition: client.TopicPartition{Topic: t.Name, Partition: i}, Broker: b.ID}] = in.Path
			size += r.Size
		}
	}
	if free := b.Disks[index].Free; free >= 0 && size > free {
		return nil, invalid("The replicas take %s, and the disk has %s left.", diagnose.Size(size), diagnose.Size(free))
	}
	return &plan{
		Summary: fmt.Sprintf("Moves %s of %s (%s) to %s.", diagnose.Count(len(moves), "replica"), t.Name, diagnose.Size(size), in.Path), Done: "The move has begun.",
		apply: func() error {
			_, refused, err := reassign.AlterDirs(c.ctx, c.client(), moves)
			if err == nil && len(refused) > 0 {
				err = invalid("The broker refuses to move %s.", diagnose.Count(len(refused), "replica"))
			}
			return err
		},
	}, c.require(acl.Cluster, acl.Alter, acl.ClusterName)
}
