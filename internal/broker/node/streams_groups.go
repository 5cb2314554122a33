// SPDX-License-Identifier: Apache-2.0

package node

import (
	"gregor/internal/broker/coord/group/streams"
	"gregor/internal/broker/meta"
)

// streamsVersion is the feature for streams groups (KIP-1071): 0 off, 1 on.
const streamsVersion = "streams.version"

func (n *Node) streamsEnabled() bool { return n.image.Load().Feature(streamsVersion) > 0 }

// streamsGroups returns the settings of streams groups, which may change at run time.
func (n *Node) streamsGroups() streams.Config {
	return streams.Config{
		MaxSize: n.live.Broker().Streams.MaxSize,
		Settings: func(img *meta.Image, id string) streams.Settings {
			own, c := img.Settings(meta.GroupResource, id).Map(), &n.live.Broker().Streams
			return streams.Settings{
				Session: c.Session.Of(own), Heartbeat: c.Heartbeat.Of(own), Assignment: c.Assignment.Of(own),
				InitialDelay: c.InitialDelay.Of(own), TaskOffsets: c.TaskOffsets.Of(own),
				Standbys: int(c.Standbys.Of(own)), Warmups: int(c.Warmups.Of(own)), RecoveryLag: c.RecoveryLag.Of(own), RackTags: c.RackTags(own),
			}
		},
	}
}
