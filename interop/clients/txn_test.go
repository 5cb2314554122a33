//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"testing"

	"gregor/interop/fixture"
)

// Transactional clients copy a topic, consuming, producing and committing offsets in transactions,
// of which every fourth is aborted, while the broker and the copiers are killed. A read_committed
// consumer of each library then finds each input once in the copy.
func TestExactlyOnce(t *testing.T) {
	t.Parallel()
	const n = 4000
	for _, c := range []fixture.Client{fixture.Java, fixture.Confluent, fixture.Franz} {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			brokers := fixture.OwnCluster(t, fixture.Nodes(t))
			in, out := fixture.NewTopic(t, "in"), fixture.NewTopic(t, "out")
			// The input stays only a tenth ahead of the next fault. A fast client would otherwise
			// copy everything while the broker restarts, and the later faults would meet no transaction.
			supplied := 0
			supply := func(tenths int) {
				count := min(n*tenths/10, n-supplied)
				start, size := fmt.Sprint("start=", supplied), fmt.Sprint("n=", count)
				fixture.Franz.Run(t, "produce", "topic="+in, start, size, "idempotent=1", "keyed=1")
				supplied += count
			}
			supply(3)
			args := []string{"in=" + in, "out=" + out, "group=" + fixture.Name(t, "copy"), "id=" + fixture.Name(t, "copier"), "size=40"}
			copied, restarts := 0, 0
			p := c.Start(t, "copy", args...)
			// A kill loses the confirmation of at most one transaction, so this does not wait for the last tenth.
			faults := 0
			for copied < n*9/10 {
				l, ok := p.Next()
				if !ok {
					// Some libraries end when their broker fails in the middle of an operation; a
					// supervisor would start them again too.
					restarts++
					if restarts > 20 {
						_ = p.Wait()
						t.Fatalf("%s ends again and again:\n%s", c.Name, p.Stderr.String())
					}
					p = c.Start(t, "copy", args...)
					continue
				}
				copied += committed(l)
				if copied < n*(faults+1)/5 {
					continue
				}
				faults++
				if faults%2 == 1 {
					brokers.Kill()
				} else {
					p.Kill()
					for unread := range p.Lines {
						copied += committed(unread)
					}
					p = c.Start(t, "copy", args...)
				}
				if supplied < n {
					supply(2)
				}
			}
			stop, stopped := make(chan struct{}), make(chan struct{})
			go func() {
				defer close(stopped)
				for {
					select {
					case <-stop:
						p.Kill()
						return
					case _, ok := <-p.Lines:
						if !ok {
							_ = p.Wait()
							p = c.Start(t, "copy", args...)
						}
					}
				}
			}()
			consume := []string{"topic=" + out, fmt.Sprintf("n=%d", n), "isolation=read_committed", "timeout=60"}
			wantOnce(t, c.Run(t, "consume", consume...), n)
			close(stop)
			<-stopped
			for _, other := range []fixture.Client{fixture.Java, fixture.Confluent, fixture.Franz} {
				wantOnce(t, other.Run(t, "consume", consume...), n)
			}
		})
	}
}

// KafkaJS does not repeat AddOffsetsToTxn, so that request must wait for the markers of the previous transaction.
func TestKafkaJSSendsOffsetsRightAfterACommit(t *testing.T) {
	t.Parallel()
	const n = 200
	fixture.OwnCluster(t, 1, "add.partitions.to.txn.retry.backoff.max.ms=10000") // The test must pass on a stalled machine too.
	topic := fixture.NewTopic(t, "")
	runGregor(t, fixture.Bootstrap(t), "group", "seek", "copy", "-t", topic, "--to", "0", "--execute").Good(t)
	fixture.KafkaJS.Run(t, "commits", "topic="+topic, "group=copy", "id=copier", fmt.Sprint("n=", n))
	wantOnce(t, fixture.Franz.Run(t, "consume", "topic="+topic, fmt.Sprint("n=", n), "isolation=read_committed"), n)
}

// committed returns the number of records that a line of the verb copy confirms.
func committed(l fixture.Line) int {
	if l.Step != "commit" {
		return 0
	}
	return l.I
}

func wantOnce(t *testing.T, got []fixture.Line, n int) {
	t.Helper()
	seen := map[int]int{}
	for _, l := range got {
		seen[l.I]++
	}
	if len(got) != n || len(seen) != n {
		t.Errorf("%d records, %d different ones, want %d", len(got), len(seen), n)
	}
}
