// SPDX-License-Identifier: Apache-2.0

package logload

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/sim/logmodel"
)

// topic is a name, under which topics may be created several times.
type topic struct {
	name       string
	id         [16]byte
	partitions []*partition
	// inForce has all settings that a broker may still apply. The last are the newest.
	inForce []settings
	// untiering is set while brokers may delete the uploaded records, because tiering was turned off.
	untiering bool
}

func (t *topic) settings() settings { return t.inForce[len(t.inForce)-1] }

type partition struct {
	topic *topic
	index int32
	// histories gets a new model with each unclean election and each new topic. No broker has one before settled.
	histories []*logmodel.Log
	settled   int
	view
	// deleted is the offset below which a deletion was acknowledged.
	deleted int64
	// reportedStart is the log start offset that a reader has last seen. It only guides the choice of offsets.
	reportedStart int64
	// producers belong to the partition's writer.
	producers []*producer
}

// view is the newest metadata of a partition that any broker has returned.
type view struct {
	leader, epoch int32
	replicas      []int32
}

func (p *partition) String() string { return fmt.Sprintf("%s-%d", p.topic.name, p.index) }

func (p *partition) log() *logmodel.Log { return p.histories[len(p.histories)-1] }

func (p *partition) beginHistory(l *logmodel.Log) {
	p.histories = append(p.histories, l)
	p.deleted, p.reportedStart, p.producers = 0, 0, nil
}

func (w *Workload) addTopic(name string) *topic {
	t := &topic{name: name}
	for i := range int32(w.world.Partitions) {
		p := &partition{topic: t, index: i, histories: []*logmodel.Log{{}}, view: view{leader: -1, epoch: -1}}
		t.partitions = append(t.partitions, p)
	}
	w.locked(func() { w.topics = append(w.topics, t) })
	return t
}

func (w *Workload) partitions() (all []*partition) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.topics {
		all = append(all, t.partitions...)
	}
	return all
}

func (w *Workload) viewOf(p *partition) view {
	w.mu.Lock()
	defer w.mu.Unlock()
	return p.view
}

// present returns the nodes that are not absent.
func (w *Workload) present() []int32 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.DeleteFunc(w.world.nodes(), func(node int32) bool { return node == w.absent })
}

// anyNode returns the present nodes in turn.
func (w *Workload) anyNode() int32 {
	nodes := w.present()
	return nodes[w.clock.Add(1)%int64(len(nodes))]
}

func (w *Workload) refresh(c *client) {
	for _, node := range w.present() {
		_, _ = w.metadata(c, node) // The caller's next attempt fails if no node has answered.
	}
}

// metadata asks a node for all topics, and updates the views.
func (w *Workload) metadata(c *client, node int32) (*kmsg.MetadataResponse, error) {
	resp, err := ask[*kmsg.MetadataResponse](c, node, &kmsg.MetadataRequest{Version: 12})
	if err != nil {
		return nil, err
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, got := range resp.Topics {
		t := w.byID[got.TopicID]
		if t == nil || t.id != got.TopicID {
			continue
		}
		for _, part := range got.Partitions {
			if p := t.partitions[part.Partition]; part.LeaderEpoch >= p.epoch {
				p.view = view{leader: part.Leader, epoch: part.LeaderEpoch, replicas: part.Replicas}
			}
		}
	}
	return resp, nil
}

// create creates a topic with new settings, and waits until all present nodes know it.
func (w *Workload) create(t *topic) {
	s := w.world.drawSettings(w.dice, settings{})
	w.cluster.Note("create %s with %v", t.name, s.values)
	w.locked(func() { t.inForce, t.untiering = []settings{s}, false })

	asked := kmsg.CreateTopicsRequestTopic{Topic: t.name, NumPartitions: -1, ReplicationFactor: -1}
	for _, p := range t.partitions {
		assignment := kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: p.index, Replicas: w.world.drawReplicas(w.dice)}
		asked.ReplicaAssignment = append(asked.ReplicaAssignment, assignment)
	}
	for name, value := range s.values {
		asked.Configs = append(asked.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: new(value)})
	}
	req := &kmsg.CreateTopicsRequest{Version: 7, Topics: []kmsg.CreateTopicsRequestTopic{asked}, TimeoutMillis: serverTimeoutMs}
	w.persist(w.admin, "create "+t.name, func() error {
		resp, err := ask[*kmsg.CreateTopicsResponse](w.admin, w.anyNode(), req)
		if err != nil {
			return err
		}
		return codeError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage, kerr.TopicAlreadyExists)
	})

	w.persist(w.admin, "find "+t.name, func() error { return w.learnID(t) })
	w.refresh(w.admin)
}

func (w *Workload) learnID(t *topic) error {
	var id [16]byte
	for _, node := range w.present() {
		resp, err := w.metadata(w.admin, node)
		if err != nil {
			return err
		}
		i := slices.IndexFunc(resp.Topics, func(got kmsg.MetadataResponseTopic) bool { return *got.Topic == t.name && got.TopicID != t.id })
		if i < 0 {
			return fmt.Errorf("node %d does not know it", node)
		}
		id = resp.Topics[i].TopicID
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	t.id, w.byID[id] = id, t
	for _, p := range t.partitions {
		p.view = view{leader: -1, epoch: -1}
	}
	return nil
}

// settleTime is how long simulated brokers get to apply settings that they know, and to finish the work of the former ones.
const settleTime = 500 * time.Millisecond

// settle waits until all replicas are in sync. From then on, former histories and settings excuse nothing.
func (w *Workload) settle() {
	if !w.persist(w.admin, "bring all replicas in sync", w.whole) {
		return
	}

	changed := slices.ContainsFunc(w.topics, func(t *topic) bool { return len(t.inForce) > 1 })
	if changed && w.world.Simulated {
		time.Sleep(settleTime + w.world.MaxPause)
	}
	w.check()

	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.topics {
		if w.world.Simulated {
			t.inForce, t.untiering = []settings{t.settings()}, false
		}
		for _, p := range t.partitions {
			p.settled = len(p.histories) - 1
		}
	}
}

// whole returns an error unless every node reports all replicas in sync.
func (w *Workload) whole() error {
	for _, node := range w.world.nodes() {
		resp, err := w.metadata(w.admin, node)
		if err != nil {
			return err
		}
		if len(resp.Brokers) < w.world.Brokers || len(resp.Topics) < w.world.Topics {
			return errors.New("a broker or a topic is missing")
		}

		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if p.Leader < 0 || len(p.ISR) != w.world.Replicas || len(p.Replicas) != w.world.Replicas {
					return fmt.Errorf("%s-%d has leader %d, replicas %v and ISR %v", *t.Topic, p.Partition, p.Leader, p.Replicas, p.ISR)
				}
			}
		}
	}
	return nil
}
