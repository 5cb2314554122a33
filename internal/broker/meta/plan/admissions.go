// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

// Applicant is a machine with an invitation, whose signature and expiry the receiving broker has checked.
type Applicant struct {
	Invitation meta.UUID
	// Directory is new for each attempt, and chosen by the broker. So only that broker can repeat its request.
	Directory meta.UUID
	// Address is empty while the invitation is being made, when there is no machine yet.
	Address string
	Rack    string
	// Voters is the number of nodes for which the cluster was founded. They have the lowest ids.
	Voters int32
	// Replaces is nil for an additional node.
	Replaces *Replacement
}

// Replacement names the machine whose node id an applicant takes over.
type Replacement struct {
	Node int32
	// Directory is that of the node's last admission when the invitation was made.
	Directory meta.UUID
	// AcceptsLoss gives up the records that only the replaced machine may have.
	AcceptsLoss bool
}

// ErrVoterJoins is the kind of a refusal that ends by itself within ReservationTime.
var ErrVoterJoins = kerr.OperationNotAttempted

// ReservationTime is how long a node id stays with a machine that was admitted and has not registered. Machines that join at
// the same time thus get different ids, and an interrupted join does not use up the id of a voter.
const ReservationTime = time.Minute

// Admit decides which node an applicant becomes. It returns no record for a repeated request.
func Admit(img *meta.Image, a Applicant, now time.Time, env Env) (records []meta.Record, node int32, err error) {
	if err := checkLevel(img, meta.AdmissionLevel); err != nil {
		return nil, 0, err
	}
	for _, earlier := range img.Admissions() {
		switch {
		case earlier.Invitation != a.Invitation:
		case earlier.Directory == a.Directory:
			return nil, earlier.Node, nil
		default:
			return nil, 0, fail(kerr.PolicyViolation, "the token has been used: the machine at %s became node %d at %s. "+
				"Get a new token with gregor cluster invite", earlier.Address, earlier.Node, time.UnixMilli(earlier.At).UTC().Format(time.RFC3339))
		}
	}

	if a.Replaces != nil {
		node, err = a.Replaces.Node, checkReplacement(img, *a.Replaces, env)
	} else if a.Address != "" {
		node, err = freeNodeID(img, a, now, env)
	}
	if err != nil || a.Address == "" {
		return nil, node, err
	}
	if err := checkPlace(img, a, node); err != nil {
		return nil, 0, err
	}
	return []meta.Record{meta.AdmissionRecord{
		Invitation: a.Invitation, Node: node, Directory: a.Directory, Address: a.Address, At: now.UnixMilli(),
		Retired: directoriesOf(img, node),
	}}, node, nil
}

// isKnown tells whether the cluster counts on a node, also on an unregistered one that still has replicas.
func isKnown(img *meta.Image, node int32, env Env) bool {
	for range img.Hosted(node) {
		return true
	}
	return img.Broker(node) != nil || img.Controller(node) != nil || (env.Voters != nil && slices.Contains(env.Voters(), node))
}

// freeNodeID returns the lowest id that no other machine has.
func freeNodeID(img *meta.Image, a Applicant, now time.Time, env Env) (int32, error) {
	var awaitedVoter *meta.AdmissionRecord
	for node := int32(1); ; node++ {
		last := img.LastAdmission(node)
		isReserved := last.Address != a.Address && now.Sub(time.UnixMilli(last.At)).Abs() < ReservationTime
		switch {
		case isKnown(img, node, env):
		case isReserved && node <= a.Voters:
			awaitedVoter = &last
		case isReserved:
		case node > a.Voters && awaitedVoter != nil:
			// If that machine never starts, this one must become the voter.
			return 0, fail(ErrVoterJoins, "the machine at %s is joining as node %d", awaitedVoter.Address, awaitedVoter.Node)
		default:
			return node, nil
		}
	}
}

// checkReplacement refuses to retire a machine that works, or whose disk may have the only copy of records.
func checkReplacement(img *meta.Image, r Replacement, env Env) error {
	last := img.LastAdmission(r.Node)
	switch b := img.Broker(r.Node); {
	case !isKnown(img, r.Node, env) && last.Directory == (meta.UUID{}):
		return fail(kerr.PolicyViolation, "the cluster has no node %d", r.Node)
	case last.Directory != r.Directory:
		return fail(kerr.PolicyViolation, "the machine at %s has become node %d since the token was made", last.Address, r.Node)
	case b != nil && !b.Fenced:
		return fail(kerr.PolicyViolation, "node %d is in service. Stop it before you replace it; if its machine has just failed, "+
			"try again when gregor cluster status shows it as down", r.Node)
	case r.AcceptsLoss:
		return nil
	}

	for t, i := range img.Hosted(r.Node) {
		if waitsFor(t, i, r.Node, env.Vitals) {
			return fail(kerr.PolicyViolation, "node %d may have the only copy of records of %s-%d, and its disk cannot return once it is replaced. "+
				"Start the node if you can. To give those records up, make the token with --replace %[1]d --accept-loss", r.Node, t.Name, i)
		}
	}
	return nil
}

// waitsFor tells whether a partition has no leader, or has gaps or damage that only the replica on a node may repair.
func waitsFor(t *meta.Topic, index, node int32, vitals ClusterVitals) bool {
	p := t.Partition(index)
	return p.Leader == meta.NoLeader || slices.ContainsFunc(difference(p.Replicas, []int32{node}), func(other int32) bool {
		damage, gaps := vitals.damaged(other, t.ID, index), vitals.incomplete(other, t.ID, index)
		hasUnrepairedGaps := gaps != nil && len(difference(gaps.Better, []int32{node})) == 0
		return hasUnrepairedGaps || (damage != nil && slices.Contains(damage.Awaited, node))
	})
}

// checkPlace refuses the address of another node, and a machine without a rack among machines with racks.
func checkPlace(img *meta.Image, a Applicant, node int32) error {
	withoutBrackets := strings.NewReplacer("[", "", "]", "").Replace(a.Address)
	isApplicants := func(e meta.Endpoint) bool { return e.Host+":"+itoa(int32(e.Port)) == withoutBrackets }
	for b := range img.Brokers() {
		switch {
		case b.ID != node && slices.ContainsFunc(b.Endpoints, isApplicants):
			return fail(kerr.PolicyViolation, "%s is the address of node %d. Give --advertise the name of this machine, "+
				"or get a token with gregor cluster invite --replace %[2]d", a.Address, b.ID)
		case b.Rack != "" && a.Rack == "":
			return fail(kerr.PolicyViolation, "node %d is in the rack %s, so this machine needs --rack too", b.ID, b.Rack)
		}
	}
	return nil
}

// directoriesOf returns every directory that is known to have belonged to a node id.
func directoriesOf(img *meta.Image, node int32) []meta.UUID {
	dirs := []meta.UUID{img.LastAdmission(node).Directory}
	if b := img.Broker(node); b != nil {
		dirs = append(dirs, b.Dirs...)
	}
	if c := img.Controller(node); c != nil {
		dirs = append(dirs, c.Directory)
	}
	for broker, withReplicas := range img.Hosts() { // A registration lacks the directories that have failed.
		if broker == node {
			dirs = append(dirs, withReplicas...)
		}
	}

	isReserved := func(d meta.UUID) bool { return d == meta.DirUnassigned || d == meta.DirLost || d == meta.DirMigrating }
	return slices.Compact(sortedUUIDs(dropDirs(dirs, isReserved)))
}

// checkNotRetired refuses the registration of a machine that was replaced.
func checkNotRetired(img *meta.Image, dirs ...meta.UUID) error {
	if err := img.CheckNotRetired(dirs...); err != nil {
		return fail(kerr.InvalidRegistration, "%v", err)
	}
	return nil
}
