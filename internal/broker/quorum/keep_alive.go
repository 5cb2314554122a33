// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"slices"
	"sync"
	"time"

	"go.etcd.io/raft/v3"
	pb "go.etcd.io/raft/v3/raftpb"
)

// Encoding or applying a change of tens of thousands of partitions can occupy the loop for longer than an
// election timeout if processors are scarce. The next leader would decide on the same change and lose its
// leadership in the same way. So a timer sends heartbeats, or the responses to them, while the loop computes.
// While the loop waits for the disk, it does so only as long as slow_disks.go allows.
//
// Raft does not check for a majority meanwhile, but leases rely on that check (controllerapi). So a leader
// that computes counts as stalled from the time when it last heard from a majority.

// keepAlive is that timer.
//
// Concurrency: mu guards all fields, and is taken before that of the diskMonitor.
type keepAlive struct {
	mu        sync.Mutex
	timer     *time.Timer
	last      time.Time // of the last tick or message of the timer
	computing bool
	until     time.Time // when the timer gives up; zero: never
	status    raft.BasicStatus
	voters    []uint64
	responses map[uint64]time.Time // the last of each voter that arrived while the loop computed
}

// received notes a message before the loop gets it.
func (k *keepAlive) received(m *pb.Message) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.computing && m.GetType() == pb.MsgHeartbeatResp && m.GetTerm() == k.status.GetTerm() && slices.Contains(k.voters, m.GetFrom()) {
		if k.responses == nil {
			k.responses = map[uint64]time.Time{}
		}
		k.responses[m.GetFrom()] = time.Now()
	}
}

// withContacts adds the responses that a busy loop has not seen, without which the voters would seem out of contact.
func (k *keepAlive) withContacts(d Description) Description {
	k.mu.Lock()
	defer k.mu.Unlock()
	d.Voters = slices.Clone(d.Voters)
	for i, v := range d.Voters {
		if at := k.responses[v.ID]; d.Leading && at.After(v.LastFetch) {
			d.Voters[i].LastFetch = at
		}
	}
	return d
}

// superfluous tells whether to drop a heartbeat or its response, because many wait for a busy loop. They would fill its
// queue, which blocks the connections, so that received would see no more responses.
func (n *Node) superfluous(m *pb.Message) bool {
	if len(n.calls) < maxCalls/8 || (m.GetType() != pb.MsgHeartbeat && m.GetType() != pb.MsgHeartbeatResp) {
		return false
	}

	k := &n.keepAlive
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.computing && m.GetTerm() == k.status.GetTerm()
}

// confirmedAt returns when a leader last had responses of a majority; now for other nodes.
func (k *keepAlive) confirmedAt(now time.Time) time.Time {
	if k.status.Lead != k.status.ID {
		return now
	}
	var times []time.Time
	for _, v := range k.voters {
		if v == k.status.ID {
			times = append(times, now)
		} else {
			times = append(times, k.responses[v])
		}
	}
	slices.SortFunc(times, time.Time.Compare)
	return times[(len(times)-1)/2]
}

// ticked notes that Raft has had the chance to send heartbeats itself.
func (k *keepAlive) ticked() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.last = time.Now()
}

// compute runs work that does not use the disk, on the loop.
func (n *Node) compute(work func()) { n.keepAliveDuring(work, time.Time{}) }

func (n *Node) keepAliveDuring(work func(), until time.Time) {
	k := &n.keepAlive
	k.mu.Lock()
	k.computing = true
	k.until = until
	k.status = n.core.rn.BasicStatus()
	k.voters = n.core.conf.GetVoters()
	due := n.heartbeatInterval() - time.Since(k.last)
	if k.timer == nil {
		k.timer = time.AfterFunc(due, n.sendKeepAlives)
	} else {
		k.timer.Reset(due)
	}
	k.mu.Unlock()
	defer func() {
		k.mu.Lock()
		defer k.mu.Unlock()
		k.computing = false
		k.timer.Stop()
	}()
	work()
}

func (n *Node) heartbeatInterval() time.Duration {
	return n.cfg.Tick * time.Duration(n.cfg.HeartbeatTicks)
}

func (n *Node) sendKeepAlives() {
	k := &n.keepAlive
	k.mu.Lock()
	defer k.mu.Unlock()
	if !k.computing || (!k.until.IsZero() && time.Now().After(k.until)) {
		return
	}
	n.disk.progressed(k.confirmedAt(time.Now()))
	n.send(keepAlives(k.status, k.voters))
	k.last = time.Now()
	k.timer.Reset(n.heartbeatInterval())
}

// keepAlives returns messages that say nothing about the log or the vote: a heartbeat's commit index is 0.
func keepAlives(st raft.BasicStatus, voters []uint64) (all []*pb.Message) {
	for _, to := range voters {
		m := &pb.Message{From: new(st.ID), To: new(to), Term: new(st.GetTerm())}
		switch {
		case to == st.ID:
			continue
		case st.Lead == st.ID:
			m.Type = pb.MsgHeartbeat.Enum()
		case st.Lead == to:
			m.Type = pb.MsgHeartbeatResp.Enum()
		default:
			continue
		}
		all = append(all, m)
	}
	return all
}
