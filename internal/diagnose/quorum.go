// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"fmt"
	"slices"
	"time"
)

// maxVoterLag is how long a voter may lag before it is reported.
const maxVoterLag = 10 * time.Second

// Behind tells whether a replica has lagged behind the metadata log for too long.
func (q *Quorum) Behind(r Replica, now time.Time) bool {
	return r.ID != q.Leader && r.End < q.HighWatermark && q.leaderTime(now).Sub(r.LastCaughtUp) > maxVoterLag
}

// OutOfContact tells whether the leader has not heard from a replica for too long. A replica that has stopped
// is not Behind as long as nothing is appended to the log.
func (q *Quorum) OutOfContact(r Replica, now time.Time) bool {
	return r.ID != q.Leader && q.leaderTime(now).Sub(r.LastFetch) > maxVoterLag
}

// leaderTime returns the time by the leader's clock if it has reported it, because the replicas' times are by that clock.
func (q *Quorum) leaderTime(now time.Time) time.Time {
	for _, v := range q.Voters {
		if v.ID == q.Leader && !v.LastFetch.IsZero() {
			return v.LastFetch
		}
	}
	return now
}

// maxAnswerPause is the longest pause between two messages of a running voter. Kafka's voters send one every half second.
const maxAnswerPause = time.Second

// LostVote tells whether the node of a voter was restarted with another metadata directory. It is an
// observer until the voter is replaced.
func (q *Quorum) LostVote(voter Replica, now time.Time) bool {
	return q.hasRival(voter, now) && q.leaderTime(now).Sub(voter.LastFetch) > maxAnswerPause
}

// hasRival tells whether an observer runs with the node id of a voter.
func (q *Quorum) hasRival(voter Replica, now time.Time) bool {
	return slices.ContainsFunc(q.Observers, func(o Replica) bool {
		return o.ID == voter.ID && o.Directory != voter.Directory && !q.OutOfContact(o, now)
	})
}

// missingVoter returns a running controller with whose vote the quorum would survive one more failure. That is so only if the number
// of voters is even, as after a replacement that has removed the former voter and was interrupted.
func (q *Quorum) missingVoter(now time.Time) (id int32, found bool) {
	if len(q.Voters) == 0 || len(q.Voters)%2 == 1 {
		return 0, false
	}

	for _, o := range q.Observers {
		votes := slices.ContainsFunc(q.Voters, func(v Replica) bool { return v.ID == o.ID })
		if !votes && slices.Contains(q.Controllers, o.ID) && !q.OutOfContact(o, now) {
			return o.ID, true
		}
	}
	return 0, false
}

func (q *Quorum) lastContact(id int32) (at time.Time) {
	for _, r := range slices.Concat(q.Voters, q.Observers) {
		if r.ID == id && r.LastFetch.After(at) {
			at = r.LastFetch
		}
	}
	return at
}

func (f *Facts) quorumCauses(now time.Time) (causes []Cause) {
	q, page := &f.Quorum, []Link{{Title: "Quorum", Path: []string{"quorum"}}}
	if q.Leaderless {
		return []Cause{{
			Kind: NoMajority, Severity: Problem, Title: "The controllers have no majority", Affects: page, Detail: f.lostMajority(),
		}}
	}
	for _, v := range q.Voters {
		c := Cause{Severity: Warning, Subject: fmt.Sprint(v.ID), Nodes: []int32{v.ID}, Since: v.LastCaughtUp, Affects: page}
		absent := slices.ContainsFunc(f.Brokers, func(b Broker) bool { return b.ID == v.ID && (b.Fenced || b.Silent) })
		switch {
		case q.LostVote(v, now):
			c.Kind, c.Title = VoteLost, fmt.Sprintf("Controller %d is no longer a voter", v.ID)
			c.Detail = Say("It runs with a new metadata directory, and the quorum still lists the old one.")
			c.Command = Command("cluster replace-controller", v.ID)
			c.Action = &Action{"Replace the voter…", "promote", map[string]any{"node": v.ID}}
		case q.hasRival(v, now):
			c.Kind, c.Title = VoteLost, fmt.Sprintf("Two processes run as controller %d", v.ID)
			c.Since = time.Time{}
			c.Detail = Say("One is the voter. The other has another metadata directory, such as that of a replaced machine that has returned. " +
				"Stop the one whose log says \"another process runs as controller\", because it may take the voter's place at a restart.")
			c.Command = Command("cluster status")
		case absent:
			continue
		case q.OutOfContact(v, now) && (!v.LastFetch.IsZero() || q.Behind(v, now)):
			c.Kind, c.Title = VoterBehind, fmt.Sprintf("Controller %d is out of contact", v.ID)
			c.Detail = Say("The active controller does not hear from it, so the quorum tolerates one failure fewer. Check that the controller runs, and check its network.")
			c.Command = Command("cluster status")
		case q.Behind(v, now):
			c.Kind, c.Title = VoterBehind, fmt.Sprintf("Controller %d is behind", v.ID)
			c.Detail = Say("It lacks {} of the metadata log, so the quorum tolerates one failure fewer. Check its disk and network.", Count(q.HighWatermark-max(v.End, 0), "record"))
			c.Command = Command("cluster status")
		default:
			continue
		}
		causes = append(causes, c)
	}

	if id, found := q.missingVoter(now); found {
		causes = append(causes, Cause{
			Kind: VoteLost, Severity: Warning, Subject: fmt.Sprint(id), Nodes: []int32{id}, Affects: page,
			Title: fmt.Sprintf("Controller %d is not a voter", id),
			Detail: Say("The quorum has {}. With this controller as a voter, the quorum could lose one more node and keep its majority. "+
				"Add the controller, or stop it if it was removed on purpose.",
				Count(len(q.Voters), "voter")),
			Command: Command("cluster replace-controller", id), Action: &Action{"Add the voter…", "promote", map[string]any{"node": id}},
		})
	}
	return causes
}

// lostMajority admits that an observer who reaches a single broker may be on the smaller side of a divided network.
func (f *Facts) lostMajority() Text {
	t := Say("No controller is active, so no leader can be elected and no topic or setting can change. More than half of the voters must run and reach each other.")
	reporting := keep(f.Brokers, Broker.Reporting)
	mayRun := slices.ContainsFunc(f.Brokers, func(b Broker) bool { return b.Silent && b.Port != Refuses })
	if len(reporting) == 1 && mayRun {
		return t.and("Only broker {} could be asked. If the others run, it is cut off from them.", reporting[0].ID)
	}
	return t
}
