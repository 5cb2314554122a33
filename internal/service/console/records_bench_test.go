// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
)

// BenchmarkRecordSearch searches a topic without a match and without a budget, beside a bare consumer.
func BenchmarkRecordSearch(b *testing.B) {
	const count, partitions = 200_000, 6
	f := startFixture(b, brokertest.Override("gregor.console.search.bytes.per.second=0"))
	f.broker.Topic("orders", partitions)
	producer := f.newClient(kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(64<<10))
	size := 0
	lines := strings.Repeat(`{"sku":"LAMP-02","title":"Desk lamp with a green shade","count":1,"price":89.90},`, 5)
	for i := range count {
		r := &kgo.Record{Topic: "orders", Partition: int32(i % partitions), Key: fmt.Append(nil, "c-", i)}
		r.Value = fmt.Appendf(nil, `{"id":%d,"lines":[%s{}],"total":%d.90}`, i, lines, i%500)
		size += len(r.Key) + len(r.Value)
		producer.Produce(b.Context(), r, nil)
	}
	f.check(producer.Flush(b.Context()))
	measure := func(name string, readAll func()) {
		b.Run(name, func(b *testing.B) {
			b.SetBytes(int64(size))
			b.ReportAllocs()
			for b.Loop() {
				readAll()
			}
		})
	}
	measure("consumer", func() {
		consumer := f.newClient(kgo.ConsumeTopics("orders"))
		defer consumer.Close()
		for read := 0; read < count; {
			read += consumer.PollFetches(b.Context()).NumRecords()
		}
	})
	v := f.visit()
	for _, c := range [][2]string{{"key", `"key":"absent"`}, {"words", `"filter":"absent"`}, {"field", `"filter":"value.total > 1000"`}} {
		measure(c[0], func() { v.call("records/search", `{"topic":"orders",`+c[1]+`}`, `"ended":true`) })
	}
}
