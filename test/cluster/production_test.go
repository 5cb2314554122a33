// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
)

const (
	// reactionTime is the time in which clients must be served again, or operators be told.
	reactionTime = 30 * time.Second
	// steadyTime is how long all probes must succeed for clients to count as served.
	steadyTime = 5 * time.Second
	// recoveryTime bounds the return to health, which has no promised time.
	recoveryTime = 2 * time.Minute
)

// TestProduction checks one rule for each fault: within 30 s either the probes are served again, or gregor doctor,
// the console and a shipped alert name the right node and cause. Without a fault they name nothing. Once a fault has
// ended, the cluster recovers without help, and has all acknowledged records.
// Method: each fault gets a new cluster (production_setup_test.go). Add new faults to production_faults_test.go.
func TestProduction(t *testing.T) {
	t.Run("NoFault", func(t *testing.T) {
		t.Parallel()
		p := startProduction(t)
		began := time.Now()
		time.Sleep(reactionTime)
		p.awaitHealth("without a fault")
		for _, w := range p.witnesses {
			for _, s := range w.since(began) {
				if s.err != nil || len(s.causes) > 0 {
					t.Errorf("without a fault, %s says %v", w.name, s)
					break
				}
			}
		}
		p.checkFeaturesWereUsed()
	})

	for _, f := range seeds.Shard(t, faults) {
		if f.short || !testing.Short() {
			t.Run(f.name, f.run)
		}
	}
}

func (f fault) run(t *testing.T) {
	t.Parallel()
	p := startProduction(t, f.setUp...)
	end := f.begin(p)
	began := time.Now()

	// The whole time passes in any case, because a fault may take a while to hurt and a remedy may not last.
	time.Sleep(reactionTime + steadyTime)
	clientsAfter, clientsNotServed := servedAfter(p.probes.clients, began)
	servicesAfter, servicesNotServed := servedAfter(p.probes.services, began)
	notServed := errors.Join(clientsNotServed, servicesNotServed)
	if notServed == nil {
		t.Logf("clients are served after %.0f s, and services after %.0f s", clientsAfter.Seconds(), servicesAfter.Seconds())
	}

	notNamed := f.checkWitnesses(p, began)
	switch {
	case notServed != nil && notNamed != nil:
		t.Errorf("the probes are not served, and the fault is not named:\n%v\n%v", notServed, notNamed)
	case clientsNotServed != nil && f.mustServe && !testing.Short():
		t.Errorf("clients must be served:\n%v", clientsNotServed)
	case notNamed != nil && f.mustName:
		t.Errorf("the fault must be named:\n%v", notNamed)
	case notServed != nil || (notNamed != nil && len(f.kinds) > 0):
		t.Logf("the rule holds, although:\n%v", errors.Join(notServed, notNamed))
	}

	f.checkVerdict(p, began)

	end()
	p.awaitHealth("after the fault")
	p.probes.checkAcknowledged()
	p.checkTransactionsComplete()
}

// checkTransactionsComplete finds decided transactions that hang. The probes would not, because each takes a new id.
func (p *production) checkTransactionsComplete() {
	err := await.Success(reactionTime, func() error {
		if list := p.run("txn list"); bytes.Contains(list, []byte("Prepare")) {
			return fmt.Errorf("transactions are not completed:\n%s", list)
		}
		return nil
	})
	if err != nil {
		p.t.Error(err)
	}
}

// checkWitnesses returns an error unless all have named the fault in time, and still do. Blaming a healthy node fails
// the test even if clients are served.
func (f fault) checkWitnesses(p *production, began time.Time) error {
	var silent []error
	for _, w := range p.witnesses {
		statements := w.since(began)
		if len(statements) == 0 {
			silent = append(silent, fmt.Errorf("%s has not responded", w.name))
			continue
		}

		last := statements[len(statements)-1]
		if slices.ContainsFunc(last.causes, f.blamesAnother) {
			p.t.Errorf("%s blames another node than %v: %v", w.name, f.nodes, last)
		}
		first := slices.IndexFunc(statements, f.namedIn)
		if !f.namedIn(last) {
			silent = append(silent, fmt.Errorf("%s does not name %v of nodes %v, but says %v", w.name, f.kinds, f.nodes, last))
			continue
		}
		after := statements[first].answered.Sub(began)
		p.t.Logf("%s names it after %.0f s", w.name, after.Seconds())
		if after > reactionTime {
			silent = append(silent, fmt.Errorf("%s is too late: %v", w.name, statements[:first+1]))
		}
	}
	return errors.Join(silent...)
}

func (f fault) namedIn(s statement) bool {
	return slices.ContainsFunc(s.causes, func(c cause) bool {
		return !c.pending && slices.Contains(f.kinds, c.Kind) && (len(c.Nodes) > 0 || f.atNoNode) && !f.blamesAnother(c)
	})
}

// blamesAnother ignores symptoms, such as a replica that is behind, which healthy nodes may have too.
func (f fault) blamesAnother(c cause) bool {
	isFault := slices.ContainsFunc(faults, func(other fault) bool { return slices.Contains(other.kinds, c.Kind) })
	return isFault && !c.pending && slices.ContainsFunc(c.Nodes, func(id int) bool { return !slices.Contains(f.nodes, id) })
}

// awaitHealth waits until all replicas are in sync, the probes are served, and no witness names a node.
func (p *production) awaitHealth(when string) {
	p.t.Helper()
	began := time.Now()
	p.awaitBrokers(len(p.nodes))
	err := await.Success(recoveryTime, func() error {
		for _, w := range p.witnesses {
			statements := w.since(began)
			if len(statements) == 0 {
				return fmt.Errorf("%s has not responded", w.name)
			}
			last := statements[len(statements)-1]
			if last.err != nil || slices.ContainsFunc(last.causes, func(c cause) bool { return len(c.Nodes) > 0 }) {
				return fmt.Errorf("%s says %v", w.name, last)
			}
		}
		_, err := servedAfter(slices.Concat(p.probes.clients, p.probes.services), began)
		return err
	})
	if err != nil {
		p.t.Fatalf("the cluster is not healthy %s: %v", when, err)
	}
	p.t.Logf("healthy %s within %.0f s", when, time.Since(began).Seconds())
}
