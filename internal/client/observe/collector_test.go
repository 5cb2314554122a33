// SPDX-License-Identifier: Apache-2.0

package observe

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/diagnose/diagnosis"
)

// No request is sent, since it would wait for a controller: the collector has no client.
func TestLostMajorityIsNamedAfterAnElectionsTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCollector(nil, DefaultTolerance)
		c.brokers = []*broker{{}, {}, {}}
		c.brokers[0].NoController, c.brokers[1].Silent, c.brokers[2].Silent = true, true, true
		for i, want := range []bool{false, false, true} {
			if got := c.fetchQuorum(t.Context(), nil).Leaderless; got != want {
				t.Errorf("snapshot %d: leaderless = %v, want %v", i, got, want)
			}
			time.Sleep(interval)
		}
	})
}

func TestTransactionStaysWhileItsCoordinatorMoves(t *testing.T) {
	open := []Transaction{{TransactionalID: "a"}}
	old, next := &broker{transactions: open}, &broker{}
	for _, step := range []struct {
		name   string
		change func()
		want   int
	}{
		{"the coordinator is silent", func() { old.Silent, next.listed = true, true }, 1},
		{"its successor loads", func() { old.Fenced, next.listed = true, false }, 1},
		{"its successor lists it", func() { next.listed, next.transactions = true, open }, 1},
		{"it has ended", func() { next.transactions = nil }, 0},
	} {
		step.change()
		if got := openTransactions([]*broker{old, next}); len(got) != step.want {
			t.Errorf("%s: %d open transactions, want %d", step.name, len(got), step.want)
		}
	}
}

func TestBrokerThatIsCutOffIsNotAskedAboutTheCluster(t *testing.T) {
	c := &collector{brokers: []*broker{{}, {}, {}, {}}}
	c.brokers[0].NoController, c.brokers[0].MetadataVersion = true, 9
	c.brokers[2].MetadataVersion = 9
	c.brokers[3].Silent, c.brokers[3].MetadataVersion = true, 10
	if got := c.bestInformed(); got != c.brokers[2] {
		t.Errorf("got %+v, want the one that responds, has a controller and the newest metadata", got.Broker)
	}
}

func TestGroupOfSilentCoordinatorDoesNotKeepUp(t *testing.T) {
	c := newCollector(nil, DefaultTolerance)
	watch(c, 100, committedAt(5), 5)
	c.brokers[0].Silent = true

	s := &Snapshot{Topics: c.last.Topics}
	c.buildGroups(s)
	if got := s.Groups[0].Verdict; got != diagnosis.Unavailable {
		t.Errorf("verdict = %q, want %q", got, diagnosis.Unavailable)
	}
}
