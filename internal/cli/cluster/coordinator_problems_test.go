// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"testing"

	"gregor/internal/protocol/extension"
)

func TestCoordinatorProblemInWords(t *testing.T) {
	t.Parallel()
	got := coordinatorProblemText(extension.CoordinatorProblem{Topic: "__transaction_state", Partition: 3, Failing: "the disk is away"})
	if got != "cannot load __transaction_state-3, whose transactions wait: the disk is away" {
		t.Error(got)
	}
}
