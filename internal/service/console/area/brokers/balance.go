// SPDX-License-Identifier: Apache-2.0

package brokers

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/balance"
	"gregor/internal/base/bytesize"
	"gregor/internal/client/observe"
	"gregor/internal/client/reassign"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/area/configs"
	"gregor/internal/service/console/route"
)

const (
	drainSetting       = "gregor.broker.drain"
	maintenanceSetting = "gregor.broker.maintenance"
	// These are the defaults of gregor cluster balance.
	moveBatch    = 20
	moveThrottle = 50 << 20
)

// mover carries out one plan of moves at a time, in a goroutine that ends with the plan or the console.
//
// state.Running is set under mu before the goroutine starts, and only the goroutine clears it. None starts after
// the console's context has ended.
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

var errMoving = &route.Failure{Status: http.StatusConflict, Message: "Partitions are being moved already. Wait until that has ended."}

// start closes cl when the moves have ended, unless it returns an error.
func (m *mover) start(ctx context.Context, cl *kgo.Client, moves []balance.Move, failureNote string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.state.Running || ctx.Err() != nil {
		return errMoving
	}
	m.state = moveProgress{Running: true, Total: len(moves)}
	m.running.Go(func() {
		defer cl.Close()
		err := reassign.Execute(ctx, cl, moves, moveBatch, moveThrottle, func(done int) {
			m.report(moveProgress{Running: true, Done: done, Total: len(moves)})
		})
		var result moveProgress
		if err != nil {
			result.Error = err.Error() + failureNote
		}
		m.report(result)
	})
	return nil
}

// wait may be called once the context of start has ended. Taking the lock orders it after a start that is in progress.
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

func (r balanceRequest) concerns(b *observe.Broker) bool { return r.namesBroker() && b.ID == r.Broker }

func (r balanceRequest) namesBroker() bool { return r.Mode == "drain" || r.Mode == "undrain" }

// flags returns those of gregor cluster balance, and whether the mode exists.
func (r balanceRequest) flags() (flags string, ok bool) {
	switch {
	case r.namesBroker():
		return fmt.Sprintf(" --%s %d", r.Mode, r.Broker), true
	case r.Mode == "leaders":
		return " --leaders", true
	}
	return "", r.Mode == "replicas"
}

// compute moves only the partitions that are visible, and counts the others: for draining, those on the broker.
func (r balanceRequest) compute(s *observe.Snapshot, visible func(topic string) bool) (computed balance.Plan, hidden int) {
	var cluster balance.Cluster
	for _, b := range s.Brokers {
		if r.concerns(&b) {
			b.Draining = r.Mode == "drain"
			b.Maintenance = b.Maintenance && b.Draining
		}
		cluster.Brokers = append(cluster.Brokers, balance.Broker{
			ID: b.ID, Rack: b.Rack, Down: b.Fenced || b.Silent, Leaving: b.Draining, Maintenance: b.Maintenance,
		})
	}
	for _, t := range s.Topics {
		shown := visible(t.Name)
		for i, p := range t.Partitions {
			if shown {
				cluster.Partitions = append(cluster.Partitions, balance.Partition{
					Topic: t.Name, Index: int32(i), Replicas: p.Replicas, Bytes: max(p.Size, 0), Busy: p.Leader < 0 || len(p.Adding) > 0,
					OutOfSync: p.OutOfSync,
				})
			} else if r.Mode != "drain" || slices.Contains(p.Replicas, r.Broker) {
				hidden++
			}
		}
	}
	return balance.Compute(cluster, balance.Options{RepairOnly: r.Mode == "drain", LeadersOnly: r.Mode == "leaders"}), hidden
}

func (m *mover) balance(c *route.Call, in balanceRequest) (*route.Plan, error) {
	s, err := c.SnapshotWith(acl.Cluster, acl.Alter, acl.ClusterName)
	if err != nil {
		return nil, err
	}
	flags, known := in.flags()
	if !known || (in.namesBroker() && s.Broker(in.Broker) == nil) {
		return nil, route.Invalid("There is no such broker or way to balance.")
	}
	if m.progress().Running {
		return nil, errMoving
	}
	computed, hidden := in.compute(s, c.Visible().Topic)
	p := describeBalance(&computed)
	if hidden > 0 {
		warning := "The plan, with its table, leaves out " + diagnose.Count(hidden, "partition") + " of topics that you may not describe. "
		if in.Mode == "drain" {
			warning += "The broker will not be empty. "
		}
		p.Warning = strings.TrimSpace(warning + p.Warning)
	}
	staysOccupied := in.Mode == "drain" && computed.ShareAfter(in.Broker).Replicas > 0
	if staysOccupied {
		p.Warning = strings.TrimSpace(p.Warning + " The broker cannot be emptied, so it is not marked as drained.")
	}
	p.Warning = strings.TrimSpace(p.Warning + " " + strings.Join(in.sideEffects(s, &computed), " "))
	p.Command = diagnose.Command("cluster balance" + flags + " --execute")
	p.Apply = func() error {
		if staysOccupied {
			return m.startAsCaller(c, computed.Moves, "")
		}
		if err := in.markBroker(c, s); err != nil {
			return err
		}
		return m.startAsCaller(c, computed.Moves, in.markNote(s))
	}
	return p, nil
}

// sideEffects returns a warning for each way in which a plan interferes with the work of another operator.
func (r balanceRequest) sideEffects(s *observe.Snapshot, computed *balance.Plan) (warnings []string) {
	if copies, _ := computed.Copies(); copies > 0 && s.Moving > 0 {
		warnings = append(warnings, "Other partitions are being moved. A broker has one throttle for all its moves, so this plan can "+
			"change their throttle to "+bytesize.Text(moveThrottle)+"/s. To avoid that, wait until those moves have ended.")
	}
	for _, b := range s.Brokers {
		addsReplica := func(m balance.Move) bool { return slices.Contains(m.To, b.ID) && !slices.Contains(m.From, b.ID) }
		if b.Maintenance && !r.concerns(&b) && slices.ContainsFunc(computed.Moves, addsReplica) {
			warnings = append(warnings, fmt.Sprintf("Broker %d is in maintenance, but gets replicas for which no other broker fits.", b.ID))
		}
	}
	return warnings
}

// changesMark is true only for a running broker of Gregor, because no other takes the setting.
func (r balanceRequest) changesMark(s *observe.Snapshot) bool {
	b := s.Broker(r.Broker)
	return r.namesBroker() && b.Reports && !b.Fenced
}

// markNote is what to add to the error of the moves, so that a failed drain does not leave a mark unnoticed.
func (r balanceRequest) markNote(s *observe.Snapshot) string {
	if r.Mode != "drain" || !r.changesMark(s) {
		return ""
	}
	return fmt.Sprintf(". Broker %d stays marked as drained: drain it again, or undrain it", r.Broker)
}

// markBroker sets or removes the mark that keeps new replicas off a broker.
func (r balanceRequest) markBroker(c *route.Call, s *observe.Snapshot) error {
	if !r.changesMark(s) {
		return nil
	}

	b := s.Broker(r.Broker)
	if r.Mode == "undrain" && b.Maintenance {
		end := brokerSetting(b, maintenanceSetting, "true")
		end.Unset = true
		if err := configs.Alter(c, end); err != nil {
			return err
		}
	}

	change := brokerSetting(b, drainSetting, "true")
	change.Unset = r.Mode == "undrain"
	return configs.Alter(c, change)
}

func (m *mover) startAsCaller(c *route.Call, moves []balance.Move, failureNote string) error {
	if len(moves) == 0 {
		return nil
	}
	cl, err := c.NewClient(c.Identity)
	if err != nil {
		return err
	}
	if err := m.start(c.Life(), cl, moves, failureNote); err != nil {
		cl.Close()
		return err
	}
	return nil
}

func describeBalance(computed *balance.Plan) *route.Plan {
	p := &route.Plan{
		Summary: "No partition will move.",
		Columns: []string{"Broker", "Replicas", "Leaders", "On disk"},
		Done:    "No partition was moved.",
	}
	if len(computed.Moves) > 0 {
		copies, size := computed.Copies()
		p.Summary = fmt.Sprintf("Changes %s, %d at a time, and copies %s (%s) at up to %s/s.",
			diagnose.Count(len(computed.Moves), "partition"), moveBatch,
			diagnose.Count(copies, "replica"), bytesize.Text(size), bytesize.Text(moveThrottle))
		p.Done = "The moves have begun."
	}
	for i, before := range computed.Before {
		after := computed.After[i]
		p.AddRow(before.Broker,
			transition(diagnose.Number(before.Replicas), diagnose.Number(after.Replicas)),
			transition(diagnose.Number(before.Leaders), diagnose.Number(after.Leaders)),
			transition(bytesize.Text(before.Bytes), bytesize.Text(after.Bytes)))
	}
	if n := len(computed.Problems); n > 0 {
		first := computed.Problems[0]
		p.Warning = fmt.Sprintf("%s cannot be placed as wanted. %s-%d: %s.", diagnose.Count(n, "partition"), first.Topic, first.Index, first.Text)
	}
	return p
}

func transition(before, after string) string {
	if before == after {
		return before
	}
	return before + " → " + after
}
