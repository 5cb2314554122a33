// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

func TestADeadLetterTopicThatCannotWorkIsReported(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	const set = "config set group:workers errors.deadletterqueue.topic.name="
	r.expect(set+"dlq.jobs --dry-run", "0: would change group:workers warning: .* does not exist")
	r.expect(set+"dlq.a/b --dry-run", "0: .* warning: .* not a valid name")
	r.expect(set+"jobs.dlq", `0: changed group:workers warning: .* must begin with "dlq."`)
	r.await("doctor", ".* warning dead letters Topic jobs.dlq cannot take the dead letters of group workers")
	r.expect(set, "0: changed group:workers$")

	r.Topic("dlq.jobs", 1, "errors.deadletterqueue.group.enable=true")
	r.expect(set+"dlq.jobs", "0: changed group:workers$")
	r.await("config show group:workers", "0: .*dlq.jobs")
	if out := r.run("doctor"); strings.Contains(out, "dead letters") {
		t.Errorf("got %s, want no finding on a topic that works", out)
	}

	r.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs", "dlq.jobs"))
	r.await(set+"dlq.jobs", "0: .* warning: .* the group itself reads it")
	r.await("doctor", ".* warning dead letters .* the group itself reads it")
	r.expect("config set group:others errors.deadletterqueue.topic.name=dlq.jobs", "0: changed group:others$")
}
