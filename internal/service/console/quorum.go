// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"time"

	"gregor/internal/client/voters"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
)

func init() {
	areas = append(areas, area{name: "quorum", routes: func() []route {
		return []route{
			read("quorum", "Describe on the cluster", readQuorum),
			read("quorum/snapshot", "Describe on the cluster", readSnapshotEnd).every(10 * time.Second),
			change("quorum/resign", "Alter on the cluster", changeLeader),
			change("quorum/promote", "Alter on the cluster", promoteObserver),
			change("quorum/remove", "Alter on the cluster", removeVoter),
		}
	}})
}

type quorumPage struct {
	Leaderless        bool
	Leader, Epoch     int32
	HighWatermark     view.Int64
	Tolerates         int // further failures
	Voters, Observers []quorumRow
}

type quorumRow struct {
	Node        int32
	Directory   string
	End, Lag    view.Int64
	LastContact time.Time
	health
}

func quorumRowOf(s *source.Snapshot, r diagnose.Replica) quorumRow {
	const maxSilence = 10 * time.Second
	q, b := &s.Facts.Quorum, s.Broker(r.ID)
	row := quorumRow{r.ID, voters.DirectoryText(r.Directory), view.Int64(r.End), view.Int64(max(q.HighWatermark-max(r.End, 0), 0)), r.LastFetch, healthOf("", "In sync")}
	switch {
	case q.Leaderless:
		row.health = healthOf(idle, "Last known")
	case r.ID == q.Leader:
		row.State = "Leader"
	case q.LostVote(r, s.At):
		row.health = healthOf(diagnose.Warning, "Directory lost")
	case s.At.Sub(r.LastFetch) > maxSilence || b != nil && b.Fenced && b.Port == diagnose.Refuses:
		row.health = healthOf(diagnose.Warning, "No contact")
	case q.Behind(r, s.At):
		row.health = healthOf(diagnose.Warning, "Behind")
	}
	return row
}

func readQuorum(c *call, _ none) (quorumPage, error) {
	s, err := c.clusterSnapshot()
	if err != nil {
		return quorumPage{}, err
	}
	q := s.Facts.Quorum
	if len(q.Voters) == 0 && !q.Leaderless {
		return quorumPage{}, fail(http.StatusNotImplemented, "The cluster does not describe its quorum. That needs KRaft, an active controller, and the right Describe on the cluster.")
	}
	page := quorumPage{Leaderless: q.Leaderless, Leader: q.Leader, Epoch: q.Epoch, HighWatermark: view.Int64(q.HighWatermark)}
	for _, r := range q.Voters {
		page.Voters = append(page.Voters, quorumRowOf(s, r))
	}
	for _, r := range q.Observers {
		page.Observers = append(page.Observers, quorumRowOf(s, r))
	}
	page.Tolerates = toleratedFailures(page.Voters)
	return page, nil
}

// toleratedFailures is negative if the healthy voters are no majority.
func toleratedFailures(rows []quorumRow) int {
	return countOf(rows, func(r quorumRow) bool { return r.Severity == "" }) - len(rows)/2 - 1
}

func readSnapshotEnd(c *call, _ none) (view.Int64, error) {
	if err := c.require(acl.Cluster, acl.Describe, acl.ClusterName); err != nil {
		return 0, err
	}
	end, err := voters.SnapshotEnd(c.ctx, c.client())
	return view.Int64(end), err
}

func changeLeader(c *call, in struct{ Node int32 }) (*plan, error) {
	page, err := readQuorum(c, none{})
	switch err = cmp.Or(c.require(acl.Cluster, acl.Alter, acl.ClusterName), err); {
	case err != nil:
		return nil, err
	case page.Leaderless || page.Leader != in.Node:
		return nil, fail(http.StatusConflict, "Node %d does not lead the quorum.", in.Node)
	case !slices.ContainsFunc(page.Voters, func(r quorumRow) bool { return r.Node != in.Node && r.Severity == "" }):
		return nil, fail(http.StatusConflict, "No other voter is in sync.")
	}
	return &plan{
		Summary: fmt.Sprintf("Node %d hands over to the most up-to-date other voter. Changes of metadata pause for a moment; producers and consumers go on.", in.Node),
		Done:    fmt.Sprintf("Node %d has handed over.", in.Node),
		apply:   func() error { return voters.Resign(c.ctx, c.client(), in.Node) },
	}, nil
}

func promoteObserver(c *call, in struct{ Node int32 }) (*plan, error) {
	s, err := c.snapshotWith(acl.Cluster, acl.Alter, acl.ClusterName)
	isNode := func(r diagnose.Replica) bool { return r.ID == in.Node }
	if err != nil || !slices.ContainsFunc(s.Facts.Quorum.Observers, isNode) {
		return nil, cmp.Or(err, fail(http.StatusConflict, "Node %d is not an observer.", in.Node))
	}
	p := &plan{
		Summary: fmt.Sprintf("Adds node %d to the voters. It must have controller in process.roles.", in.Node),
		Command: diagnose.Command("cluster replace-controller", in.Node), Done: fmt.Sprintf("Node %d is a voter.", in.Node),
	}
	if slices.ContainsFunc(s.Facts.Quorum.Voters, isNode) {
		p.Summary = fmt.Sprintf("Removes the old metadata directory of node %d from the voters, and adds its new one.", in.Node)
	}
	p.apply = func() error {
		_, err := voters.Promote(c.ctx, c.client(), in.Node)
		return err
	}
	return p, nil
}

func removeVoter(c *call, in struct{ Node int32 }) (*plan, error) {
	page, err := readQuorum(c, none{})
	i := slices.IndexFunc(page.Voters, func(r quorumRow) bool { return r.Node == in.Node })
	if err = cmp.Or(c.require(acl.Cluster, acl.Alter, acl.ClusterName), err); err != nil || i < 0 {
		return nil, cmp.Or(err, fail(http.StatusConflict, "Node %d is not a voter.", in.Node))
	}
	rest := slices.Delete(page.Voters, i, i+1)
	if toleratedFailures(rest) < 0 {
		return nil, fail(http.StatusConflict, "Without node %d the quorum would have no majority.", in.Node)
	}
	return &plan{
		Summary: fmt.Sprintf("Node %d becomes an observer.", in.Node), Confirm: fmt.Sprint(in.Node), Done: "Removed the voter.",
		Warning: fmt.Sprintf("The quorum will have %s and survive %s.", diagnose.Count(len(rest), "voter"), diagnose.Count(toleratedFailures(rest), "failure")),
		apply: func() error {
			return voters.Remove(c.ctx, c.client(), in.Node, c.seen.Facts.Quorum.Voters[i].Directory)
		},
	}, nil
}
