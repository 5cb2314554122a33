// SPDX-License-Identifier: Apache-2.0

package quotas

import (
	"testing"
	"time"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quota"
	"gregor/internal/config"
)

func TestQuotaChangesLeaveOtherEntities(t *testing.T) {
	t.Parallel()
	address := func(ip string, value *float64) meta.Record {
		return meta.QuotaRecord{QuotaEntity: meta.QuotaEntity{Parts: meta.QuotaIP, IP: ip}, Key: "connection_creation_rate", Value: value}
	}
	client := meta.QuotaEntity{Parts: meta.QuotaClient, Client: "10.0.0.1"}
	produce := meta.QuotaRecord{QuotaEntity: client, Key: "producer_byte_rate", Value: new(3.0)}
	b := &config.Broker{}
	b.ClientQuotas.Samples, b.ClientQuotas.Size = 2, time.Second
	q, img := New(b, time.Now, func(string) quota.Override { return nil }), meta.Empty()
	for i, step := range []struct {
		record meta.Record
		want   float64
	}{
		{address("::ffff:10.0.0.1", new(1.0)), 1},
		{address("10.0.0.1", new(2.0)), 1},
		{produce, 1},
		{address("::ffff:10.0.0.1", nil), 2},
		{address("10.0.0.1", nil), 0},
	} {
		next, _, err := img.With([]meta.Record{step.record})
		if err != nil {
			t.Fatal(err)
		}
		q.Apply(img, next)
		img = next
		if _, got, _ := q.connections.Limits().Of("", "10.0.0.1"); got != step.want || q.connections.Enabled() != (step.want > 0) {
			t.Errorf("step %d: the address has the limit %v, enabled %t; want %v", i, got, q.connections.Enabled(), step.want)
		}
	}
	if _, got, _ := q.Clients.Produce.Limits().Of("", "10.0.0.1"); got != 3 {
		t.Errorf("the client with the name of the address has the limit %v, want 3", got)
	}
}
