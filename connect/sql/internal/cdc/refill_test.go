// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"testing"

	"gregor/internal/testing/await"
)

func TestATruncatedPartitionRefillsTheCopyBehindItsOlderChanges(t *testing.T) {
	r := newExactCopy(t, 1, 2, 3, 4)
	r.start(recipe...).wantAndCommit("r1", "r2", "r3", "r4")
	r.change(func() {
		r.definitions[0].Files[5] = "2"
		r.ids = []int{1, 2, 3}
		r.view.LogEnd = r.facts.LogEnd + 10
	})
	await.True(t, "the review", func() bool { return r.ran(viewQuery) >= 0 })

	r.commit(7, itemsOID, "items", "7")
	r.want("c7", "t", "r1", "r2", "r3")

	r.change(func() { r.definitions[0].Columns["more"] = columnDefinition{Version: "2"} })
	r.want("r1", "r2", "r3")

	r.start("gregor.exact.copy=true").wantFailure("a partition has been given a new file")
}
