// SPDX-License-Identifier: Apache-2.0

package producer

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/testing/assert"
)

// bufferHook is called when the client gets a record.
type bufferHook func(*kgo.Record)

func (h bufferHook) OnProduceRecordBuffered(r *kgo.Record) { h(r) }

func TestOverlappingRequestsLoseNothingInATopicThatWasCreatedAgain(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("t", 1)
	b.Topic("other", 1)

	var p *client.Producer
	write := func(records ...*kgo.Record) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		for _, err := range produce(ctx, p, records) {
			t.Errorf("a record has failed: %v", err)
		}
	}
	// A whole second request runs between the two records of the first request.
	overtake := sync.OnceFunc(func() { write(&kgo.Record{Topic: "t"}) })
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.MetadataMinAge(10*time.Millisecond),
		kgo.WithHooks(bufferHook(func(r *kgo.Record) {
			if r.Topic == "other" {
				overtake()
			}
		}))))
	defer cl.Close()
	p = client.NewProducer(cl)

	admin := kadm.NewClient(cl)
	write(&kgo.Record{Topic: "t"})
	assert.Must(admin.DeleteTopic(t.Context(), "t"))
	b.Topic("t", 1)
	write(&kgo.Record{Topic: "t"}, &kgo.Record{Topic: "other"})

	assert.Equal(t, "records in the new topic", assert.Must(admin.ListEndOffsets(t.Context(), "t"))["t"][0].Offset, 2)
}
