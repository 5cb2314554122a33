// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/coord/group"
)

// TestOffsetsOfDeletedTopic: groups hear of a deleted topic through the metadata
// and forget its offsets.
func TestOffsetsOfDeletedTopic(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), 60*time.Second)
	defer cancel()
	n := start(t, vfs.NewMem(), "/data")
	admin := kadm.NewClient(client(t, n))
	commit := func(topics ...string) {
		t.Helper()
		var os kadm.Offsets
		for _, topic := range topics {
			os.AddOffset(topic, 0, 7, -1)
		}
		if err := admin.CommitAllOffsets(ctx, "g", os); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := admin.CreateTopics(ctx, 1, 1, nil, "gone", "stays"); err != nil {
		t.Fatal(err)
	}
	commit("gone", "stays")
	if _, err := admin.DeleteTopic(ctx, "gone"); err != nil {
		t.Fatal(err)
	}
	commit("stays") // answered when all that was written before is committed
	var kept []string
	if err := n.coordination.groups.ReadAll(ctx, func(_ int32, s *group.Shard) {
		s.FetchAll(group.Committed, "g", func(topic string, _ int32, _ *group.Offset) { kept = append(kept, topic) })
	}); err != nil || !slices.Equal(kept, []string{"stays"}) {
		t.Errorf("offsets of %v are kept, error %v", kept, err)
	}
	stop(t, n)
}
