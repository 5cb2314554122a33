// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/bounded"
	"gregor/internal/testing/assert"
)

func TestAPostponedBatchDoesNotInterruptTheCopy(t *testing.T) {
	tp := client.TopicPartition{Topic: "orders"}
	task := &sourceTask{byName: map[client.TopicPartition]*cursor{tp: {TopicPartition: tp, placed: true}}}
	fetched := kgo.FetchPartition{Err: fmt.Errorf("unable to decompress batch: %w", bounded.ErrPostponed)}

	assert.NoError(t, task.checkFetched(kgo.FetchTopic{Topic: "orders"}, fetched))
}
