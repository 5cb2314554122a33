// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"fmt"

	"gregor/internal/base/release"
)

// Features of the cluster as a whole. MetadataVersion is Kafka's feature for the
// behaviour of a release. GregorVersion covers the records of the log, and what nodes
// exchange beyond Kafka's protocol. UpdateFeatures raises both, once every node supports
// the level; see docs/architecture/levels.md.
const (
	MetadataVersion = "metadata.version"
	GregorVersion   = "gregor.version"
)

// firstLevel is the level of a cluster that was created without GregorVersion.
const firstLevel = 1

// tombstoneLevel is the lowest level of GregorVersion with tombstones of deleted topics in snapshots. A stored log may begin below it.
const tombstoneLevel = 6

// BaseLevel is the lowest level of GregorVersion at which this release runs. The controller raises a lower level before it decides
// anything else, and a broker applies no metadata before that. So only the replay of stored records meets lower levels.
const BaseLevel = 13

// AdmissionLevel is the lowest level of GregorVersion with the admissions of machines that have used an invitation.
const AdmissionLevel = 14

// WaysToBaseLevel tells the operator of a cluster that runs below BaseLevel how to upgrade it.
func WaysToBaseLevel() string {
	return fmt.Sprintf(`either upgrade all nodes to 0.%d and run "gregor kafka-features --bootstrap-server HOST:PORT upgrade --feature %s=%d", `+
		"or stop all nodes and then start them with 0.%d", release.OldestPeer, GregorVersion, BaseLevel, release.Minor())
}

// RequiredLevel is the level of GregorVersion that must be in force before r is written. The level of a kind never changes, so that
// a program that supports the level in force can read every record of the log. It is firstLevel for all that BaseLevel allows.
func RequiredLevel(r Record) int16 {
	if r.kind() >= kindAdmission {
		return AdmissionLevel
	}
	return firstLevel
}

// Level is the level of GregorVersion in force.
func (i *Image) Level() int16 { return max(i.Feature(GregorVersion), firstLevel) }

// LevelError: a record needs a higher level than the one in force.
type LevelError struct {
	Record          Record
	Required, Level int16
}

func (e *LevelError) Error() string {
	return fmt.Sprintf("%T needs %s %d, and %d is in force", e.Record, GregorVersion, e.Required, e.Level)
}

// CheckLevel returns an error for records that need a higher level than the one in force
// before them. Records that create the cluster may need the level that they set themselves. needs is
// RequiredLevel, except in tests.
func (i *Image) CheckLevel(records []Record, needs func(Record) int16) error {
	level, creates := i.Level(), false
	for _, r := range records {
		switch r := r.(type) {
		case ClusterRecord:
			creates = true
		case FeatureRecord:
			if creates && r.Name == GregorVersion {
				level = r.Level
			}
		}
		if n := needs(r); n > level {
			return &LevelError{r, n, level}
		}
	}
	return nil
}
