// SPDX-License-Identifier: Apache-2.0

package database

import (
	"cmp"
	"maps"
	"slices"
)

// maxPrepared limits the statements that a connection has prepared at a time, since each takes memory in the server.
const maxPrepared = 16

// worthPreparing returns the most frequent texts among those that occur at least minUses times.
//
// A prepared statement never outlives the call of Exec that has made it. It would keep the types of its arguments
// when a column is altered, and a connection pooler gives the next transaction another session.
func worthPreparing(statements []Statement, minUses int) []string {
	uses := map[string]int{}
	for _, s := range statements {
		uses[s.SQL]++
	}
	maps.DeleteFunc(uses, func(_ string, n int) bool { return n < minUses })

	texts := slices.SortedFunc(maps.Keys(uses), func(a, b string) int { return cmp.Compare(uses[b], uses[a]) })
	return texts[:min(len(texts), maxPrepared)]
}
