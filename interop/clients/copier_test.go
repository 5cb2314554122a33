//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"testing"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestMessageCopier: two of Kafka's transactional message copiers read a topic as one group and
// abort a third of their transactions, while they and the brokers are killed. The copy has each
// message once, and the copiers end without being stopped.
func TestMessageCopier(t *testing.T) {
	t.Parallel()
	n := 4000 * fixture.Rounds(t)
	brokers := fixture.OwnCluster(t, fixture.Nodes(t))
	in, out, group := fixture.NewTopic(t, "in"), fixture.NewTopic(t, "out"), fixture.Name(t, "copy")
	fixture.Franz.Run(t, "produce", "topic="+in, fmt.Sprintf("n=%d", n), "idempotent=1", "keyed=1", "size=50")

	var copiers [2]*fixture.Program
	restarts := 0
	start := func(k int) {
		copiers[k] = fixture.Launch(t, "copier", fixture.JavaCommand("org.apache.kafka.tools.TransactionalMessageCopier",
			"--broker-list", fixture.Bootstrap(t), "--input-topic", in, "--input-partition", "0", "--output-topic", out,
			"--consumer-group", group, "--transactional-id", fmt.Sprintf("%s-%d", group, k), "--transaction-size", "40",
			"--transaction-timeout", "20000", "--enable-random-aborts", "--group-mode", "--use-group-metadata"))
	}
	ended := func(k int) bool {
		for {
			select {
			case _, running := <-copiers[k].Lines:
				if running {
					continue
				}
				_ = copiers[k].Wait()
				return true
			default:
				return false
			}
		}
	}
	supervise := func() {
		for k, p := range copiers {
			if !ended(k) {
				continue
			}
			if p.Wait() != nil {
				t.Logf("copier %d: %v %.300s", k, p.Wait(), p.Stderr.String())
			}
			restarts++
			start(k)
		}
	}
	kill := func(k int) func() {
		return func() {
			copiers[k].Kill()
			start(k)
		}
	}
	start(0)
	start(1)
	faults := []func(){brokers.Kill, kill(0), brokers.Kill, kill(1)}
	for range fixture.Rounds(t) - 1 {
		faults = append(faults, brokers.Kill, kill(0), brokers.Kill, kill(1))
	}
	fixture.AwaitWithFaults(t, out, n, supervise, faults...)
	await.Until(t, "the copiers end", func() (bool, string) { a, b := ended(0), ended(1); return a && b, "" })
	for k, p := range copiers {
		if p.Wait() != nil {
			t.Errorf("copier %d: %v\n%s", k, p.Wait(), p.Stderr.String())
		}
	}
	fixture.WantNumbers(t, out, n)
	t.Logf("%d messages on %d nodes, %d faults, %d restarts", n, len(brokers.Nodes), len(faults), restarts)
}
