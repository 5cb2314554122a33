//go:build interop

// SPDX-License-Identifier: Apache-2.0

package systems

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/interop/fixture"
)

func TestSpring(t *testing.T) {
	// If a broker dies within a transaction, Spring may replace its producer, and the transaction then stays open until its timeout.
	j := newJob(t, "spring", "transaction.abort.timed.out.transaction.cleanup.interval.ms=500")
	j.Write("application.properties", readFile(t, "spring/application.properties"))
	j.produce(kgo.KeyStringRecord(keyOf(0), "poison"))
	j.feed(100)
	j.start("shop.Shop", "--spring.kafka.bootstrap-servers="+j.brokers.Seeds())
	j.awaitOutput(each(copied, exactlyOnce))
	for range fixture.Rounds(t) {
		j.feedAcrossKills(100)
		j.awaitOutput(each(copied, exactlyOnce))
	}
	j.awaitCommits("spring", j.fed+1)
	j.awaitOutput(each(copied, exactlyOnce))
	j.await("the dead-letter record", func() error {
		letters, err := fixture.Committed(t, "in-dlt")
		if err == nil && (len(letters) != 1 || string(letters[0].Value) != "poison") {
			return fmt.Errorf("%d dead-letter records, want only the record that is no number", len(letters))
		}
		return err
	})
}
