// SPDX-License-Identifier: Apache-2.0

package deadletters

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/config/dlq"
)

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		topic, autoCreate string
		ofTopic           settings
		want              string
	}{
		{"dead.jobs", "false", settings{dlq.TopicEnable: "TRUE", "cleanup.policy": "delete"}, "<nil>"},
		{"dead.jobs", "true", nil, "<nil>"},
		{"dead.jobs", "false", nil, "does not exist"},
		{"dlq.jobs", "true", nil, `must begin with "dead."`},
		{"dead.jobs", "true", settings{}, "needs " + dlq.TopicEnable},
		{"dead.jobs", "false", settings{dlq.TopicEnable: "true", "gregor.keys": "conditional"}, "conditional"},
		{"dead.jobs", "false", settings{dlq.TopicEnable: "true", "gregor.read.only": "true"}, "read.only"},
		{"dead.jobs", "false", settings{dlq.TopicEnable: "true", "cleanup.policy": "delete, compact"}, "compacted"},
	} {
		got := fmt.Sprint(dlq.Check(c.topic, "dead.", c.autoCreate == "true", c.ofTopic))
		if !strings.Contains(got, c.want) {
			t.Errorf("%s with %v: got %q, want %q", c.topic, c.ofTopic, got, c.want)
		}
	}
}
