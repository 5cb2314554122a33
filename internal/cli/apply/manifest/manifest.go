// SPDX-License-Identifier: Apache-2.0

// Package manifest reads and writes the YAML file of gregor apply and gregor export.
package manifest

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/security/acl"
)

// File is what the files of a run declare. Nothing is declared twice in it.
type File struct {
	Topics     []Topic
	Principals []Principal
	Quotas     []Quota
	Groups     []Group
	// Sections has the keys that are given, even if their lists are empty.
	Sections map[string]bool
	// Valueless has those of them that are followed by nothing, not even by an empty list.
	Valueless []Section
	Sources   Sources
}

// Section is a key at the top of a file.
type Section struct {
	Line int
	Name string
}

// Entry is what all declarations have.
type Entry struct {
	Line   int
	Absent bool // it must not exist
}

// Topic declares a topic. Partitions and Replicas are 0 if the file leaves them open.
type Topic struct {
	Entry
	Name                         string
	Partitions, Replicas         int
	PartitionsLine, ReplicasLine int
	Config                       []Setting // all that are set on the topic
}

// Group declares the settings of a group. Its members and offsets are no part of a file.
type Group struct {
	Entry
	Name   string
	Config []Setting // all that are set on the group
}

// Setting is a setting of a topic or a group, with its value as brokers describe it.
type Setting struct {
	Line        int
	Name, Value string
}

// Principal declares a user or a role.
type Principal struct {
	Entry
	Name         string // with its type, such as User:alice or Role:billing
	CustomType   bool   // a custom principal builder gives that type
	PasswordFile string
	PasswordLine int
	Mechanisms   []client.Mechanism
	ACLs         []ACL // all of them, including those that assign roles
}

// ACL is an entry with the line that declares it.
type ACL struct {
	Line int
	client.ACL
}

// UserPrefix begins the principals that can have a password.
const UserPrefix = "User:"

// Label returns the kind of a principal, "user" or "role", and its name as a file has it.
func Label(principal string) (kind, name string) {
	if role, ok := strings.CutPrefix(principal, acl.RolePrefix); ok {
		return "role", role
	}
	if user, ok := strings.CutPrefix(principal, UserPrefix); ok && user != "" && !strings.Contains(user, ":") {
		return "user", user
	}
	return "user", principal
}

// Quota declares all limits of an entity.
type Quota struct {
	Entry
	Entity Entity
	Limits map[string]float64
}

// Entity is whom a quota is for. Each part is a name, Default or empty.
type Entity struct{ User, Client, IP string }

// Default stands for all names that have no quota of their own.
const Default = "<default>"

func (e Entity) String() string {
	var words []string
	for _, part := range [][2]string{{"user", e.User}, {"client", e.Client}, {"ip", e.IP}} {
		if part[1] != "" {
			words = append(words, part[0]+" "+part[1])
		}
	}
	return strings.Join(words, ", ")
}

// Problem is something wrong with a line of a file.
type Problem struct {
	Line int
	Err  error
}

// Problems is the error for a file that cannot be applied.
type Problems []Problem

// Addf adds a problem.
func (p *Problems) Addf(line int, format string, args ...any) {
	*p = append(*p, Problem{line, fmt.Errorf(format, args...)})
}

// Err returns nil if there are no problems.
func (p Problems) Err() error {
	if len(p) == 0 {
		return nil
	}
	return p
}

func (p Problems) Unwrap() (causes []error) {
	for _, problem := range p {
		causes = append(causes, problem.Err)
	}
	return causes
}

func (p Problems) Error() string { return p.In(nil) }

const shownProblems = 20

// In lists the first problems, each on a line that begins with the name of its file.
func (p Problems) In(files Sources) string {
	lines := p.Lines(files)
	if len(lines) > shownProblems {
		lines = append(lines[:shownProblems], "There are more problems.")
	}
	return strings.Join(lines, "\n")
}

// Lines returns all problems in the order of the files.
func (p Problems) Lines(files Sources) (lines []string) {
	for _, problem := range slices.SortedStableFunc(slices.Values(p), func(a, b Problem) int { return cmp.Compare(a.Line, b.Line) }) {
		lines = append(lines, command.WithoutControlCodes(fmt.Sprintf("%s: %.600s", files.place(problem.Line), problem.Err)))
	}
	return slices.Compact(lines)
}
