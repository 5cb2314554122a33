// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// Groups returns the groups for which the topic's retention waits.
func (t Topic) Groups() []string { return config.GroupRetentionOf(t.Own).Groups }

// lossesOfGroups returns the part of Losses that the two settings about groups cause. Brokers have no defaults for them.
func (t Topic) lossesOfGroups(after map[string]string, brokers []Values) (losses []Loss) {
	from, to := config.GroupRetentionOf(t.Own), config.GroupRetentionOf(after)
	deletesByAge := slices.ContainsFunc(brokers, func(ofBroker Values) bool {
		values := effective(after, t.defaults(ofBroker))
		return values.mayHave("delete") && keepsLess(byTime, config.NoLimit, values.get(byTime))
	})

	// A name that is replaced counts as removed: the records that only the former group held are no longer kept for it.
	isRemoved := func(group string) bool { return !slices.Contains(to.Groups, group) }
	if slices.ContainsFunc(from.Groups, isRemoved) && (deletesByAge || to.DeletesFinished()) {
		losses = append(losses, Loss{config.TopicRetentionGroups, strings.Join(from.Groups, ","), strings.Join(to.Groups, ",")})
	}
	if to.DeletesFinished() && (!from.DeletesFinished() || to.FinishedMs < from.FinishedMs) {
		before, now := strconv.FormatInt(from.FinishedMs, 10), strconv.FormatInt(to.FinishedMs, 10)
		losses = append(losses, Loss{config.TopicRetentionFinishedMs, before, now})
	}
	return losses
}

// harmOfGroups explains what a loss means for the named groups and for other readers, or returns "".
func (t Topic) harmOfGroups(l Loss) string {
	switch l.Key {
	case bySize:
		if len(t.Groups()) > 0 {
			return "The limit of retention.bytes also deletes records that the groups of gregor.retention.groups have not finished."
		}
	case config.TopicRetentionGroups:
		return "Retention no longer waits for a group whose name is removed, and deletes records that this group has not finished."
	case config.TopicRetentionFinishedMs:
		return "Retention does not wait for other readers of the topic, or for links. " +
			"A dead-letter record without a copy cannot be sent back once its original is deleted."
	}
	return ""
}
