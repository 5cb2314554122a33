// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/protocol/internaltopic"
)

// Changes of membership with Kafka's administrative requests, while other faults are
// active: controllers are removed from the voters and added again, brokers are drained,
// unregistered and replaced, and replicas are reassigned.
//
// A change that cannot be finished at once, because of another fault, is pending: it is
// retried all the time, and must succeed once all faults have ended.

// requestTimeout is the timeout of an administrative request.
const requestTimeout = 4 * time.Second

// drainTimeout is how long a broker has to hand over its replicas before the operator cancels the
// drain.
const drainTimeout = 20 * time.Second

// pendingChange is a change that is not finished.
type pendingChange struct {
	what string
	// retry continues the change and returns whether it is finished.
	retry func() (done bool, err error)
}

// finishPending retries the pending changes, and returns an error if some are not finished.
func (c *Cluster) finishPending() (last error) {
	c.pending = slices.DeleteFunc(c.pending, func(d pendingChange) bool {
		done, err := d.retry()
		if done {
			c.Note("done: %s", d.what)
		} else if err != nil {
			last = fmt.Errorf("%s: %w", d.what, err)
		} else {
			last = errors.New(d.what)
		}
		return done
	})
	return last
}

// AwaitWhole waits until no change is pending, every replica is in sync, none is being moved,
// and every broker is in service.
func (c *Cluster) AwaitWhole(d time.Duration) error {
	for limit := time.Now().Add(d); ; time.Sleep(100 * time.Millisecond) {
		err := c.finishPending()
		if err == nil {
			err = c.checks.whole(len(c.brokers()))
		}
		if err == nil || time.Now().After(limit) {
			return err
		}
	}
}

// whole returns an error that says why a cluster of that many brokers is not whole.
func (c *checks) whole(brokers int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest == nil {
		return errors.New("there are no metadata")
	}
	n := 0
	for b := range c.newest.Brokers() {
		if b.Active() {
			n++
		}
	}
	if n != brokers {
		return fmt.Errorf("%d of %d brokers are in service", n, brokers)
	}
	for t := range c.newest.Topics() {
		for i, p := range t.Partitions() {
			if len(p.ISR) != len(p.Replicas) || p.Leader < 0 || len(p.Adding)+len(p.Removing) > 0 {
				return fmt.Errorf("%s-%d: leader %d, replicas %v, in sync %v, adding %v, removing %v", t.Name, i, p.Leader, p.Replicas, p.ISR, p.Adding, p.Removing)
			}
		}
	}
	return nil
}

// hosts returns whether a broker has a replica by the newest metadata.
func (c *checks) hosts(id int32) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest == nil {
		return true
	}
	for t := range c.newest.Topics() {
		for _, p := range t.Partitions() {
			if slices.Contains(p.Replicas, id) {
				return true
			}
		}
	}
	return false
}

// keeps returns whether, by the newest metadata, a broker has a replica of a log that is not being removed.
func (c *checks) keeps(id int32, log string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest == nil {
		return false
	}
	for t := range c.newest.Topics() {
		for i, p := range t.Partitions() {
			if fmt.Sprintf("%s-%d", t.Name, i) == log {
				return slices.Contains(p.Replicas, id) && !slices.Contains(p.Removing, id)
			}
		}
	}
	return false
}

// topic returns a topic from the newest metadata, or nil.
func (c *checks) topic(name string) *meta.Topic {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.newest == nil {
		return nil
	}
	return c.newest.Topic(name)
}

// operator calls f with an admin client that gives up after a few attempts.
func (c *Cluster) operator(f func(ctx context.Context, client *kgo.Client) error) error {
	if c.admin == nil {
		c.admin = c.Client(kgo.RequestRetries(3))
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	return f(ctx, c.admin)
}

// quorum requests the voters and the observers of the quorum.
func (c *Cluster) quorum() (voters, observers []kmsg.DescribeQuorumResponseTopicPartitionReplicaState, err error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	req.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: internaltopic.Metadata, Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
	}
	err = c.operator(func(ctx context.Context, client *kgo.Client) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
			return err
		}
		if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
			return errors.New("a response without the partition")
		}
		p := resp.Topics[0].Partitions[0]
		voters, observers = p.CurrentVoters, p.Observers
		return kerr.ErrorForCode(p.ErrorCode)
	})
	return voters, observers, err
}

func of(rs []kmsg.DescribeQuorumResponseTopicPartitionReplicaState, id int32) *kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
	var found *kmsg.DescribeQuorumResponseTopicPartitionReplicaState
	for i := range rs {
		if r := &rs[i]; r.ReplicaID == id && (found == nil || r.LastFetchTimestamp > found.LastFetchTimestamp) {
			found = r
		}
	}
	return found
}

func (c *Cluster) removeVoter(id int32, directory [16]byte) error {
	req := kmsg.NewPtrRemoveRaftVoterRequest()
	req.VoterID, req.VoterDirectoryID = id, directory
	return c.operator(func(ctx context.Context, client *kgo.Client) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

func (c *Cluster) addVoter(m *machine, directory [16]byte) error {
	req := kmsg.NewPtrAddRaftVoterRequest()
	req.VoterID = m.id
	req.VoterDirectoryID = directory
	req.TimeoutMillis = int32(requestTimeout.Milliseconds())
	l := kmsg.NewAddRaftVoterRequestListener()
	l.Name = "CONTROLLER"
	l.Host = m.host.IP()
	l.Port = 9093
	req.Listeners = append(req.Listeners, l)
	return c.operator(func(ctx context.Context, client *kgo.Client) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
}

// restoreVote makes a controller a voter again, with the id of its present directory. In
// clusters where controllers join by themselves it only checks.
func (c *Cluster) restoreVote(m *machine) (done bool, err error) {
	voters, observers, err := c.quorum()
	if err != nil {
		return false, err
	}
	voter, observer := of(voters, m.id), of(observers, m.id)
	// A controller may have been an observer with another directory id, which the leader
	// reports for a while. The one that fetched last counts.
	fresh := observer != nil && (voter == nil ||
		(observer.ReplicaDirectoryID != voter.ReplicaDirectoryID && observer.LastFetchTimestamp > voter.LastFetchTimestamp-10_000))
	switch {
	case m.id == c.lostDiskID && !fresh && voter != nil && voter.ReplicaDirectoryID == c.lostDirectory:
		return false, fmt.Errorf("the voter %d is still the one with the lost disk, of the voters %d", m.id, len(voters))
	case voter != nil && !fresh:
		return true, nil
	case c.joins():
		return false, fmt.Errorf("node %d has not joined by itself, of the voters %d", m.id, len(voters))
	case voter != nil:
		return false, errors.Join(errors.New("the voter is the one with its old directory"), c.removeVoter(m.id, voter.ReplicaDirectoryID))
	case observer == nil:
		return false, errors.New("it does not fetch the metadata log")
	default:
		return false, errors.Join(errors.New("it does not vote yet"), c.addVoter(m, observer.ReplicaDirectoryID))
	}
}

// joins returns whether controllers join by themselves in this cluster.
func (c *Cluster) joins() bool { return c.cfg.Seed%3 == 0 }

// quorumIsWhole returns whether all controllers are voters: only then may a fault remove one.
func (c *Cluster) quorumIsWhole() bool { return len(c.pending) == 0 && !c.voteRemoved }

// removeVote removes a controller, perhaps the active one, from the voters, and adds it again
// afterwards.
func removeVote(c *Cluster) (string, func()) {
	m := c.some(1)[0]
	if m.plain || !c.quorumIsWhole() {
		return "", nil
	}
	voters, _, err := c.quorum()
	v := of(voters, m.id)
	if err != nil || v == nil || len(voters) < c.cfg.Nodes {
		return "", nil
	}
	err = c.removeVoter(m.id, v.ReplicaDirectoryID) // after an error it may be removed too
	c.voteRemoved = true
	return fmt.Sprintf("node %d (%v)", m.id, err), func() {
		c.voteRemoved = false
		restore := func() (bool, error) { return c.restoreVote(m) }
		c.pending = append(c.pending, pendingChange{fmt.Sprintf("node %d votes again", m.id), restore})
	}
}

// reassign moves one partition to other brokers, or to the same in another order, and cancels
// half of the reassignments.
func reassign(c *Cluster) (string, func()) {
	name := []string{"t", "t", internaltopic.Offsets}[c.random.IntN(3)]
	t := c.checks.topic(name)
	var to []int32
	for _, m := range c.some(len(c.machines)) {
		if m != c.leaving && len(to) < c.cfg.Replicas {
			to = append(to, m.id)
		}
	}
	if t == nil || len(to) < c.cfg.Replicas {
		return "", nil
	}
	n := int32(0)
	for range t.Partitions() {
		n++
	}
	p, back := c.random.Int32N(n), c.random.IntN(2) == 0
	ask := func(to []int32) error {
		return c.operator(func(ctx context.Context, client *kgo.Client) error {
			req := kadm.AlterPartitionAssignmentsReq{}
			req.Assign(name, p, to)
			resp, err := kadm.NewClient(client).AlterPartitionAssignments(ctx, req)
			if err != nil {
				return err
			}
			return resp.Error()
		})
	}
	err := ask(to)
	return fmt.Sprintf("%s-%d to %v (%v)", name, p, to, err), func() {
		if back {
			c.Note("reassign: cancelled (%v)", ask(nil))
		}
	}
}

// leave drains a broker that is no controller, unregisters it, and lets it return with an
// empty disk, as a new machine. If it cannot be drained in time it stays.
func leave(c *Cluster) (string, func()) {
	var m *machine
	for _, x := range c.some(len(c.machines)) {
		if x.plain {
			m = x
		}
	}
	if m == nil || m.process == nil || !c.quorumIsWhole() {
		return "", nil
	}
	if err := c.drain(m, true); err != nil {
		return "", nil
	}
	c.leaving = m
	return fmt.Sprintf("node %d is drained", m.id), func() {
		until := time.Now().Add(drainTimeout)
		c.pending = append(c.pending, pendingChange{fmt.Sprintf("node %d is drained and replaced", m.id), func() (bool, error) {
			switch {
			case m.process == nil:
				return false, errors.New("it is down") // by another fault
			case c.checks.hosts(m.id) && time.Now().Before(until):
				return false, errors.New("it still has replicas")
			case !c.checks.hosts(m.id) && c.leaving == m:
				if err := c.unregister(m); err != nil {
					return false, err
				}
			}
			c.leaving = nil
			err := c.drain(m, false)
			return err == nil, err
		}})
	}
}

// unregister stops a broker and removes its registration; its machine then boots with an
// empty disk.
func (c *Cluster) unregister(m *machine) error {
	m.stop()
	defer m.restart()
	req := kmsg.NewPtrUnregisterBrokerRequest()
	req.BrokerID = m.id
	err := c.operator(func(ctx context.Context, client *kgo.Client) error {
		resp, err := req.RequestWith(ctx, client)
		if err != nil {
			return err
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	if err == nil || errors.Is(err, kerr.BrokerIDNotRegistered) {
		m.mem = vfs.NewMem()
		c.Note("node %d is unregistered and returns with an empty disk", m.id)
		return nil
	}
	return err
}

func (c *Cluster) drain(m *machine, on bool) error {
	op, value := kadm.SetConfig, "true"
	if !on {
		op = kadm.DeleteConfig
	}
	return c.operator(func(ctx context.Context, client *kgo.Client) error {
		changes := []kadm.AlterConfig{{Op: op, Name: "gregor.broker.drain", Value: &value}}
		resp, err := kadm.NewClient(client).AlterBrokerConfigs(ctx, changes, m.id)
		if err != nil {
			return err
		}
		for _, r := range resp {
			err = errors.Join(err, r.Err)
		}
		return err
	})
}
