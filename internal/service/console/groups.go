// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"gregor/internal/client/admin"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/diagnosis"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
)

// groupPeriod is how often the page of a group asks its coordinator and reads the next records.
const groupPeriod = 4 * time.Second

func init() {
	areas = append(areas, area{name: "groups", routes: func() []route {
		return []route{
			list("groups", "Describe on each group", listGroups).ofSnapshot(),
			read("group", "Describe on the group", readGroup),
			list("group/partitions", "Describe on the group and its topics", listGroupPartitions).every(groupPeriod),
			list("group/members", "Describe on the group", listMembers).every(groupPeriod),
			list("group/deliveries", "Describe on the group and its topics", listDeliveries).every(groupPeriod),
			read("group/rebalances", "Describe on the group", listRebalances).every(groupPeriod),
			change("group/seek", "Read on the group and its topics", seekGroup),
			change("group/delete", "Delete on the group", deleteGroup),
		}
	}})
}

type groupName struct{ Group string }

type groupRow struct {
	ID      string
	Type    string
	Members int
	Lag     view.Int64
	Wait    time.Duration // of the oldest record; may be Unknown
	health
	behind bool
}

func verdictHealth(v diagnosis.Verdict) health {
	switch v {
	case diagnosis.OK:
		return healthOf("", "Keeps up")
	case diagnosis.Stuck:
		return healthOf(diagnose.Problem, "Stuck at one record")
	case diagnosis.Transaction:
		return healthOf(diagnose.Problem, "Open transaction")
	case diagnosis.Slow:
		return healthOf(diagnose.Warning, "Slow")
	case diagnosis.Rebalancing:
		return healthOf(diagnose.Warning, "Rebalancing")
	case diagnosis.Behind:
		return healthOf(diagnose.Warning, "Behind")
	case diagnosis.Unassigned:
		return healthOf(idle, "Not assigned")
	case diagnosis.Unavailable:
		return healthOf(diagnose.Warning, "Offsets unavailable")
	}
	return healthOf(idle, "Checking…")
}

// groupRowOf has the lag and the verdict in some topics only.
func groupRowOf(g *source.Group, now time.Time, counted func(topic string) bool) groupRow {
	row, facts := groupRow{ID: g.ID, Type: g.Type, Members: g.Members, Wait: source.Unknown}, g.Group
	verdict, waiting := g.VerdictIn(counted)
	for _, t := range g.Topics {
		if counted(t.Topic) {
			row.Lag += view.Int64(t.Lag)
		}
	}
	if row.Lag == 0 && g.Lag > 0 && verdict != diagnosis.Unavailable {
		verdict = diagnosis.OK
	}
	row.health, row.behind = verdictHealth(verdict), row.Lag > 0 && verdict != diagnosis.OK && verdict != ""
	if row.behind && !waiting.IsZero() {
		row.Wait = max(now.Sub(waiting), 0).Round(time.Second)
	}
	facts.Verdict = verdict
	switch kind, severity := facts.State(); {
	case kind == diagnose.GroupRebalancing:
		row.health = healthOf(severity, "Rebalances often")
	case g.Members == 0 && (verdict == diagnosis.Unassigned || g.Consumed == 0 && !row.behind):
		row.health = healthOf(cmp.Or(severity, idle), "No members")
	case verdict == diagnosis.Slow && g.Consumed > g.Produced:
		row.State = "Catching up"
	case verdict == diagnosis.Slow:
		row.State = slowState(&facts, !slices.ContainsFunc(g.Topics, func(t source.TopicLag) bool { return !counted(t.Topic) }))
	case !row.behind && admin.Rebalancing(g.State):
		row.health = healthOf(idle, "Rebalancing")
	}
	return row
}

// slowState has the rates only on request, because they are those of all the group's topics.
func slowState(g *diagnose.Group, withRates bool) string {
	rate := func(r float64) string {
		if r < 10 {
			return fmt.Sprintf("%.2g", r)
		}
		return diagnose.Number(int64(r + 0.5))
	}
	state, separator := "Slow", ": "
	if withRates && g.Consumed < g.Produced {
		state, separator = "Slow: reads "+rate(g.Consumed)+" of "+rate(g.Produced)+" records/s", "; "
	}
	if n := g.MissingMembers(); n > 0 {
		state += separator + "needs " + diagnose.Count(n, "more member")
	}
	return state
}

func groupRows(s *source.Snapshot, v diagnose.Visible) []groupRow {
	rows := make([]groupRow, 0, len(s.Groups))
	for _, g := range s.Groups {
		if v.Group(g.ID) {
			rows = append(rows, groupRowOf(g, s.At, v.Topic))
		}
	}
	return rows
}

func listGroups(c *call, in listFilter) ([]groupRow, error) {
	s, err := c.snapshot()
	if err != nil {
		return nil, err
	}
	pinned := in.pinned()
	return slices.DeleteFunc(groupRows(s, c.visible()), func(g groupRow) bool {
		switch in.Show {
		case "pinned":
			return !pinned(g.ID)
		case "behind":
			return !g.behind
		case "empty":
			return g.Members > 0
		case "consumer":
			return g.Type != "consumer" && g.Type != "classic"
		}
		return in.Show != "" && g.Type != in.Show
	}), nil
}

// group returns a group that the person may describe.
func (c *call) group(id string) (*source.Group, error) {
	s, err := c.snapshotWith(acl.Group, acl.Describe, id)
	if err != nil || s.Group(id) == nil {
		return nil, cmp.Or(err, notFound("There is no group %.300s.", id))
	}
	return s.Group(id), nil
}

type groupSummary struct {
	groupRow
	Topics []string
	Causes []diagnose.Cause
}

func readGroup(c *call, in groupName) (groupSummary, error) {
	g, err := c.group(in.Group)
	if err != nil {
		return groupSummary{}, err
	}
	v := c.visible()
	summary := groupSummary{groupRow: groupRowOf(g, c.seen.At, v.Topic)}
	for _, t := range g.Topics {
		if v.Topic(t.Topic) {
			summary.Topics = append(summary.Topics, t.Topic)
		}
	}
	if summary.Severity == diagnose.Problem || summary.Severity == diagnose.Warning {
		summary.Causes = causesAffecting(c.causes(c.seen), "groups", g.ID)
	}
	return summary, nil
}

// causesAffecting returns those that link to a page, without that link.
func causesAffecting(all []diagnose.Cause, page ...string) (causes []diagnose.Cause) {
	for _, c := range all {
		if slices.ContainsFunc(c.Affects, func(l diagnose.Link) bool { return slices.Equal(l.Path[:min(len(l.Path), len(page))], page) }) {
			c.Affects = slices.DeleteFunc(slices.Clone(c.Affects), func(l diagnose.Link) bool { return slices.Equal(l.Path, page) })
			causes = append(causes, c)
		}
	}
	return causes
}

type groupPartitionRow struct {
	Key                       string
	Topic                     string
	Partition                 int32
	Committed, Next, End, Lag view.Int64
	Wait                      time.Duration
	Member                    string `find:""`
	Reason                    string
	health
}

func listGroupPartitions(c *call, in groupName) (rows []groupPartitionRow, err error) {
	g, err := c.group(in.Group)
	if err != nil {
		return nil, err
	}
	o, err := admin.ObserveGroup(c.ctx, c.client(), g.ID)
	if err != nil {
		return nil, err
	}
	for _, p := range o.Partitions {
		f := o.Facts[p.TopicPartition]
		verdict, reason := g.Judge(o, p, c.settings.tolerance)
		row := groupPartitionRow{
			Key: p.String(), Topic: p.Topic, Partition: p.Partition, Committed: view.Int64(p.Committed), Next: view.Int64(max(f.Next, f.Position)),
			End: view.Int64(p.End), Lag: view.Int64(p.Lag), Wait: cmp.Or(f.Age, source.Unknown), Reason: reason, health: verdictHealth(verdict),
		}
		if len(p.Owners) == 1 {
			row.Member = cmp.Or(p.Owners[0].Client, p.Owners[0].ID)
		} else if len(p.Owners) > 1 {
			row.Member = diagnose.Count(len(p.Owners), "member")
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// deliveryRow is an activity.Share.
type deliveryRow struct {
	Key, Topic                             string
	Partition                              int32
	Held, Released, Redelivered, Archiving int64
	MostDeliveries                         int16
	MostDelivered                          view.Int64
}

// listDeliveries asks as the console, because the request needs Describe on the cluster.
func listDeliveries(c *call, in groupName) (rows []deliveryRow, err error) {
	if _, err := c.group(in.Group); err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(c.seen.Brokers, func(b source.Broker) bool { return b.Reports }) {
		return nil, fail(http.StatusNotImplemented, "Only Gregor's brokers report deliveries.")
	}
	shares, v := c.details(c.clientOf(c.env.Self()), activity.DetailsRequest{ShareGroup: in.Group}).Shares, c.visible()
	slices.SortFunc(shares, func(a, b activity.Share) int {
		return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	for _, s := range shares {
		if v.Topic(s.Topic) {
			rows = append(rows, deliveryRow{fmt.Sprint(s.Topic, "-", s.Partition), s.Topic, s.Partition, s.Held, s.Released, s.Redelivered, s.Archiving, s.MostDeliveries, view.Int64(s.MostDelivered)})
		}
	}
	return rows, nil
}

type memberRow struct {
	ID           string
	Client, Host string `find:""`
	Partitions   int
	Lag          view.Int64
}

func listMembers(c *call, in groupName) ([]memberRow, error) {
	g, err := admin.GroupWithLag(c.ctx, c.client(), in.Group)
	if err != nil {
		return nil, err
	}
	partitions, lags := map[string]int{}, map[string]int64{}
	for _, p := range g.Partitions {
		for _, m := range p.Owners {
			partitions[m.ID]++
			lags[m.ID] += max(p.Lag, 0)
		}
	}
	var rows []memberRow
	for _, m := range g.Members {
		rows = append(rows, memberRow{m.ID, m.Client, strings.TrimPrefix(m.Host, "/"), partitions[m.ID], view.Int64(lags[m.ID])})
	}
	slices.SortFunc(rows, func(a, b memberRow) int { return cmp.Compare(a.ID, b.ID) })
	return rows, nil
}

type rebalanceRow struct {
	Began time.Time
	Took  time.Duration // Unknown: it is in progress
	Why   string
	Moved int
}

func listRebalances(c *call, in groupName) (rows []rebalanceRow, err error) {
	if _, err := c.group(in.Group); err != nil {
		return nil, err
	}
	a, err := admin.GroupActivity(c.ctx, c.client(), in.Group)
	if err == nil && a.Now.IsZero() {
		return nil, fail(http.StatusNotImplemented, "Only Gregor's brokers keep the history of rebalances.")
	}
	for _, r := range slices.Backward(a.Rebalances) {
		rows = append(rows, rebalanceRow{r.Began, max(r.Ended.Sub(r.Began), source.Unknown), r.Why(), r.Moved})
	}
	return rows, err
}
