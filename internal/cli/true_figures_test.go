// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

func TestCommandsDoNotCallTheLagBeforeTheFirstCommitZero(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.produce(r.client(), "jobs", "a", "b")
	stuck := r.client(kgo.ConsumerGroup("stuck"), kgo.ConsumeTopics("jobs"), kgo.DisableAutoCommit())
	assert.NoError(t, stuck.PollFetches(r.ctx).Err())
	r.await("group list", "0: .* stuck Stable consumer 1 - classic .*has not committed an offset yet")
	r.expect("group show stuck", "0: .* and its lag is unknown")
	r.expect("group show stuck --json", `0: .*"uncommitted_partitions": 1`)
}

func TestATrimByTimeSaysWhereItStops(t *testing.T) {
	t.Parallel()
	newShareRig(t).expect("topic trim jobs --before 7d", "0: .* Older records that come after it stay")
}

func TestATrimSaysThatTheSizeMayStay(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.produce(r.client(), "jobs", "a", "b")
	r.expect("topic trim jobs --before end --execute", "0: .* stay on disk until their whole segment is deleted")
}

func TestRestrictingASuperUserIsSaidToHaveNoEffect(t *testing.T) {
	t.Parallel()
	_, root, _ := startWithLogins(t)
	const noEffect = "this has no effect: User:ANONYMOUS is in super.users"
	root.expect("", "acl add ANONYMOUS read --topic orders --deny", 0, noEffect)
	root.expect("", "acl add ANONYMOUS write --topic orders", 0, "")
	root.expect("", "acl remove ANONYMOUS write --topic orders", 0, noEffect)
	root.expect("users: [{name: ANONYMOUS, acls: [{topic: pay, deny: [read]}]}]", "apply -f - --dry-run", 0, noEffect)
}
