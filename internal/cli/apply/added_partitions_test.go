// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
)

func TestGrowthNamesTheGroupsThatCanSkipRecords(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 1)
	b.Topic("unread", 1)
	member := assert.Must(kgo.NewClient(
		kgo.SeedBrokers(b.Addr()), kgo.ConsumerGroup("live"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit()))
	defer member.Close()
	assert.NoError(t, member.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
	assert.Equal(t, "records of the member", member.PollFetches(t.Context()).NumRecords(), 1)

	const grown = "topics: [{name: unread, partitions: 2}, {name: orders, partitions: 2}]"
	const want = "adds partitions to orders. Groups that have no committed offsets can skip records of the new partitions: live."
	root := terminal{T: t, flags: "-b " + b.Addr()}
	for _, line := range []string{"apply -f - --dry-run", "apply -f -"} {
		assert.Equal(t, "warnings of "+line, strings.Count(root.expect(grown, line, true, want), "warning:"), 1)
	}
}
