// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// CopyGroupSettings is CopySettings for a group in a cluster with a level of gregor.version. It returns
// a sentence for each setting that it leaves out, so that the controller accepts the other settings.
func CopyGroupSettings(source SourceSettings, own meta.Settings, level int16) (changes map[string]*string, leftOut []string) {
	changes, unknown := CopySettings(config.Groups, source, own)
	for _, key := range unknown {
		leftOut = append(leftOut, "This cluster does not accept its "+key+".")
	}

	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if changes[key] == nil {
			continue
		}
		if needed := config.Groups.RequiredLevel(key, *changes[key]); needed > level {
			delete(changes, key)
			leftOut = append(leftOut, fmt.Sprintf("Its %s needs %s=%d in this cluster.", key, meta.GregorVersion, needed))
		}
	}
	return changes, leftOut
}
