// SPDX-License-Identifier: Apache-2.0

// Package assign distributes the partitions of topics among the members of a consumer group, with
// the same results as the server-side assignors of Kafka 4.4 (KIP-848).
package assign

import "slices"

// The names of the assignors, as clients and the property group.consumer.assignors give them.
const (
	// Range gives each member a range of consecutive partitions of each topic, so that members
	// get the same partitions of all topics that have equally many.
	Range = "range"
	// Uniform gives all members equally many partitions, and moves as few as possible.
	Uniform = "uniform"
)

// Known tells whether there is an assignor with that name.
func Known(name string) bool { return name == Range || name == Uniform }

// Spec is the group to which partitions are assigned. Neither Assign nor its result changes it.
type Spec struct {
	Assignor string   // Range or Uniform
	Members  []Member // ascending by ID
}

// Member is a member of the group.
type Member struct {
	ID         string
	InstanceID string // "": not a static member
	// Topics are the names of the topics to which the member subscribes, by name or by a
	// regular expression, in any order. Those that are not in the TopicView are ignored. Members
	// may share the slice, which saves time.
	Topics []string
	// Target is what was assigned to the member before.
	Target []Partitions
}

// Partitions are partitions of one topic.
type Partitions struct {
	TopicID    [16]byte
	Partitions []int32 // ascending
}

// TopicView contains the topics to which the group subscribes, in any order.
type TopicView []Topic

// Topic is what assignors and Hash know about a topic.
type Topic struct {
	ID         [16]byte
	Name       string
	Partitions int32 // their number
	// Racks are the racks of each partition's replicas, in any order; nil: no broker has one. Only
	// Hash uses them.
	Racks [][]string
}

// Assignment is what each of Spec.Members is to have, ascending by topic id.
type Assignment [][]Partitions

// Assign computes the new target of a group. It assigns each partition of a topic that has
// subscribers to exactly one of them. An unknown assignor is a mistake of the caller.
func Assign(spec Spec, topics TopicView) Assignment {
	g := resolve(spec.Members, topics)
	switch {
	case spec.Assignor == Range:
		g.assignRanges()
	case spec.Assignor != Uniform:
		panic("assign: unknown assignor " + spec.Assignor)
	case g.homogeneous:
		g.assignEvenly()
	default:
		g.assignBalanced()
	}
	return g.assignment()
}

// Equal tells whether a member has the same partitions in two assignments.
func Equal(a, b []Partitions) bool {
	return slices.EqualFunc(a, b, func(x, y Partitions) bool {
		return x.TopicID == y.TopicID && slices.Equal(x.Partitions, y.Partitions)
	})
}
