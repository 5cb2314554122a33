// SPDX-License-Identifier: Apache-2.0

package plan

import "slices"

// This file decides which input of a task goes first if their next records have the same time.
//
// A payment at 12:00 must find the rate of 12:00, whichever topic the program has declared first.
// So a table's row goes before the records that are looked up in the table.
//
// That rule would be wrong for related inputs, which therefore keep the order of their declaration.
// If the table is derived from the same stream, a payment that looks for the previous payment would
// find itself. If two inputs look each other up, both records would find their partner, and the pair
// would count twice.

// ancestry returns the nodes that send records to n, in its task or through any topic.
func (p *Plan) ancestry(n *Node) []*Node { return slices.Concat(n.Parents, p.sinksInto(n.Source)) }

// findFirstOnTie computes Plan.FirstOnTie from Plan.Rows.
func (p *Plan) findFirstOnTie() map[*Node][]*Node {
	origins, looksUp := map[*Node][]*Node{}, map[*Node][]*Node{}
	for stream, rows := range p.Rows {
		origins[stream] = reach([]*Node{stream}, p.ancestry)
		for _, origin := range origins[stream] {
			looksUp[origin] = append(looksUp[origin], rows...)
		}
	}
	related := func(stream, rows *Node) bool {
		needed := reach([]*Node{rows}, func(n *Node) []*Node { return append(p.ancestry(n), looksUp[n]...) })
		return slices.ContainsFunc(needed, func(n *Node) bool { return slices.Contains(origins[stream], n) })
	}

	// The related inputs are ordered first, so that no third input can reverse their order.
	order := precedence{}
	var unrelated [][2]*Node
	for stream := range p.nodes() {
		for _, rows := range p.Rows[stream] {
			switch {
			case !related(stream, rows):
				unrelated = append(unrelated, [2]*Node{rows, stream})
			case rows.ID < stream.ID:
				order.add(rows, stream)
			default:
				order.add(stream, rows)
			}
		}
	}
	for _, pair := range unrelated {
		order.add(pair[0], pair[1])
	}
	return order
}

// precedence has, for each source, the sources that go before it.
type precedence map[*Node][]*Node

// add does nothing if the new rule would close a cycle.
func (p precedence) add(first, second *Node) {
	upToFirst := reach([]*Node{first}, func(n *Node) []*Node { return p[n] })
	if !slices.Contains(upToFirst, second) {
		p[second] = append(p[second], first)
	}
}
