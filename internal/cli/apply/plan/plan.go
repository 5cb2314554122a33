// SPDX-License-Identifier: Apache-2.0

// Package plan compares a file of gregor apply with a cluster, and decides what to change. It sends no requests.
package plan

import (
	"gregor/internal/cli/apply/manifest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

// State is what a cluster has, as far as it was asked.
type State struct {
	Topics map[string]Topic
	// Brokers has the settings of a broker, from which topics inherit. It is nil if they are unknown.
	Brokers map[string]string
	ACLs    []client.ACL
	// NoAuthorizer is set if access control is off.
	NoAuthorizer bool
	// Users and Logins are by principal.
	Users  map[string]admin.User
	Logins map[string]Logins
	Quotas []manifest.Quota
}

// Topic is a topic that exists.
type Topic struct {
	Partitions int
	Replicas   int               // 0 if its partitions differ
	Own        map[string]string // the settings that are set on it
	Inherited  map[string]string // those of RetentionSettings that are not
}

// Logins tells by mechanism whether the declared password was accepted. A mechanism that could not be tried is missing.
type Logins map[string]bool

// Plan has the differences in words, and the steps that remove them.
type Plan struct {
	Changes []Change
	// Warnings are about what the file cannot bring about.
	Warnings manifest.Problems

	Create, Grow, Delete []manifest.Topic
	Configure            []Settings
	Quotas               []Limits
	// AddACLs begins with the entries that deny, and RemoveACLs ends with them, so that an interrupted run does not
	// leave a permission without its exception.
	AddACLs, RemoveACLs []client.ACL
	Credentials         []Credentials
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

	if len(p.problems) > 0 {
		return Plan{}, p.problems
	}
	return p.Plan, nil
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
