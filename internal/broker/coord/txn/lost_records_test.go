// SPDX-License-Identifier: Apache-2.0

package txn

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord"
)

// lose loads a new shard from the log without its last n records.
func (r *rig) lose(n int) {
	r.log = r.log[:len(r.log)-n]
	r.committed = len(r.log)
	r.waits, r.orders = nil, nil
	r.s = r.replay(len(r.log))
	r.s.Lost(int64(len(r.log)), int64(len(r.log)+n))
	r.carry(0, r.s.Loaded(r.now))
}

func (r *rig) resolve(id string, f Found) {
	r.t.Helper()
	r.want(r.call(func(coord.Ticket) coord.Result { return r.s.Resolve(r.now, id, f) }), nil)
}

// While an id is in doubt nobody may act on what is left of it, and a record that
// follows what was lost ends the doubt.
func TestDoubtHoldsEverythingUp(t *testing.T) {
	t.Parallel()
	for _, state := range []State{Empty, Ongoing, PrepareCommit} {
		r := newRig(t)
		p := r.mustInit("a")
		if state != Empty {
			r.want(r.add("a", p, 2, 0, part("t", 1)), nil)
		}
		if state == PrepareCommit {
			r.want(r.end("a", p, 2, true), nil)
		}
		r.mustInit("b")
		r.lose(1) // b's: but who knows
		if len(r.orders) != 0 || len(r.s.InDoubt()) != 1 {
			t.Fatalf("%s: orders %v, in doubt %v", state, r.orders, r.s.InDoubt())
		}
		r.pass(time.Hour)
		r.want(r.init("a", nil), kerr.CoordinatorLoadInProgress)
		r.want(r.add("a", p, 2, time.Second, part("t", 1)), kerr.CoordinatorLoadInProgress)
		r.want(r.end("a", p, 2, true), kerr.CoordinatorLoadInProgress)
		r.want(r.call(func(coord.Ticket) coord.Result {
			return r.s.Verify("a", p, []Partition{part("t", 1)})
		}), kerr.CoordinatorLoadInProgress)
		r.state("a", state)
		r.mustInit("b") // of which nothing is left

		before := len(r.log)
		r.carry(0, coord.Result{Records: []coord.Record{record(r.s.Describe("a"))}})
		if len(r.s.InDoubt()) != 0 || len(r.log) != before+1 {
			t.Errorf("%s: a later record does not end the doubt", state)
		}
	}
}

func TestResolve(t *testing.T) {
	t.Parallel()
	open := []Partition{part("t", 2), part("t", 1)}
	for _, c := range []struct {
		name      string
		left      State // of what the log still has, of a producer with epoch 0
		found     Found
		state     State // then
		goesOn    bool  // the producer
		committed bool
	}{
		{"nothing was lost", CompleteCommit, Found{Epoch: 1}, CompleteCommit, true, false},
		{"the end of the markers was lost", PrepareCommit, Found{Epoch: 1}, CompleteCommit, true, false},
		{"a later transaction is open", CompleteCommit, Found{Open: open, Epoch: 1}, PrepareAbort, false, false},
		{"a later transaction is over", CompleteCommit, Found{Epoch: 2}, CompleteAbort, false, false},
		{"partitions were added", Ongoing, Found{Open: open, Epoch: 0}, PrepareAbort, false, false},
		{"the decision was lost", Ongoing, Found{Open: open[:1], Epoch: 1, Committed: true}, PrepareCommit, false, true},
		{"the transaction was not written to", Ongoing, Found{Epoch: NoEpoch}, Ongoing, true, false},
		{"the transaction is open", Ongoing, Found{Open: open[1:], Epoch: 0}, Ongoing, true, false},
		{"the transaction is over", Ongoing, Found{Epoch: 1}, CompleteAbort, false, false},
	} {
		r := newRig(t)
		p := r.mustInit("a")
		r.want(r.add("a", p, 2, 0, part("t", 1)), nil)
		if c.left != Ongoing {
			p = r.want(r.end("a", p, 2, true), nil).(coord.Producer)
		}
		if c.left == CompleteCommit {
			r.complete()
		}
		r.mustInit("b")
		r.lose(1)
		r.resolve("a", c.found)
		r.state("a", c.state)
		if len(r.orders) != min(1, len(c.found.Open)) && c.state != Ongoing {
			t.Errorf("%s: orders %v", c.name, r.orders)
		}
		if len(r.orders) > 0 {
			if o := r.orders[0]; o.Commit != c.committed || len(o.Partitions) != len(c.found.Open) || o.Epoch != Fencing {
				t.Errorf("%s: order %+v", c.name, o)
			}
			r.complete()
		}
		_, err := r.outcome(r.add("a", p, 2, 0, part("t", 5)))
		if (err == nil) != c.goesOn {
			t.Errorf("%s: the producer goes on: %v", c.name, err)
		}
		if err == nil {
			r.want(r.end("a", p, 2, true), nil)
			r.complete()
		}
		// Epochs may be lost that another instance has.
		if next := r.mustInit("a"); next.ID == p.ID || next.Epoch != 0 {
			t.Errorf("%s: the next instance is %+v, after %+v", c.name, next, p)
		}
		if again := r.mustInit("a"); again.Epoch != 1 {
			t.Errorf("%s: the one after is %+v", c.name, again)
		}
		r.resolve("a", Found{Open: open}) // comes late
		r.state("a", Empty)
	}
}
