// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"slices"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose/activity"
)

// RetentionWaits is the kind of a group of gregor.retention.groups that keeps more records than the operator may expect.
const RetentionWaits Kind = "retention_waits"

// unknownPositionPatience is how long a coordinator's failure may keep records before that is a cause. The failure has its own.
const unknownPositionPatience = time.Hour

// MayStartAtEnd is the risk of a named group that exists, and has no offset.
const MayStartAtEnd = "A consumer group with auto.offset.reset=latest starts at the end, and all waiting records then count as finished."

// BeforeFirstStart is the advice for a named group that may not exist yet.
const BeforeFirstStart = "A new group starts with the oldest record, so just start its workers."

// SumUnfinished adds up the reports of the brokers. It returns one entry for each topic and group, sorted by both.
func SumUnfinished(brokers []Broker) (sums []activity.Unfinished) {
	var all []activity.Unfinished
	for _, b := range brokers {
		if b.Reporting() {
			all = append(all, b.Unfinished...)
		}
	}
	slices.SortStableFunc(all, func(a, b activity.Unfinished) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})

	for _, u := range all {
		if n := len(sums); n == 0 || sums[n-1].Topic != u.Topic || sums[n-1].Group != u.Group {
			sums = append(sums, u)
			continue
		}
		sum := &sums[len(sums)-1]
		sum.Led, sum.UnknownIn = sum.Led+u.Led, sum.UnknownIn+u.UnknownIn
		sum.Records, sum.Bytes = sum.Records+u.Records, sum.Bytes+u.Bytes
		sum.Overdue, sum.ExceedsFreeSpace = sum.Overdue || u.Overdue, sum.ExceedsFreeSpace || u.ExceedsFreeSpace
		sum.LimitPercent = max(sum.LimitPercent, u.LimitPercent)
		if waitsLonger := !u.UnknownSince.IsZero() && (sum.UnknownSince.IsZero() || u.UnknownSince.Before(sum.UnknownSince)); waitsLonger {
			sum.UnknownSince, sum.Why, sum.Problem = u.UnknownSince, u.Why, u.Problem
		}
	}
	return sums
}

// DescribeUnfinished says what a group holds, and why if its position is unknown.
func DescribeUnfinished(u activity.Unfinished) Text {
	if u.Records == 0 {
		return Say("At the last retention check, group {} held no records.", Name(u.Group))
	}
	text := Say("At the last retention check, group {} held {} in segments of {}.",
		Name(u.Group), Count(u.Records, "record"), bytesize.Text(u.Bytes))
	if u.UnknownSince.IsZero() {
		return text
	}

	switch partitions := Count(u.UnknownIn, "partition"); u.Why {
	case activity.PositionMissing:
		return text.and("It has no offset in {}, where it holds all records.", partitions)
	case activity.PositionDenied:
		return text.and("The brokers lack Describe on the group or the topic, so it holds all records of {}.", partitions)
	case activity.PositionBeyondLog:
		return text.and("Its offset, or the leader epoch that it has committed, does not fit the log in {}, where it holds all records "+
			"until it commits one that fits. If its client always commits the leader epoch 0, make the client commit -1 instead.", partitions)
	default:
		return text.and("Its coordinator has not answered for {}, where it holds all records: {}", partitions, Name(u.Problem))
	}
}

func unfinishedCauses(reporting []Broker, now time.Time) (causes []Cause) {
	for _, u := range SumUnfinished(reporting) {
		// A missing offset is reported at once, because the remedy helps only before the group's first start.
		isMissing := !u.UnknownSince.IsZero() && u.Why == activity.PositionMissing
		isLongUnknown := !u.UnknownSince.IsZero() && now.Sub(u.UnknownSince) >= unknownPositionPatience
		isNearLimit := u.LimitPercent >= activity.NearLimitPercent
		if !isMissing && !isLongUnknown && !isNearLimit && !u.Overdue && !u.ExceedsFreeSpace {
			continue
		}

		c := Cause{
			Kind: RetentionWaits, Severity: Warning, Subject: u.Group + ":" + u.Topic,
			Title:  "The retention of topic " + u.Topic + " waits for group " + u.Group,
			Detail: DescribeUnfinished(u), Command: Command("topic show", u.Topic), Affects: []Link{groupLink(u.Group)},
		}
		if u.Overdue {
			c.Detail = c.Detail.and("Some of them are older than retention.ms.")
		}
		if isNearLimit {
			c.Detail = c.Detail.and("In one partition they take {} % of retention.bytes, and that limit deletes them unfinished.", u.LimitPercent)
		}
		if u.ExceedsFreeSpace {
			c.Detail = c.Detail.and("On one disk they take more space than is still free, and a full disk refuses producers.")
		}
		c.Detail = c.Detail.and("Let the group catch up. If its name is misspelt or no longer used, correct gregor.retention.groups.")
		if isMissing {
			c.Detail = c.Detail.and(BeforeFirstStart + " An existing consumer group without an offset follows auto.offset.reset, " +
				"and so may skip the waiting records.")
		}
		causes = append(causes, c)
	}
	return causes
}
