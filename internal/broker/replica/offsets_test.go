// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

func TestALeaderReportsThatItCannotTellTheEnd(t *testing.T) {
	t.Parallel()
	w := begin(t, vfs.NewMem(), 1)
	defer w.stop()
	p := w.topic(1, "t", 1, func(c *TopicConfig) { c.MinISR = 2 })[0]
	w.produce(p, records(t, 0, 1), -1)
	leadAlone := func(epoch int32) {
		state := ledBy(1, epoch)
		state.Replicas, state.Dirs = []int32{1, 2}, make([]meta.UUID, 2)
		w.mustApply(meta.PartitionRecord{Topic: meta.UUID{1}, Partition: state})
	}

	leadAlone(1)
	assert.Must(p.Append(records(t, 1, 1), 1, AppendOptions{ExpectedEpoch: NoEpoch}))
	assert.Equal(t, "the end below the minimum", assert.Must(p.OffsetAt(Latest, ReadUncommitted, NoEpoch, true)).Offset, 1)
	assert.Equal(t, "that end is unknown", p.EndUnknown(), false)

	leadAlone(2)
	_, err := p.OffsetAt(Latest, ReadUncommitted, NoEpoch, true)
	wantCode(t, "the end after an election with an uncommitted record", err, kerr.OffsetNotAvailable)
	assert.Equal(t, "that end is unknown", p.EndUnknown(), true)
}
