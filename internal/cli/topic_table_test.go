// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
)

func TestTopicTable(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("shop.orders", 1, "cleanup.policy=compact")
	b.Topic("empty", 1)
	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr())))
	defer cl.Close()
	assert.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.orders", Key: []byte("k"), Value: []byte(`{"n":1}`)}).FirstErr())
	changes := make(chan string, 1)
	worker := startFakeWorker(t, changes)

	for _, c := range []struct{ args, output, request string }{
		{"shop.orders s3://lake", "default.shop_orders of the catalog " + worker + "/iceberg gets a row for each key",
			`{"name":"shop.orders-table","config":{"connector.class":"iceberg-sink","key.converter":"StringConverter","mode":"upsert",` +
				`"name":"shop.orders-table","topics":"shop.orders","value.converter":"JsonConverter","value.converter.schemas.enable":"false",` +
				`"warehouse":"s3://lake"}}`},
		{"shop.orders s3://lake --upsert=false --partition-by day --set key.converter=Own", "a row for each record",
			`"key.converter":"Own","mode":"append","name":"shop.orders-table","partition.by":"day"`},
		{"empty s3://lake --name n", "the worker's converters apply", `"iceberg-sink","mode":"append","name":"n"`},
		{"absent s3://lake", `there is no topic "absent"`, ""},
		{"empty s3://lake --set topics=other", "--set cannot change topics", ""},
	} {
		var out strings.Builder
		args := strings.Fields("gregor topic table --brokers " + b.Addr() + " --url " + worker + " " + c.args)
		status := Main(t.Context(), args, &Env{Out: &out, Err: &out})
		request := ""
		if len(changes) > 0 {
			request = <-changes
		}
		if (status == 0) != (c.request != "") || !strings.Contains(out.String(), c.output) || !strings.Contains(request, c.request) {
			t.Errorf("%s: status %d, output %q, request %s; want %q and %s", c.args, status, out.String(), request, c.output, c.request)
		}
	}
}
