// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// CopyGroupSettings is CopySettings for a group. It returns a sentence for each setting that it leaves out, so
// that the controller accepts the other settings.
func CopyGroupSettings(source SourceSettings, own meta.Settings) (changes map[string]*string, leftOut []string) {
	changes, unknown := CopySettings(config.Groups, source, own)
	for _, key := range unknown {
		leftOut = append(leftOut, "This cluster does not accept its "+key+".")
	}
	return changes, leftOut
}

// UnstartedSettings names, in a status or a preview, what a link omits if the source does not list its groups with settings.
const UnstartedSettings = "settings of groups that have not run yet"

// UnlistedReason explains that omission by the error of the listing.
func UnlistedReason(err error) string {
	return "If the source has such groups, give them their settings here before they start. The listing has failed: " + err.Error()
}

const ownSettings = "It has other settings of its own in this cluster, which stay."

// CopiedSettings tells the settings that a link has given to a group without copied offsets from this cluster's own ones.
// It has each group's settings before and after the last copy, because the controller may not have recorded that copy.
//
// It is kept only in memory. After a restart, all settings count as this cluster's own.
type CopiedSettings map[string]struct{ before, after map[string]string }

// Copy is CopyGroupSettings for a group without copied offsets. It changes nothing if the group has settings of its own here,
// and it removes no setting: the group may work here, for example after the promotion of another link.
func (c CopiedSettings) Copy(id string, source SourceSettings, own meta.Settings) (map[string]*string, []string) {
	changes, leftOut := CopyGroupSettings(source, own)
	present, last := own.Map(), c[id]
	delete(c, id)
	if len(present) > 0 && !maps.Equal(present, last.before) && !maps.Equal(present, last.after) {
		if len(changes) > 0 {
			leftOut = append(leftOut, ownSettings)
		}
		return nil, leftOut
	}

	last.before, last.after = present, map[string]string{}
	maps.Copy(last.after, present)
	for _, key := range slices.Sorted(maps.Keys(changes)) {
		if value := changes[key]; value != nil {
			last.after[key] = *value
			continue
		}
		delete(changes, key)
		leftOut = append(leftOut, "The source no longer has its "+key+", which stays here.")
	}
	if len(last.after) > 0 {
		c[id] = last
	}
	return changes, leftOut
}
