// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"gregor/internal/base/bytesize"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
)

// maxRebalances is how many rebalances within activity.RecentRebalances are normal.
const maxRebalances = 10

// MayBeRunning qualifies a user's finding that no coordinator knows a transaction.
const MayBeRunning = "The transaction may still be running, if you lack the permission to describe its transactional id."

func groupLink(id string) Link { return Link{Title: "Group " + id, Path: []string{"groups", id}} }

// transactionCauses returns one cause for a producer, however many partitions it blocks.
func (f *Facts) transactionCauses(now time.Time) (causes []Cause) {
	byProducer := map[int64][]Transaction{}
	for _, t := range f.Transactions {
		if now.Sub(t.Since) >= f.Tolerance {
			byProducer[t.Producer] = append(byProducer[t.Producer], t)
		}
	}
	for _, producer := range slices.Sorted(maps.Keys(byProducer)) {
		causes = append(causes, transactionCause(byProducer[producer], now))
	}
	return causes
}

func transactionCause(blocked []Transaction, now time.Time) Cause {
	// A producer may run one transaction while an earlier one hangs. Only the hanging one never ends.
	if hanging := keep(blocked, func(t Transaction) bool { return t.ID == "" }); len(hanging) > 0 {
		blocked = hanging
	}
	t := blocked[max(slices.IndexFunc(blocked, func(t Transaction) bool { return len(t.Waiting) > 0 }), 0)]
	c := Cause{
		Kind: TransactionOpen, Severity: problemIf(t.ID == ""), Subject: fmt.Sprint(t.Producer), Since: t.Since,
		Title:   "An open transaction blocks topic " + t.Topic,
		Detail:  Say("Producer {} began it {} ago.", Name(t.ID), Duration(now.Sub(t.Since))),
		Command: Command("txn end", t.ID),
		Action:  &Action{"Abort the transaction…", "abort", map[string]any{"id": t.ID, "topic": t.Topic, "partition": t.Partition}},
		Affects: []Link{{Title: Count(len(blocked), "blocked partition"), Path: []string{"transactions"}}},
	}
	if t.ID == "" {
		c.Detail = Say("No coordinator knows this transaction of producer {}, so it never ends by itself.", t.Producer)
		c.Command = Command("txn end --at {}/{}", t.Topic, t.Partition)
		if t.AsUser {
			c.Detail = c.Detail.and(MayBeRunning)
		}
	}
	if t.Link != "" {
		c.Severity, c.Action = Warning, nil
		c.Detail = Say("The topic is a mirror of link {}, so this transaction of producer {} belongs to the source. It ends when its end is copied.",
			Name(t.Link), t.Producer)
		c.Command = Command("link status", t.Link)
	}
	c.Detail = c.Detail.and("Consumers with read_committed wait at {} partition {}, offset {}.", Name(t.Topic), t.Partition, Number(t.Offset))
	if len(t.Waiting) > 0 {
		group := t.Waiting[0]
		c.Severity = Problem
		c.Title = "An open transaction holds group " + group + " back"
		c.Affects = append(c.Affects, groupLink(group))
	}
	return c
}

// State returns the cause that lies in a group itself; both are empty if there is none. A group without
// members is one only while its topics are written, since many are left behind on purpose, and while nobody
// commits, since consumers that assign partitions themselves are not members.
func (g *Group) State() (Kind, Severity) {
	switch {
	case g.RefusedBytes > 0:
		return GroupTooLarge, Problem
	case g.Verdict == diagnosis.Stuck:
		return GroupStuck, Problem
	case g.Verdict == diagnosis.BeyondEnd:
		return GroupBeyondEnd, Warning
	case g.Verdict == diagnosis.Throttled:
		return GroupThrottled, Warning
	case g.Rebalances > maxRebalances && g.Members > 0:
		return GroupRebalancing, Warning
	case g.Verdict == diagnosis.Slow && g.Consumed < g.Produced:
		return GroupSlow, Warning
	case g.Verdict == diagnosis.Unassigned && g.Members == 0 && g.Produced > 0 && g.Consumed == 0:
		return GroupAbandoned, Warning
	}
	return "", ""
}

// MissingMembers estimates how many more members would keep up; 0 if members cannot help.
func (g *Group) MissingMembers() int {
	needed := math.Ceil(float64(g.Members) * g.Produced / g.Consumed)
	if g.Verdict == diagnosis.Throttled || g.Consumed <= 0 || needed > float64(g.Partitions) {
		return 0
	}
	return max(int(needed)-g.Members, 0)
}

func (f *Facts) groupCauses() (causes []Cause) {
	var abandoned []string
	for _, g := range f.Groups {
		c := Cause{Subject: g.ID, Command: Command("group show", g.ID), Affects: []Link{groupLink(g.ID)}}
		c.Kind, c.Severity = g.State()
		switch c.Kind {
		case GroupTooLarge:
			c.Title = "Group " + g.ID + " is too large to be stored"
			c.Detail = Say("Its members and assignments take {}, so it cannot finish a rebalance. Raise max.message.bytes of the topic {}.",
				bytesize.Text(g.RefusedBytes), Name("__consumer_offsets"))
			mebibytes := 2 * (g.RefusedBytes>>20 + 1) // The group gets room to grow.
			c.Command = Command("config set __consumer_offsets max.message.bytes={}", mebibytes<<20)
		case GroupStuck:
			g.describeStuck(&c)
		case GroupBeyondEnd:
			c.Title = "Group " + g.ID + " has an offset beyond the end of the log"
			c.Detail = Say("It has committed offset {} in {} partition {}, which the log has not reached, so it may skip records. "+
				"Stop its consumers, and choose where it continues.", Number(g.Offset), Name(g.Topic), g.Partition)
			c.Command = Command("group seek {} --topic {} --partition {} --to start", g.ID, g.Topic, g.Partition)
		case GroupRebalancing:
			c.Title = "Group " + g.ID + " rebalances often"
			c.Affects[0].Path = []string{"groups", g.ID, "rebalances"}
			c.Detail = Say("It had at least {} rebalances in {}. Members may be restarting, or exceed max.poll.interval.ms.", g.Rebalances, Duration(activity.RecentRebalances))
		case GroupSlow:
			c.Title = "Group " + g.ID + " is too slow"
			c.Detail = Say("It reads {} % of what is written and is {} behind.", int(100*g.Consumed/g.Produced), Count(g.Lag, "record"))
			c.Detail = append(c.Detail, g.remedyForSlow()...)
		case GroupThrottled:
			c.Title = "A quota holds group " + g.ID + " back"
			c.Detail = Say("The brokers make the member that reads {} partition {} wait because of {}. Raise or remove that quota.",
				Name(g.Topic), g.Partition, cmp.Or(g.Quota, "a quota"))
			c.Command = Command("quota list")
		case GroupAbandoned:
			abandoned = append(abandoned, g.ID)
			continue
		default:
			continue
		}
		causes = append(causes, c)
	}
	if len(abandoned) > 0 {
		causes = append(causes, Cause{
			Kind: GroupAbandoned, Severity: Warning,
			Title:   "Records wait for " + Count(len(abandoned), "group") + " without members",
			Command: Command("group list"),
			Detail:  Say("The lag of {} grows. Start the consumers, or delete groups that are no longer needed.", Name(List(abandoned))),
			Affects: []Link{{"Groups that are behind", []string{"groups"}, map[string]string{"show": "behind"}}},
		})
	}
	return causes
}

func (g *Group) describeStuck(c *Cause) {
	c.Since = g.Advanced
	if g.Uncommitted || (!g.Advanced.IsZero() && g.Waiting.After(g.Advanced)) {
		c.Since = g.Waiting
	}
	if g.Uncommitted {
		c.Title = "Group " + g.ID + " is stuck in one partition"
		c.Detail = Say("The member that reads {} partition {} commits only in its other partitions. Offset {} is waiting.", Name(g.Topic), g.Partition, Number(g.Offset))
	} else {
		c.Title = "Group " + g.ID + " is stuck at one record"
		c.Detail = Say("The member that reads {} partition {} does not get past offset {}.", Name(g.Topic), g.Partition, Number(g.Offset))
	}
	if g.AlsoStuck > 0 {
		c.Detail = c.Detail.and("The member is also stuck in {}, so the cause may be a record there instead.", Count(g.AlsoStuck, "other partition"))
	}
	c.Detail = c.Detail.and("The application may be retrying a record, have paused the partition, or commit rarely: see its log.")
	c.Affects = append(c.Affects, Link{
		Title:  "Show the record",
		Path:   []string{"topics", g.Topic, "records"},
		Params: map[string]string{"partition": fmt.Sprint(g.Partition), "offset": fmt.Sprint(g.Offset)},
	})
}

// remedyForSlow returns a sentence that follows another.
func (g *Group) remedyForSlow() Text {
	switch missing := g.MissingMembers(); {
	case g.Members == 0:
		return Say(" It has no members, so its consumers have just stopped, or assign partitions to themselves. Check that they run.")
	case missing > 0:
		return Say(" With {}, the group would keep up, if the partitions have similar loads.", Count(missing, "more member"))
	case g.Members > g.Partitions && g.Partitions > 0:
		return Say(" It has {} without a partition, so it needs more partitions or faster members.", Count(g.Members-g.Partitions, "member"))
	}
	return Say(" It needs faster members or more partitions.")
}

// unreadCauses has one cause for each group and topic.
func (f *Facts) unreadCauses() (causes []Cause) {
	for _, u := range f.Unread {
		c := Cause{
			Kind: GroupOvertaken, Severity: Warning, Subject: u.Group + ":" + u.Topic,
			Title: "Records were deleted before group " + u.Group + " read them",
			Detail: Say("Retention or an operator has deleted {} of {} beyond its committed offsets. Its consumers continue as "+
				"auto.offset.reset says, and with latest they skip the remaining records too.", Count(u.Records, "record"), Name(u.Topic)),
			Command: Command("group show", u.Group), Affects: []Link{groupLink(u.Group)},
		}
		if u.Share {
			c.Title = "Records were deleted before group " + u.Group + " finished them"
			c.Detail = Say("Retention or an operator has deleted up to {} of {} that the group had not finished. That number includes "+
				"any transaction markers. Its consumers continue with the oldest record that is left.", Count(u.Records, "record"), Name(u.Topic))
		}
		c.Detail = c.Detail.and("With the topic's setting gregor.retention.groups, retention waits for the group.")
		causes = append(causes, c)
	}
	return causes
}
