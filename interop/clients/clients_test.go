//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"fmt"
	"testing"
	"time"

	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// runChecks runs checks with the same clients and brokers, one after another.
func runChecks(t *testing.T, clients []fixture.Client, checks ...check) {
	for _, c := range checks {
		t.Run(c.name, func(t *testing.T) { c.run(t, clients) })
	}
}

// check is something that every client library can do.
type check struct {
	name string
	run  func(*testing.T, []fixture.Client)
}

var (
	codecs    = check{"codecs", checkCodecs}
	large     = check{"large", checkLarge}
	positions = check{"positions", checkPositions}
	admin     = check{"admin", checkAdmin}
	identical = check{"identical", checkIdentical}
	groups    = check{"groups", fixture.GroupLives}
)

// TestClients runs the current version of every library. The suite groups has their groups.
func TestClients(t *testing.T) {
	t.Parallel()
	fixture.UseBrokers(t)
	runChecks(t, fixture.Clients(), codecs, large, positions, admin, identical)
}

func flag(b bool) string {
	if b {
		return "1"
	}
	return "0"
}

// checkCodecs: every client's records in every codec, keyed, with headers,
// idempotent where the client can; read by itself and by another client.
// Each pair starts three programs, so the short form tries a sample of the pairs.
func checkCodecs(t *testing.T, tested []fixture.Client) {
	all, sample := fixture.Clients(), seeds.OneIn(t, 2)
	for n, c := range tested {
		// The sample advances outside the subtest, so that a SEED draws the same pairs if -run selects one client.
		names, isLeftOut := []string{"none", "gzip", "snappy", "lz4", "zstd"}, map[string]bool{}
		for _, codec := range names {
			isLeftOut[codec] = testing.Short() && sample.Skip()
		}

		t.Run(c.Name, func(t *testing.T) {
			for k, codec := range names {
				if isLeftOut[codec] {
					continue
				}
				t.Run(codec, func(t *testing.T) {
					t.Parallel()
					topic := fixture.NewTopic(t, "")
					acks := c.Run(t, "produce", "topic="+topic, "n=100", "size=300", "codec="+codec,
						"keyed=1", "headers=1", "idempotent="+flag(c.Idempotent))
					if c.Acks && len(acks) != 100 {
						t.Fatalf("%d acknowledgements of 100", len(acks))
					}
					other := all[(n+k+1)%len(all)]
					fixture.WantRecords(t, c.Run(t, "consume", "topic="+topic, "n=100"), 0, 100, 300, true, true)
					fixture.WantRecords(t, other.Run(t, "consume", "topic="+topic, "n=100"), 0, 100, 300, true, true)
				})
			}
		})
	}
}

// checkLarge: records of 1 MB.
func checkLarge(t *testing.T, tested []fixture.Client) {
	for _, c := range tested {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			topic := fixture.NewTopic(t, "")
			c.Run(t, "produce", "topic="+topic, "n=5", "size=1000000", "idempotent="+flag(c.Idempotent))
			fixture.WantRecords(t, c.Run(t, "consume", "topic="+topic, "n=5"), 0, 5, 1000000, false, false)
		})
	}
}

// checkPositions: consuming from the end sees only what comes after, and from
// a time only what is as late.
func checkPositions(t *testing.T, tested []fixture.Client) {
	for _, c := range tested {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			topic := fixture.NewTopic(t, "")
			c.Run(t, "produce", "topic="+topic, "n=50", "acks=1")
			// acks=1 comes before the record may be read: the end is where
			// readers have got to.
			fixture.Franz.Run(t, "consume", "topic="+topic, "n=50")
			time.Sleep(20 * time.Millisecond) // so that the second half has later timestamps
			now := time.Now().UnixMilli()
			time.Sleep(20 * time.Millisecond)
			end := c.Start(t, "consume", "topic="+topic, "from=end", "n=50")
			end.Ready()
			c.Run(t, "produce", "topic="+topic, "n=50", "start=50")
			fixture.WantRecords(t, end.Finish(), 50, 50, 100, false, false)
			fixture.WantRecords(t, c.Run(t, "consume", "topic="+topic, fmt.Sprintf("from=time:%d", now), "n=50"), 50, 50, 100, false, false)
		})
	}
}

// checkAdmin: what each library's admin client can do to topics, configs,
// groups and offsets.
func checkAdmin(t *testing.T, tested []fixture.Client) {
	if nodes := fixture.Nodes(t); nodes > 1 { // Most admin clients give up when a node restarts.
		fixture.OwnCluster(t, nodes)
	}
	for _, c := range tested {
		t.Run(c.Name, func(t *testing.T) {
			t.Parallel()
			for _, l := range c.Run(t, "admin", "topic="+fixture.Name(t, ""), "group="+fixture.Name(t, "g")) {
				if !l.OK {
					t.Errorf("step %s failed", l.Step)
				}
			}
		})
	}
}

// checkIdentical: one client's batches reach another byte for byte in order.
func checkIdentical(t *testing.T, tested []fixture.Client) {
	producer := fixture.Java
	topic := fixture.NewTopic(t, "")
	producer.Run(t, "produce", "topic="+topic, "n=1000", "size=200", "keyed=1", "codec=zstd", "idempotent=1")
	for _, c := range tested {
		fixture.WantRecords(t, c.Run(t, "consume", "topic="+topic, "n=1000"), 0, 1000, 200, true, false)
	}
}
