// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
)

// Matches wait for their turn while further fetches reuse the memory that they came in.
func TestSearchAcrossFetchesAndCodecs(t *testing.T) {
	t.Parallel()
	f := startFixture(t, brokertest.Override("gregor.console.search.bytes.per.second=0"))
	f.broker.Topic("t", 2)
	var want []string
	for c, codec := range []kgo.CompressionCodec{
		kgo.NoCompression(), kgo.NoCompression(), kgo.NoCompression(), kgo.NoCompression(),
		kgo.GzipCompression(), kgo.SnappyCompression(), kgo.Lz4Compression(), kgo.ZstdCompression(),
	} {
		var records []*kgo.Record
		for i := range 300 {
			key := fmt.Sprintf("key-%d-%03d", c, i)
			value := fmt.Appendf(nil, `{"of":"the-%s","n":%d%2000s}`, key, i%20, "")
			records = append(records, &kgo.Record{Topic: "t", Key: []byte(key), Value: value})
			if i%20 == 0 {
				want = append(want, `"`+key, "the-"+key)
			}
		}
		f.write(f.newClient(kgo.ProducerBatchCompression(codec), kgo.ProducerBatchMaxBytes(64<<10)), records...)
	}
	body := f.visit().call("records/search", `{"topic":"t","filter":"value.n == 0"}`, want...)
	if got := strings.Count(body, "key-"); got != len(want) {
		t.Errorf("the result names %d keys, want %d: %s", got, len(want), body)
	}
}
