// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"
	"strings"

	"gregor/internal/config"
)

// HarmOfTrimming returns sentences about what the deletion of its oldest records does to a
// conditional topic. It returns "" for other topics.
func (t Topic) HarmOfTrimming() string {
	if !config.IsConditional(t.Own[config.TopicKeys]) {
		return ""
	}
	return "The topic is conditional, so the histories of its keys lose their first events, and a state that is computed from such a " +
		"history is wrong. A key that loses all its records counts as unused."
}

// HarmOf returns what the losses of a change of settings mean beyond deleted records: HarmOfTrimming, and the effect on groups. A change
// that only makes compaction run sooner removes no record that the histories would have kept.
func (t Topic) HarmOf(losses []Loss) string {
	var harms []string
	for _, l := range losses {
		harms = append(harms, t.harmOfGroups(l))
		deletesOldest := slices.Contains([]string{Policy, config.RemoteStorageEnable, config.TopicRetentionGroups}, l.Key)
		if deletesOldest || config.IsRetentionLimit(l.Key) {
			harms = append(harms, t.HarmOfTrimming())
		}
	}
	slices.Sort(harms) // The caller's losses have no order.
	return strings.TrimSpace(strings.Join(slices.Compact(harms), " "))
}
