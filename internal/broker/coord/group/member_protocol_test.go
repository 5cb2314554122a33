// SPDX-License-Identifier: Apache-2.0

package group

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord/group/record"
	"gregor/internal/testing/assert"
)

// misread returns the members whose last record Kafka would take for that of a classic member.
func (r *rig) misread() (members int) {
	omits := map[string]bool{}
	for _, stored := range r.log {
		if c, err := record.Decode(stored.Key, stored.Value); err == nil && c.Type == record.TypeMember {
			m, exists := c.Value.(*record.Member)
			omits[c.Name] = exists && m.OmitsProtocol
		}
	}
	for _, isMisread := range omits {
		if isMisread {
			members++
		}
	}
	return members
}

func TestStoredMemberRecordsWithoutTheirProtocolAreRewritten(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	r.setTopics("orders 4")
	r.settle(r.beater("g", "one", "orders"), r.beater("g", "two", "orders"))
	for i, stored := range r.log {
		c := assert.Must(record.Decode(stored.Key, stored.Value))
		if m, isMember := c.Value.(*record.Member); isMember {
			m.OmitsProtocol = true
			r.log[i].Key, r.log[i].Value = c.Encode()
		}
	}
	assert.Equal(t, "the records as they were stored below gregor.version=10", r.misread(), 2)

	epoch, end := r.s.group("g").Generation(), len(r.log)
	r.fail = kerr.NotEnoughReplicas
	fresh := New(&r.cfg)
	for i := range r.log {
		assert.NoError(t, r.feed(fresh, i))
	}
	fresh.Committed(int64(len(r.log)))
	fresh.MetadataLoaded(r.s.Metadata())
	r.s = fresh
	r.carry(0, r.s.Loaded(r.now))

	r.pass(time.Second)
	r.fail = nil
	r.pass(5 * time.Second)
	assert.Equal(t, "the old records", r.misread(), 0)
	assert.Equal(t, "the records written", len(r.log)-end, 2)
	assert.Equal(t, "the epoch", r.s.group("g").Generation(), epoch)

	r.beater("g", "three", "orders").beat()
	assert.Equal(t, "the old records after a further join", r.misread(), 0)
}
