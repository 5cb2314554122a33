// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
)

// maxRebalances is how many rebalances within activity.RecentRebalances are normal.
const maxRebalances = 10

// MayBeRunning qualifies a user's finding that no coordinator knows a transaction.
const MayBeRunning = "A running transaction looks the same to a user who may not describe its transactional id."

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
	t := blocked[0]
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
	c.Detail = c.Detail.and("Consumers that read committed data wait at {} partition {}, offset {}.", Name(t.Topic), t.Partition, Number(t.Offset))
	if i := slices.IndexFunc(blocked, func(t Transaction) bool { return len(t.Waiting) > 0 }); i >= 0 {
		group := blocked[i].Waiting[0]
		c.Severity = Problem
		c.Title = "An open transaction holds group " + group + " back"
		c.Affects = append(c.Affects, groupLink(group))
	}
	return c
}

// State returns the cause that lies in a group itself; both are empty if there is none. A group without
// members is one only while its topics are written, since many are left behind on purpose.
func (g *Group) State() (Kind, Severity) {
	switch {
	case g.Verdict == diagnosis.Stuck:
		return GroupStuck, Problem
	case g.Rebalances > maxRebalances && g.Members > 0:
		return GroupRebalancing, Warning
	case g.Verdict == diagnosis.Slow && g.Consumed < g.Produced:
		return GroupSlow, Warning
	case g.Verdict == diagnosis.Unassigned && g.Members == 0 && g.Produced > 0:
		return GroupAbandoned, Warning
	}
	return "", ""
}

// MissingMembers estimates how many more members would keep up; 0 if members cannot help.
func (g *Group) MissingMembers() int {
	needed := math.Ceil(float64(g.Members) * g.Produced / g.Consumed)
	if g.Consumed <= 0 || needed > float64(g.Partitions) {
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
		case GroupStuck:
			c.Title = "Group " + g.ID + " is stuck at one record"
			c.Since = g.Advanced
			if !g.Advanced.IsZero() && g.Waiting.After(g.Advanced) {
				c.Since = g.Waiting
			}
			c.Detail = Say("A member has {} partition {} and does not get past offset {}. The application's log should say why.", Name(g.Topic), g.Partition, Number(g.Offset))
			c.Affects = append(c.Affects, Link{
				Title:  "Show the record",
				Path:   []string{"topics", g.Topic, "records"},
				Params: map[string]string{"partition": fmt.Sprint(g.Partition), "offset": fmt.Sprint(g.Offset)},
			})
		case GroupRebalancing:
			c.Title = "Group " + g.ID + " rebalances often"
			c.Affects[0].Path = []string{"groups", g.ID, "rebalances"}
			c.Detail = Say("It had {} rebalances in {}. Members may be restarting, or exceed max.poll.interval.ms.", g.Rebalances, Duration(activity.RecentRebalances))
		case GroupSlow:
			c.Title = "Group " + g.ID + " is too slow"
			c.Detail = Say("It reads {} % of what is written and is {} behind.", int(100*g.Consumed/g.Produced), Count(g.Lag, "record"))
			if n := g.MissingMembers(); n > 0 {
				c.Detail = c.Detail.and("{} would keep up.", Count(n, "more member"))
			} else {
				c.Detail = c.Detail.and("It needs faster members or more partitions.")
			}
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
