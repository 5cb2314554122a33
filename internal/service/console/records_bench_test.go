// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/service"
)

// BenchmarkRecordSearch searches a topic without a match and without a budget, beside a bare consumer.
func BenchmarkRecordSearch(b *testing.B) {
	const count, partitions = 200_000, 6
	check := func(b *testing.B, err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	broker := brokertest.Start(b, brokertest.Override("gregor.console.search.bytes.per.second=0"))
	broker.Topic("orders", partitions)
	c, err := New(service.NewSet(broker.Services(), nil).Env("console"), Options{})
	check(b, err)
	defer c.Close()
	self := call{Console: c, ctx: b.Context(), person: c.env.Self(), applying: true}
	producer, err := self.newClient(self.person, kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(64<<10))
	check(b, err)
	defer producer.Close()
	size, lines := 0, strings.Repeat(`{"sku":"LAMP-02","title":"Desk lamp with a green shade","count":1,"price":89.90},`, 5)
	for i := range count {
		r := &kgo.Record{Topic: "orders", Key: fmt.Append(nil, "c-", i), Value: fmt.Appendf(nil, `{"id":%d,"lines":[%s{}],"total":%d.90}`, i, lines, i%500)}
		size += len(r.Key) + len(r.Value)
		producer.Produce(b.Context(), r, nil)
	}
	check(b, producer.Flush(b.Context()))
	measure := func(name string, readAll func() error) {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(size))
			for b.Loop() {
				check(b, readAll())
			}
		})
	}
	measure("consumer", func() error {
		consumer, err := self.newClient(self.person, kgo.ConsumeTopics("orders"))
		if err != nil {
			return err
		}
		defer consumer.Close()
		for read := 0; read < count; {
			read += consumer.PollFetches(b.Context()).NumRecords()
		}
		return nil
	})
	for name, q := range map[string]recordQuery{"key": {Key: "absent"}, "words": {Filter: "absent"}, "field": {Filter: "value.total > 1000"}} {
		q.Topic = "orders"
		measure(name, func() error {
			one, release := self.within(time.Minute)
			defer release()
			return searchRecords(one, q, func(recordProgress) error { return nil })
		})
	}
}
