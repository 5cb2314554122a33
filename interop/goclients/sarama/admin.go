//go:build !oldest

// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"

	"github.com/IBM/sarama"

	. "gregor/interop/goclients/verbs"
)

func admin(a Args) {
	topic, grp := a["topic"], a["group"]
	cl, err := sarama.NewClient(a.Seeds(), config(a))
	Must(err)
	ad, err := sarama.NewClusterAdminFromClient(cl)
	Must(err)
	hour := "3600000"
	Must(ad.CreateTopic(topic, &sarama.TopicDetail{
		NumPartitions: 3, ReplicationFactor: -1, ConfigEntries: map[string]*string{"retention.ms": &hour},
	}, false))
	count := func() int {
		ts, err := ad.DescribeTopics([]string{topic})
		Must(err)
		return len(ts[0].Partitions)
	}
	Eventually("create", func() bool { return count() == 3 })
	value := func() string {
		resource := sarama.ConfigResource{Type: sarama.TopicResource, Name: topic, ConfigNames: []string{"retention.ms"}}
		es, err := ad.DescribeConfig(resource) //nolint:staticcheck // deprecated, but existing applications call it
		Must(err)
		return es[0].Value
	}
	Eventually("config", func() bool { return value() == hour })
	two := "7200000"
	Must(ad.IncrementalAlterConfig(sarama.TopicResource, topic, map[string]sarama.IncrementalAlterConfigsEntry{
		"retention.ms": {Operation: sarama.IncrementalAlterConfigsOperationSet, Value: &two}}, false))
	Eventually("alter", func() bool { return value() == two })
	Must(ad.CreatePartitions(topic, 5, nil, false))
	Eventually("partitions", func() bool { return count() == 5 })
	err = ad.CreateTopic(topic, &sarama.TopicDetail{NumPartitions: 3, ReplicationFactor: -1}, false)
	Step("exists", errors.Is(err, sarama.ErrTopicAlreadyExists))
	c := config(a)
	c.Producer.Partitioner = sarama.NewManualPartitioner
	c.Producer.RequiredAcks = sarama.WaitForAll // so that the end below counts every record
	p, err := sarama.NewSyncProducer(a.Seeds(), c)
	Must(err)
	for i := range 10 {
		_, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: topic, Value: sarama.ByteEncoder(Payload(i, 50))})
		Must(err)
	}
	Must(p.Close())
	Must(ad.DeleteRecords(topic, map[int32]int64{0: 4}))
	Must(cl.RefreshMetadata(topic))
	first, err := cl.GetOffset(topic, 0, sarama.OffsetOldest)
	Must(err)
	end, err := cl.GetOffset(topic, 0, sarama.OffsetNewest)
	Must(err)
	Step("offsets", first == 4 && end == 10)
	om, err := sarama.NewOffsetManagerFromClient(grp, cl)
	Must(err)
	pom, err := om.ManagePartition(topic, 0)
	Must(err)
	pom.MarkOffset(7, "note")
	om.Commit()
	Must(pom.Close())
	Must(om.Close())
	got, err := ad.ListConsumerGroupOffsets(grp, map[string][]int32{topic: {0}})
	Must(err)
	Step("commit", got.GetBlock(topic, 0).Offset == 7 && got.GetBlock(topic, 0).Metadata == "note")
	gs, err := ad.ListConsumerGroups()
	Must(err)
	_, there := gs[grp]
	Step("groups", there)
	Must(ad.DeleteConsumerGroupOffset(grp, topic, 0))
	bs, _, err := ad.DescribeCluster()
	Must(err)
	Step("cluster", len(bs) >= 1)
	Must(ad.DeleteTopic(topic))
	Eventually("delete", func() bool {
		ts, err := ad.ListTopics()
		Must(err)
		_, there := ts[topic]
		return !there
	})
}
