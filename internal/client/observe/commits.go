// SPDX-License-Identifier: Apache-2.0

package observe

// Committed returns the group's offset in a partition; it is negative if there is none.
func (g *Group) Committed(topic string, partition int32) int64 {
	return g.commit(topic, partition).Offset
}
