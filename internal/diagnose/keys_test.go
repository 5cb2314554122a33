// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"testing"

	"gregor/internal/diagnose/activity"
)

func TestAnUnsafeTopicIsOneCauseWithItsRemedy(t *testing.T) {
	node := activity.Node{UnsafeConditional: []string{"accounts"}}
	causes := keyCauses([]Broker{{ID: 1, Node: node}, {ID: 2, Node: node}})

	const want = "gregor config set accounts gregor.durable=true unclean.leader.election.enable=false"
	if len(causes) != 1 || causes[0].Command != want {
		t.Errorf("%+v, want one cause with the command %s", causes, want)
	}
}
