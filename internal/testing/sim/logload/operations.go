// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/drawn"
	"gregor/internal/testing/sim/logmodel"
)

// operation is the content of a step.
type operation struct {
	name     string
	weight   int
	possible func(*World) bool
	// whileAbsent is set if the operation also works while a node is absent.
	whileAbsent bool
	do          func(*Workload)
}

func operations() []operation {
	always := func(*World) bool { return true }
	replicated := func(w *World) bool { return w.Replicas > 1 }
	return []operation{
		{name: "idle", weight: 1, possible: always, whileAbsent: true, do: (*Workload).idle},
		{name: "change settings", weight: 3, possible: always, whileAbsent: true, do: (*Workload).changeSettings},
		{name: "delete records", weight: 2, possible: always, whileAbsent: true, do: (*Workload).deleteRecords},
		{name: "create again", weight: 1, possible: always, whileAbsent: true, do: (*Workload).createAgain},
		{name: "search", weight: 1, possible: always, whileAbsent: true, do: (*Workload).search},
		{name: "consume", weight: 2, possible: func(w *World) bool { return w.ClientLibrary }, do: (*Workload).consumeWithLibrary},
		{name: "compare", weight: 1, possible: always, do: func(w *Workload) { w.compareReplicas(pick(w.dice, w.partitions()...)) }},
		{name: "move", weight: 3, possible: func(w *World) bool { return w.Dirs > 1 }, do: (*Workload).moveToOtherDir},
		{name: "reassign", weight: 2, possible: replicated, do: (*Workload).reassign},
		{name: "restart", weight: 3, possible: always, do: (*Workload).restart},
		{name: "absence", weight: 2, possible: replicated, do: (*Workload).absence},
		{name: "unclean election", weight: 1, possible: func(w *World) bool { return w.Replicas == 2 }, do: (*Workload).electUncleanly},
		{name: "disturb", weight: 1, possible: func(w *World) bool { return w.Simulated }, do: (*Workload).disturb},
		{name: "crowd", weight: 1, possible: func(w *World) bool { return w.Simulated && w.BatchBytes < 10_000 }, do: (*Workload).crowd},
	}
}

func (w *Workload) onlyWrite() {
	w.whileReading(func() { w.whileWriting(w.partitions(), true, func() {}) })
}

// idle gives retention, compaction and uploads time. In a simulation it may last until unused files are closed.
func (w *Workload) idle() {
	w.underLoad(func() { time.Sleep(w.dice.millis(300, 2000)) })
	if w.world.Simulated && w.dice.oneIn(4) {
		time.Sleep(12 * time.Second)
	}
}

func (w *Workload) changeSettings() { w.changeSettingsOf(pick(w.dice, w.topics...)) }

// tierAll goes on changing settings until all topics are tiered, because that must work after any history.
func (w *Workload) tierAll() {
	for _, t := range w.topics {
		for !t.settings().Tiered && !w.failed() {
			w.changeSettingsOf(t)
			w.check()
			w.settle()
		}
	}
}

func (w *Workload) changeSettingsOf(t *topic) {
	s, change := w.world.drawSettings(w.dice, t.settings()), w.examples.TopicChange()
	maps.Copy(change, s.values)
	w.expect(t, s)
	w.underLoad(func() { w.configure(kmsg.ConfigResourceTypeTopic, t.name, change) })

	// A restarted broker and a new replica know only the new settings, and the logs are still those of the former ones.
	w.check()
	if w.mayFollowWith("restart") {
		w.restart()
	} else if w.mayFollowWith("reassign") {
		w.reassign()
	}
}

// mayFollowWith decides whether a step goes on with another operation of the world, which needs all nodes.
func (w *Workload) mayFollowWith(name string) bool {
	return len(w.present()) == w.world.Brokers && slices.Contains(w.world.Operations, name) && w.dice.oneIn(2)
}

// expect tells the model of settings that a topic is about to get.
func (w *Workload) expect(t *topic, s settings) {
	w.locked(func() {
		t.untiering = t.untiering || (t.settings().Tiered && !s.Tiered)
		t.inForce = append(t.inForce, s)
	})
}

// amend changes some of a topic's settings, after which the topic has the given policy.
func (w *Workload) amend(t *topic, policy logmodel.Policy, change drawn.Change) {
	s := t.settings()
	s.Policy, s.values = policy, maps.Clone(s.values)
	maps.Copy(s.values, change)
	w.expect(t, s)
	w.configure(kmsg.ConfigResourceTypeTopic, t.name, change)
}

func (w *Workload) configure(kind kmsg.ConfigResourceType, name string, change drawn.Change) {
	w.cluster.Note("change %v %q: %v", kind, name, change)
	w.persist(w.admin, "change the settings of "+name, func() error { return w.sendChange(w.anyNode(), change.Request(kind, name)) })
}

func (w *Workload) sendChange(node int32, req *kmsg.IncrementalAlterConfigsRequest) error {
	resp, err := ask[*kmsg.IncrementalAlterConfigsResponse](w.admin, node, req)
	if err != nil {
		return err
	}
	return codeError(resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage)
}

// changeBrokerSettings changes one broker or all. It makes one attempt, so that the step's fault still meets the writes.
func (w *Workload) changeBrokerSettings() {
	node, change := pick(w.dice, w.present()...), w.examples.BrokerChange()
	name := pick(w.dice, "", "", strconv.Itoa(int(node)))
	err := w.sendChange(node, change.Request(kmsg.ConfigResourceTypeBroker, name))
	w.cluster.Note("change BROKER %q: %v: %v", name, change, err)

	switch {
	case err == nil:
		w.locked(func() { w.counts.BrokerChanges++ })
	case drawn.IsRefusal(err):
		w.fail(fmt.Errorf("node %d refuses valid settings: %w", node, err))
	}
}

// deleteRecords makes one attempt. If that fails, the records may be deleted or not.
func (w *Workload) deleteRecords() {
	p := pick(w.dice, w.partitions()...)
	if !p.topic.settings().Delete {
		return
	}

	// The offset -1 stands for the high watermark, which the model knows only while nothing is written.
	everything, during := w.dice.oneIn(4), w.underLoad
	if everything || w.dice.oneIn(2) {
		during = w.whileReading
	}
	during(func() {
		time.Sleep(w.dice.millis(1, 200))
		var below, asked int64
		w.locked(func() {
			start := min(p.reportedStart, p.log().End())
			below = start + w.dice.Int64N(p.log().End()-start+1)
			asked = below
			if everything {
				below, asked = p.log().End(), -1
			}
			p.log().AllowStart(below)
		})
		req := &kmsg.DeleteRecordsRequest{Version: 2, TimeoutMillis: serverTimeoutMs, Topics: []kmsg.DeleteRecordsRequestTopic{{
			Topic: p.topic.name, Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Partition: p.index, Offset: asked}},
		}}}

		resp, err := ask[*kmsg.DeleteRecordsResponse](w.admin, w.viewOf(p).leader, req)
		if err == nil {
			err = kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		}
		if err == nil && everything {
			below = min(below, resp.Topics[0].Partitions[0].LowWatermark) // A new leader's high watermark may be lower.
		}
		w.cluster.Note("delete %s below %d: %v", p, below, err)
		if err == nil && w.world.Durable {
			w.locked(func() { p.deleted = max(p.deleted, below) })
		}
	})

	// The next leader must know of the deletion too.
	leader := w.viewOf(p).leader
	if leader > 0 && w.mayFollowWith("restart") {
		w.whileReading(func() {
			w.down(leader, w.drawEnding())
			w.up(leader)
			time.Sleep(time.Second)
		})
	}
}

func (w *Workload) createAgain() {
	t := pick(w.dice, w.topics...)
	req := &kmsg.DeleteTopicsRequest{Version: 6, TimeoutMillis: serverTimeoutMs, Topics: []kmsg.DeleteTopicsRequestTopic{{TopicID: t.id}}}
	w.whileReading(func() {
		time.Sleep(w.dice.millis(1, 100))
		w.locked(func() {
			for _, p := range t.partitions {
				w.counts.Records += int(p.log().End())

				// Replicas that have not heard of the deletion go on removing records.
				p.log().Allow(logmodel.Policy{Compact: true, Delete: true, Tiered: true}, 0)
				p.beginHistory(&logmodel.Log{})
			}
		})

		w.persist(w.admin, "delete "+t.name, func() error {
			resp, err := ask[*kmsg.DeleteTopicsResponse](w.admin, w.anyNode(), req)
			if err != nil {
				return err
			}
			return codeError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage, kerr.UnknownTopicID)
		})
		w.create(t)
	})
}

// moveToOtherDir begins a move, which goes on during the next steps.
func (w *Workload) moveToOtherDir() {
	p := pick(w.dice, w.partitions()...)
	node := pick(w.dice, w.viewOf(p).replicas...)
	dir := pick(w.dice, w.cluster.Dirs(node)...)
	req := &kmsg.AlterReplicaLogDirsRequest{Version: 2, Dirs: []kmsg.AlterReplicaLogDirsRequestDir{{
		Dir: dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: p.topic.name, Partitions: []int32{p.index}}},
	}}}

	// A low rate lets the move last until other operations meet it.
	rate := w.world.BatchBytes * w.dice.scale(1, 1000)
	w.configure(kmsg.ConfigResourceTypeBroker, "", drawn.Change{moveRateSetting: strconv.Itoa(rate)})

	w.underLoad(func() {
		w.persist(w.admin, fmt.Sprintf("move %s on node %d", p, node), func() error {
			resp, err := ask[*kmsg.AlterReplicaLogDirsResponse](w.admin, node, req)
			if err != nil {
				return err
			}
			return kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode)
		})
		w.cluster.Note("move %s on node %d to %s", p, node, dir)
	})
}

// reassign gives a partition other replicas or another order of them, and makes the first one its leader.
func (w *Workload) reassign() {
	p, to := pick(w.dice, w.partitions()...), w.world.drawReplicas(w.dice)
	w.cluster.Note("reassign %s to %v", p, to)
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{
		Topic: p.topic.name, Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: p.index, Replicas: to}},
	}}

	w.underLoad(func() {
		w.persist(w.admin, "reassign "+p.String(), func() error {
			resp, err := ask[*kmsg.AlterPartitionAssignmentsResponse](w.admin, w.anyNode(), req)
			if err != nil {
				return err
			}
			if resp.ErrorCode != 0 {
				return codeError(resp.ErrorCode, resp.ErrorMessage)
			}
			return codeError(resp.Topics[0].Partitions[0].ErrorCode, resp.Topics[0].Partitions[0].ErrorMessage)
		})
		w.persist(w.admin, "finish the reassignment of "+p.String(), func() error {
			if got := w.viewOf(p).replicas; !slices.Equal(got, to) {
				return fmt.Errorf("the replicas are %v, want %v", got, to)
			}
			return nil
		})
		w.elect(p, preferredElection, to[0])
	})
}

const (
	preferredElection = 0
	uncleanElection   = 1
)

// elect asks for elections until a node leads.
func (w *Workload) elect(p *partition, kind int8, leader int32) {
	req := &kmsg.ElectLeadersRequest{Version: 2, ElectionType: kind, TimeoutMillis: serverTimeoutMs}
	req.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: p.topic.name, Partitions: []int32{p.index}}}
	w.persist(w.admin, "elect a leader of "+p.String(), func() error {
		if w.viewOf(p).leader == leader {
			return nil
		}
		resp, err := ask[*kmsg.ElectLeadersResponse](w.admin, w.anyNode(), req)
		if err != nil {
			return err
		}
		return fmt.Errorf("node %d does not lead after %+v", leader, resp.Topics)
	})
}
