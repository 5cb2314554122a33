// SPDX-License-Identifier: Apache-2.0

// Package plan compares a file of gregor apply with a cluster, and decides what to change. It sends no requests.
package plan

import (
	"slices"
	"strings"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/client/aclname"
	"gregor/internal/client/admin"
	"gregor/internal/security/acl"
)

// State is what a cluster has, as far as it was asked.
type State struct {
	Topics map[string]Topic
	// Brokers has the settings of each broker that has told them. Topics inherit from these.
	Brokers []map[string]string
	// DefaultReplicas is default.replication.factor, or 0 if it was not read.
	DefaultReplicas int
	// MirrorsUnknown is set if the cluster may have mirrors, and does not tell this user.
	MirrorsUnknown bool
	ACLs           []client.ACL
	// NoAuthorizer is set if access control is off.
	NoAuthorizer bool
	// Policy is nil unless the brokers tell it. Only Gregor does, to users who may alter the cluster.
	Policy *acl.Policy
	// Users and Logins are by principal.
	Users  map[string]admin.User
	Logins map[string]Logins
	Quotas []manifest.Quota
	// Groups has the settings that are set on each group.
	Groups map[string]map[string]string
	// Caller is the principal as which the command has logged in with a password, or "" if it is unknown.
	Caller string
}

// Topic is a topic that exists.
type Topic struct {
	ID         [16]byte
	Partitions int
	Replicas   int               // 0 if its partitions differ
	Own        map[string]string // the settings that are set on it
	Inherited  map[string]string // those of retention.Keys that are not
	Link       string            // the link that copies it, as long as it is a mirror
	// InheritedMinISR is the min.insync.replicas that it has without a value of its own, or "" if that is unknown.
	InheritedMinISR string
	// EverAllButOne is set if it has or has had gregor.flush.replicas=all-but-one.
	EverAllButOne bool
}

// Logins tells by mechanism whether the declared password was accepted. A mechanism that could not be tried is missing.
type Logins map[string]bool

// Plan has the differences in words, and the steps that remove them.
type Plan struct {
	Changes []Change
	// Warnings are about what may not be as the file's author expects.
	Warnings manifest.Problems
	// Unmet is what the file asks for, and what is not in effect even after the plan.
	Unmet manifest.Problems

	// DeletedIDs has the id of each topic in Delete.
	DeletedIDs [][16]byte

	Create, Grow, Delete []manifest.Topic
	Configure            []Settings
	Quotas               []Limits
	Groups               []GroupSettings
	// AddACLs begins with the entries that deny, and RemoveACLs ends with them, so that an interrupted run does not
	// leave a permission without its exception.
	AddACLs, RemoveACLs []client.ACL
	// EarlyACLs and LateACLs have the same entries in the order of their requests. Passwords are set and topics deleted in between.
	EarlyACLs   []client.ACL
	LateACLs    []ACLStep
	Credentials []Credentials
}

// The actions of changes.
const (
	Create = "create"
	Alter  = "change"
	Delete = "delete"
)

// Change describes the difference of one declaration.
type Change struct {
	Action    string   `json:"action"`
	Kind      string   `json:"kind"`
	Name      string   `json:"name"`
	Line      int      `json:"line"`
	Details   []string `json:"details"`
	LosesData bool     `json:"loses_data"`
	// Irreversible has the reasons why no later run can bring back the present state.
	Irreversible []string `json:"irreversible,omitempty"`
}

func (c *Change) cannotBeUndone(reason string) {
	if !slices.Contains(c.Irreversible, reason) {
		c.Irreversible = append(c.Irreversible, reason)
	}
}

// Irreversible returns the changes that cannot be undone.
func (p Plan) Irreversible() (problems manifest.Problems) {
	for _, c := range p.Changes {
		if len(c.Irreversible) > 0 {
			problems.Addf(c.Line, "%s %s %s cannot be undone: %s", c.Action, c.Kind, c.Name, strings.Join(c.Irreversible, "; "))
		}
	}
	return problems
}

type planner struct {
	Plan
	state    State
	problems manifest.Problems
}

// New returns the plan that makes a cluster match a file, or manifest.Problems if there is none.
func New(file manifest.File, state State) (Plan, error) {
	p := &planner{state: state}
	p.topics(file.Topics)
	p.principals(file.Principals)
	p.quotas(file.Quotas)
	for _, g := range file.Groups {
		p.group(g)
	}

	if len(p.problems) > 0 {
		return Plan{}, p.problems
	}
	return p.Plan, nil
}

// reportMistake refuses a new rule that binds nobody. One that is stored already does not stop the run, because then a
// cluster with such a rule could not take its own export, and a job that has worked would stop applying the other rules.
func (p *planner) reportMistake(line int, m aclname.Mistake, isNew bool) {
	switch {
	case m.Text == "":
	case !m.Certain:
		p.Warnings.Addf(line, "%s", m.Text)
	case !p.state.hasBuiltinRules():
		p.Warnings.Addf(line, "it is unknown whether this has an effect, because the brokers may have custom rules: %s", m.Text)
	case isNew:
		p.problems.Addf(line, "this would have no effect: %s", m.Text)
	default:
		p.Unmet.Addf(line, "this is stored, but has no effect: %s", m.Text)
	}
}

// record adds a change, unless it has no details.
func (p *planner) record(e manifest.Entry, exists bool, c Change) {
	if len(c.Details) == 0 {
		return
	}

	c.Line = e.Line
	switch {
	case e.Absent:
		c.Action = Delete
	case exists:
		c.Action = Alter
	default:
		c.Action = Create
	}
	p.Changes = append(p.Changes, c)
}
