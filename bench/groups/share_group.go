// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// shareGroup is a topic of one partition, and a share group of the same name.
type shareGroup struct {
	addr, name string
	producer   *kgo.Client
}

func openShareGroup(addr, name string) queue {
	ctx := context.Background()
	cl := must(kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(name), kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(256<<10)))
	must(kadm.NewClient(cl).CreateTopic(ctx, 1, 1, nil, name))
	configureGroup(cl, name, "share.auto.offset.reset", "earliest")
	return shareGroup{addr, name, cl}
}

func configureGroup(cl *kgo.Client, name, setting, value string) {
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: setting, Value: &value}}}}
	check(kerr.ErrorForCode(must(alter.RequestWith(context.Background(), cl)).Resources[0].ErrorCode))
}

func (g shareGroup) send(message []byte) {
	g.producer.Produce(context.Background(), kgo.SliceRecord(message), func(_ *kgo.Record, err error) { check(err) })
}

func (g shareGroup) consume(acknowledged func([]byte)) {
	cl := must(kgo.NewClient(kgo.SeedBrokers(g.addr), kgo.ConsumeTopics(g.name), kgo.ShareGroup(g.name), kgo.ShareMaxRecords(prefetch),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) { check(results.Error()) })))
	for {
		fetches := cl.PollFetches(context.Background())
		check(fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) {
			r.Ack(kgo.AckAccept)
			acknowledged(r.Value)
		})
	}
}
