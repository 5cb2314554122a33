// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
)

func TestCommandsExplainWaitingKeys(t *testing.T) {
	t.Parallel()
	r := newShareRig(t)
	r.expect("config set group:workers gregor.share.order=keys", "[12]: .*none.*key")
	r.expect("config set group:workers gregor.share.order=key gregor.share.retry.delay.ms=3600000", "0:")
	r.expect("group seek workers --share -t jobs --to start --execute", "0:")
	r.expect("group seek others --share -t jobs --to start --execute", "0:")
	cl := r.client()
	for _, key := range "abbab" {
		record := &kgo.Record{Topic: "jobs", Key: []byte{byte(key)}, Timestamp: time.Now().Add(-time.Hour)}
		assert.NoError(t, cl.ProduceSync(r.ctx, record).FirstErr())
	}

	worker := r.client(kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	held := worker.PollFetches(r.ctx).Records()
	const note = `at least 3 records; offset 1 of jobs-0 holds back the most \(2\): `
	r.await("group show workers", "0: .* "+note+"a member has it")

	held[1].Ack(kgo.AckRelease)
	assert.NoError(t, worker.FlushAcks(r.ctx))
	r.expect("group show workers --json", `0: .*"key_wait": { "records": 3, "offset": 1, "behind": 2, "state": "delayed"`)
	r.await("doctor", ".* warning key order .* group workers lags, .* "+note+"it waits for its retry")
	r.expect("topic grow jobs -p 2 --dry-run", `0: .* only within a partition: workers\.`)
}
