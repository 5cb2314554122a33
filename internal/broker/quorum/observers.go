// SPDX-License-Identifier: Apache-2.0

package quorum

import (
	"slices"
	"sync"
	"time"

	"gregor/internal/broker/meta"
)

// Observer is a node that fetches the log from this one.
type Observer struct {
	Voter               // without endpoints
	Controller   bool   // it may become a voter
	Index        uint64 // of its log's last entry
	End          int64  // the offset after it
	LastFetch    time.Time
	LastCaughtUp time.Time // when it last had all committed entries; zero: never
}

// observerTable contains the nodes that fetch from this one.
//
// Concurrency: mu is a leaf.
type observerTable struct {
	mu   sync.Mutex
	seen map[uint64]*Observer // by Raft id
}

const (
	// observerTimeout is how long after its last request an observer is removed, as in Kafka.
	observerTimeout = 5 * time.Minute
	// maxObservers bounds the table; a cluster has fewer nodes.
	maxObservers = 10_000
)

func (w *observerTable) fetched(q FetchRequest, s *served, now time.Time) {
	v := Voter{ID: q.Node, Directory: q.Directory}
	id := v.RaftID()
	w.mu.Lock()
	defer w.mu.Unlock()
	o := w.seen[id]
	if o == nil {
		if w.seen == nil {
			w.seen = map[uint64]*Observer{}
		}
		w.forgetLocked(now)
		if len(w.seen) >= maxObservers {
			return
		}
		o = &Observer{Voter: v}
		w.seen[id] = o
	}
	o.Controller, o.Index, o.End, o.LastFetch = q.Controller, q.Index, q.At, now
	if q.Index >= s.index {
		o.LastCaughtUp = now
	}
}

func (w *observerTable) forgetLocked(now time.Time) {
	for id, o := range w.seen {
		if now.Sub(o.LastFetch) > observerTimeout {
			delete(w.seen, id)
		}
	}
}

// Observers returns the nodes that fetch from this one, sorted by id. On the leader these are
// all observers that can reach it.
func (n *Node) Observers() (out []Observer) {
	members := n.Membership()
	w := &n.observers
	w.mu.Lock()
	defer w.mu.Unlock()
	w.forgetLocked(time.Now())
	for id, o := range w.seen {
		if _, votes := members.Voter(id); !votes {
			out = append(out, *o)
		}
	}
	slices.SortFunc(out, func(a, b Observer) int {
		if a.ID != b.ID {
			return int(a.ID) - int(b.ID)
		}
		return slices.Compare(a.Directory[:], b.Directory[:])
	})
	return out
}

// Observer returns the observer with a node id and directory.
func (n *Node) Observer(id int32, dir meta.UUID) (Observer, bool) {
	n.observers.mu.Lock()
	defer n.observers.mu.Unlock()
	if o := n.observers.seen[RaftID(id, dir)]; o != nil {
		return *o, true
	}
	return Observer{}, false
}
