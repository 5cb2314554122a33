// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/internal/diagnose/activity"
)

// StoreSubject is the subject of the cause records_damaged for objects in the store.
const StoreSubject = "store"

// tierCauses has at most one cause of each kind, because all brokers use the same store.
func tierCauses(brokers []Broker) (causes []Cause) {
	brokers = keep(brokers, func(b Broker) bool { return b.Tier != nil })
	if failing := keep(brokers, func(b Broker) bool { return b.Tier.Error != "" }); len(failing) > 0 {
		causes = append(causes, storeUnavailable(failing))
	} else if c, ok := partitionCause(brokers, activity.TierUnreadable); ok {
		c.Kind, c.Severity = StoreUnavailable, Problem
		c.Title, c.Command = "The store does not return some objects", Command("tier verify")
		causes = append(causes, c)
	}
	if slow := keep(brokers, func(b Broker) bool { return b.Tier.Error == "" && b.Tier.Delay > 0 }); len(slow) > 0 {
		causes = append(causes, storeSlow(slow))
	}
	if c, ok := partitionCause(brokers, activity.TierDamaged); ok {
		c.Kind, c.Severity, c.Subject = RecordsDamaged, Problem, StoreSubject
		c.Title, c.Command = "Objects in the store are missing or damaged", Command("tier verify")
		causes = append(causes, c)
	}
	if c, ok := partitionCause(brokers, activity.TierMismatch); ok {
		c.Kind, c.Severity = StoreMismatch, Problem
		c.Title, c.Command = "The metadata is older than the store", Command("tier adopt {} --dry-run", c.Affects[0].Title)
		causes = append(causes, c)
	}
	if c, ok := partitionCause(brokers, activity.TierBehind, activity.TierRetention); ok {
		c.Kind, c.Severity = UploadBehind, Warning
		c.Title, c.Command = "Uploads or deletions in the store are behind", Command("tier status")
		c.Detail = withDiskForecast(c.Detail, brokers)
		causes = append(causes, c)
	}
	return causes
}

func storeUnavailable(failing []Broker) Cause {
	first := failing[0]
	c := brokerCause(StoreUnavailable, first.ID, "Broker %d cannot use the store", Say("{}.", strings.TrimSuffix(first.Tier.Error, ".")))
	if len(failing) > 1 {
		c.Title = Count(len(failing), "broker") + " cannot use the store"
	}
	c.Severity, c.Subject = Problem, ""
	c.Nodes = idsOf(failing)
	c.Since, c.Command = first.Tier.Since, Command("tier status")
	c.Detail = c.Detail.and("Until the store works again, nothing is uploaded, local segments are kept, and older records cannot be read.")
	c.Detail = withDiskForecast(c.Detail, failing)
	return c
}

func storeSlow(slow []Broker) Cause {
	first := slow[0]
	c := brokerCause(StoreSlow, first.ID, "The store is slow for broker %d",
		Say("{} takes at least {} to return a small object. Uploads, backups and reads of older records wait for it: "+
			"check its load and the network.", Name(first.Tier.URL), roundedDelay(first.Tier.Delay)))
	if len(slow) > 1 {
		c.Title = "The store is slow for " + Count(len(slow), "broker")
	}
	c.Subject = ""
	c.Nodes = idsOf(slow)
	c.Command = Command("tier status")
	c.Detail = withDiskForecast(c.Detail, slow)
	return c
}

func idsOf(brokers []Broker) (ids []int32) {
	for _, b := range brokers {
		ids = append(ids, b.ID)
	}
	return ids
}

// partitionCause returns the detail of a cause for the problems of some kinds, if there are any. The first link is their first topic.
func partitionCause(brokers []Broker, kinds ...activity.TierProblemKind) (c Cause, found bool) {
	var problems []activity.TierProblem
	var names []string
	for _, b := range brokers {
		own := keep(b.Tier.Problems, func(p activity.TierProblem) bool { return slices.Contains(kinds, p.Kind) })
		if len(own) > 0 {
			problems = append(problems, own...)
			c.Nodes = append(c.Nodes, b.ID)
		}
	}
	if len(problems) == 0 {
		return c, false
	}
	for _, p := range problems {
		names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
	}
	first := problems[0]
	c.Since, c.Affects = first.Since, []Link{{Title: first.Topic, Path: []string{"topics", first.Topic}}}
	c.Detail = Say("{}: {}.", Name(names[0]), strings.TrimSuffix(first.Message, "."))
	others := keep(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return name != names[0] })
	if len(others) > 0 {
		c.Detail = c.Detail.and("Also affected: {}.", Name(List(others)))
	}
	return c, true
}

// forecastLimit is the time beyond which a disk that fills is not worth a sentence.
const forecastLimit = 14 * day

func withDiskForecast(t Text, brokers []Broker) Text {
	filling := keep(brokers, func(b Broker) bool { return b.Tier.FullInSeconds > 0 })
	if len(filling) == 0 {
		return t
	}
	first := slices.MinFunc(filling, func(a, b Broker) int { return cmp.Compare(a.Tier.FullInSeconds, b.Tier.FullInSeconds) })
	if left := time.Duration(first.Tier.FullInSeconds) * time.Second; left < forecastLimit {
		return t.and("At the present rate a disk of broker {} is full in {}.", first.ID, Duration(left))
	}
	return t
}

// restrictedTier returns a copy without the problems of topics that are not visible.
func restrictedTier(t *activity.Tier, v Visible) *activity.Tier {
	if t == nil {
		return nil
	}
	restricted := *t
	restricted.Problems = keep(t.Problems, func(p activity.TierProblem) bool { return v.Topic(p.Topic) })
	return &restricted
}
