// SPDX-License-Identifier: Apache-2.0

//go:build synctests || lint

// Goal: transactions on one, three and five nodes are committed or aborted as a whole,
// whatever fails and whatever their clients do. Method: a chain of two stages that consume,
// transform and produce; load.Txns describes the failures of its programs, and package
// history the anomalies.
package sim

import (
	"testing"
	"time"
)

func TestSimTransactionsOneNode(t *testing.T) {
	t.Parallel()
	runTxns(t, Config{Nodes: 1, Replicas: 1}, 1)
}

func TestSimTransactionsThreeNodes(t *testing.T) {
	t.Parallel()
	runTxns(t, Config{Nodes: 3, Replicas: 3}, 2)
}

func TestSimTransactionsFiveNodes(t *testing.T) {
	t.Parallel()
	runTxns(t, Config{Nodes: 5, Replicas: 3}, 1)
}

// runTxns tries seeds with clusters of one kind.
func runTxns(t *testing.T, cfg Config, few int) {
	cfg.DrawsSettings = true
	eachSeed(t, cfg, few, 2*cost, func(t *testing.T, c *Cluster) []string {
		w, wrong := c.runTxnsWithFaults(30 * time.Second)
		if w == nil {
			return wrong
		}
		t.Log(w)
		if w.Committed() < 20 {
			t.Errorf("only %d transactions were committed: too few for this test", w.Committed())
		}
		return wrong
	})
}
