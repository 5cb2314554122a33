// SPDX-License-Identifier: Apache-2.0

package node

import (
	"sync/atomic"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
)

// Features of Kafka that are always on here: eligible leader replicas (KIP-966)
// and voters that change at run time (KIP-853).
const (
	elrVersion   = "eligible.leader.replicas.version"
	kraftVersion = "kraft.version"
)

// groupVersion is the feature for consumer groups (KIP-848): 0 off, 1 on.
const groupVersion = "group.version"

// shareVersion is the feature for share groups (KIP-932): 0 off, 1 on, 2 with dead letters (KIP-1191).
const shareVersion = "share.version"

// streamsVersion is the feature for streams groups (KIP-1071): 0 off, 1 on.
const streamsVersion = "streams.version"

// txnVersion is the feature of KIP-890: at level 2 the end of a transaction raises the
// producer's epoch.
const txnVersion = "transaction.version"

// The levels of metadata.version of Kafka 4.2 (4.2-IV1) and 4.4 (4.4-IV2). Clusters of version 4.2
// can be upgraded to this program.
const (
	kafka42 = 29
	kafka44 = 33
)

// SupportedFeatures are the features that this program supports, sorted by name. A feature is
// listed only once it is completely implemented (docs/architecture/levels.md). A new cluster has
// the highest level of each, or those that it was formatted with.
func SupportedFeatures() []meta.FeatureRange {
	return []meta.FeatureRange{
		{Name: elrVersion, Min: 1, Max: 1},
		{Name: meta.GregorVersion, Min: meta.BaseLevel, Max: meta.AdmissionLevel},
		{Name: groupVersion, Min: 0, Max: 1},
		{Name: kraftVersion, Min: 1, Max: 1},
		{Name: meta.MetadataVersion, Min: kafka42, Max: kafka44},
		{Name: shareVersion, Min: 0, Max: 2},
		{Name: streamsVersion, Min: 0, Max: 1},
		{Name: txnVersion, Min: 0, Max: 2},
	}
}

// features implements api.Features.
type features struct {
	known []meta.FeatureRange
	image *atomic.Pointer[meta.Image]
}

func (f features) Supported() []api.Feature {
	var out []api.Feature
	for _, f := range f.known {
		out = append(out, api.Feature{Name: f.Name, Min: f.Min, Max: f.Max})
	}
	return out
}

func (f features) Finalized() ([]api.FeatureLevel, int64) {
	img := f.image.Load()
	var out []api.FeatureLevel
	for name, level := range img.Features() {
		out = append(out, api.FeatureLevel{Name: name, Level: level})
	}
	if img.Version() == 0 {
		return nil, -1
	}
	return out, img.Version()
}
