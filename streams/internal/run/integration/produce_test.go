// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/testing/await"
	"gregor/streams"
)

func TestRepeatedBatchesArriveOnceAndInOrder(t *testing.T) {
	f := newFixture(t)
	var want []string
	for i := range 200 {
		want = append(want, fmt.Sprintf("%0100d", i))
	}
	f.send("in", "k="+strings.Join(want, " "))
	f.broker.Drop(kmsg.Produce, 4)
	f.broker.Aim(brokertest.Target{Topic: "out"}).Fail(kmsg.Produce, kerr.NotLeaderForPartition, 2)
	topology := streams.New("app")
	streams.FlatMapValues(streams.From[string, string](topology, "in"), strings.Fields).To("out")
	f.start(topology, streams.Config{
		Kafka: []kgo.Opt{kgo.ProducerBatchMaxBytes(1024), kgo.ProducerBatchCompression(kgo.GzipCompression())},
	})
	f.expectValues("out", want...)
	f.read("out", func(r *kgo.Record) bool {
		if codec := r.Attrs.CompressionType(); codec != uint8(kgo.CodecGzip) {
			t.Errorf("the output has codec %d", codec)
		}
		return false
	})
}

func TestTransactionsOfKafka3(t *testing.T) {
	f := newFixture(t)
	downgrade := kmsg.NewPtrUpdateFeaturesRequest()
	downgrade.FeatureUpdates = []kmsg.UpdateFeaturesRequestFeatureUpdate{
		{Feature: "transaction.version", MaxVersionLevel: 1, UpgradeType: 2},
	}
	_, err := downgrade.RequestWith(f.Context(), f.client)
	f.check(err)
	await.True(f, "the downgrade", func() bool {
		req := kmsg.ApiVersionsRequest{ClientSoftwareName: "test", ClientSoftwareVersion: "1"}
		resp, err := req.RequestWith(f.Context(), f.client)
		f.check(err)
		return strings.Contains(fmt.Sprint(resp.FinalizedFeatures), "transaction.version 1")
	})
	in := f.countWords(streams.Config{ExactlyOnce: true, Classic: true})
	f.broker.Drop(kmsg.EndTxn, 1)
	for range 3 {
		f.sendWords()
		f.expectCounts(true)
	}
	f.awaitView(in.counts)
}
