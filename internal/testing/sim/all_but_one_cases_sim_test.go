// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

package sim

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/load"
)

// stallCase is a history in which one rule of gregor.flush.replicas=all-but-one decides. It begins when the disk of
// stalled has hung for two seconds. That broker leads some of the partitions, and a and b are the other two.
type stallCase struct {
	*stallRound
	a, b *machine
	load *load.Load
}

var stallCases = []struct {
	name string
	run  func(stallCase) error
}{
	{"the stalled one starts first", func(s stallCase) error {
		s.losePower(s.stalled, s.a, s.b)
		return errors.Join(s.expectLeaders(false, s.stalled), s.expectLeaders(true, s.b))
	}},
	{"the stalled one is back within its session", func(s stallCase) error {
		s.losePower(s.a, s.b, s.stalled)
		s.stalled.restart()
		time.Sleep(time.Second)
		return errors.Join(s.expectLeaders(false), s.expectLeaders(true, s.a))
	}},
	{"its first start fails", func(s stallCase) error {
		s.losePower(s.stalled, s.a, s.b)
		s.failStart(s.stalled, (*machine).stop)
		return s.expectLeaders(false, s.stalled)
	}},
	{"each is back alone, and it was the last leader", func(s stallCase) error {
		s.losePower(s.stalled, s.a, s.b)
		for _, m := range []*machine{s.a, s.b} { // Each reports its loss, so that the ELR is empty when the third returns.
			if err := s.expectLeaders(false, m); err != nil {
				return err
			}
			m.stop()
		}
		return s.expectLeaders(false, s.stalled)
	}},
	{"it is turned off during the stall", func(s stallCase) error {
		if err := errors.Join(s.setFlush(s.a, ""), s.expectCommits(false, s.a)); err != nil {
			return err
		}
		s.losePower(s.stalled, s.a, s.b)
		return errors.Join(s.expectLeaders(false, s.stalled), s.expectLeaders(true, s.b))
	}},
	{"a leader does not learn that it is turned off", func(s stallCase) error {
		s.keepMetadataFrom(s.a)
		if err := errors.Join(s.setFlush(s.b, config.FlushAll), s.expectCommits(true, s.a)); err != nil {
			return err
		}
		s.losePower(s.stalled, s.a, s.b)
		s.net.HealAll()
		return errors.Join(s.expectLeaders(false, s.stalled), s.expectLeaders(true, s.b))
	}},
}

func (s stallCase) losePower(victims ...*machine) {
	for _, m := range victims {
		m.cutPower(losesAllUnsynced)
	}
}

// expectLeaders starts brokers, and checks five seconds later that all partitions have running leaders, or that none has.
func (s stallCase) expectLeaders(want bool, starting ...*machine) error {
	for _, m := range starting {
		time.Sleep(3 * time.Second)
		m.restart()
	}
	time.Sleep(5 * time.Second)

	wrong := s.partitionsWhere(func(p *meta.Partition) bool {
		return (p.Leader != meta.NoLeader && s.machines[p.Leader-1].serving()) != want
	})
	for k, p := range wrong {
		return fmt.Errorf("%s has the leader %d after the start of %s; a running one is wanted: %v", k, p.Leader, names(starting), want)
	}
	return nil
}

func (s stallCase) begin() error {
	time.Sleep(time.Second)
	if err := s.setFlush(s.a, config.FlushAllButOne); err != nil { // This changes nothing if the topic was created with it.
		return err
	}
	time.Sleep(time.Second)
	s.endStall = s.stalled.stall()
	before := s.load.Acknowledged()
	time.Sleep(2 * time.Second)
	if acknowledged := s.load.Acknowledged() - before; acknowledged < 200 {
		return fmt.Errorf("%d of about 300 records are acknowledged during the stall", acknowledged)
	}
	return nil
}

const stallCaseCost = 2 * cost

// The usual run has the first case alone, and the rounds meet the others by chance.
func TestSimAllButOneCases(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 1, stallCaseCost) {
		history := stallCases[seed%uint64(len(stallCases))]
		t.Run(history.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cfg := stallConfig(seed)
				cfg.AllButOne = seed/uint64(len(stallCases))%2 == 1 // Otherwise the topic gets the setting under load.
				one(t, cfg, func(_ *testing.T, c *Cluster) []string { return runStallCase(c, history.run) })
			})
		})
	}
}

func runStallCase(c *Cluster, history func(stallCase) error) []string {
	w, err := c.load()
	if err != nil {
		return []string{err.Error()}
	}
	s := stallCase{stallRound: &stallRound{Cluster: c}, load: w}
	brokers := s.someBrokers(3)
	s.stalled, s.a, s.b = brokers[0], brokers[1], brokers[2]

	return underLoad(c, w, func() error {
		err := s.begin()
		if s.endStall != nil {
			defer s.endStall()
		}
		if err != nil {
			return err
		}
		if err := history(s); err != nil {
			return err
		}
		s.startAll()
		return s.makeWhole()
	})
}
