// SPDX-License-Identifier: Apache-2.0

package plan

import "gregor/internal/broker/meta"

// EffectiveMinISR returns the min.insync.replicas that the metadata give a partition.
func EffectiveMinISR(img *meta.Image, t *meta.Topic, p *meta.Partition) int {
	return (&partitionChange{img: img}).minISR(t, p)
}
