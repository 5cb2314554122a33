// SPDX-License-Identifier: Apache-2.0

package group

import (
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// addKeyWaits explains the lag of a share group that keeps the order of each key.
func (r *groupReport) addKeyWaits(ctx context.Context, cl *kgo.Client) error {
	// A user who may not read the group's settings may still be allowed to ask the leaders.
	ordered, err := admin.OrderedGroups(ctx, cl, r.Group)
	if err == nil && len(ordered) == 0 {
		return nil
	}

	waits, err := admin.KeyWaits(ctx, cl, r.Group)
	if err != nil && len(ordered)+len(waits) > 0 {
		r.KeyWaitsUnknown = client.ErrorText(err)
	}
	r.keyNote = admin.KeyWaitNote(waits)
	for _, w := range waits {
		for i, p := range r.Partitions {
			if p.Topic == w.Topic && p.Partition == w.Partition {
				r.Partitions[i].KeyWait = w.KeyWait
			}
		}
	}
	return nil
}
