// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"encoding/binary"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/protocol/extension"
)

// keepOffsets serves a Heartbeat with extension.TagKeepOffsets. Like any heartbeat, it needs Read on the group.
func (g *Groups) keepOffsets(ctx context.Context, id string) (kmsg.Response, error) {
	reply, err := g.write(ctx, id, func(s *group.Shard, now time.Time, _ coord.Ticket) coord.Result {
		return s.KeepOffsets(now, id)
	})
	if err != nil {
		return nil, err
	}

	resp := kmsg.NewPtrHeartbeatResponse()
	resp.UnknownTags.Set(extension.TagKeepOffsets, binary.AppendUvarint(nil, uint64(reply.(time.Duration).Milliseconds())))
	return resp, nil
}
