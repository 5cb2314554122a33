// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"errors"
	"io"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func newProducer(t *testing.T, b *brokertest.Broker, p client.Properties) *client.Producer {
	p["bootstrap.servers"] = b.Addr()
	return client.NewProducer(connect(t, b, assert.Must(p.ProducerOptions(io.Discard, 0))...))
}

func produceOne(t *testing.T, p *client.Producer, topic string) error {
	result := make(chan error, 1)
	p.Produce(t.Context(), &kgo.Record{Topic: topic}, func(_ *kgo.Record, err error) { result <- err })
	return <-result
}

func TestProducerCreatesATopicOnlyForARecord(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	p, admin := newProducer(t, b, client.Properties{"metadata.max.age.ms": "10"}), kadm.NewClient(connect(t, b))
	assert.NoError(t, produceOne(t, p, "retired"))
	assert.NoError(t, produceOne(t, p, "quiet"))
	assert.Must(admin.DeleteTopic(t.Context(), "retired"))

	isForgotten := func(topic string) bool {
		leader, _, err := p.PartitionLeader(topic, 0)
		return leader < 0 && err == nil
	}
	await.True(t, "the client forgets the deleted topic", func() bool { return isForgotten("retired") })
	assert.Equal(t, "topics", assert.Must(admin.ListTopics(t.Context())).Names(), []string{"quiet"})
	assert.Equal(t, "the quiet topic is forgotten", isForgotten("quiet"), false)
	assert.NoError(t, produceOne(t, p, "retired"))
}

func TestProducerCreatesATopicWithoutRetries(t *testing.T) {
	t.Parallel()
	p := newProducer(t, brokertest.Start(t), client.Properties{"retries": "0"})
	var writers sync.WaitGroup
	for range 8 {
		writers.Go(func() { assert.Equal(t, "the error of a first record", produceOne(t, p, "t"), nil) })
	}
	writers.Wait()
}

func TestProducerReportsWhyATopicIsMissing(t *testing.T) {
	t.Parallel()
	for setting, want := range map[string]error{
		"auto.create.topics.enable=false": kerr.UnknownTopicOrPartition,
		"default.replication.factor=3":    kerr.InvalidReplicationFactor,
	} {
		b := brokertest.Start(t, brokertest.Override(setting))
		p := newProducer(t, b, client.Properties{})
		if err := produceOne(t, p, "t"); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", setting, err, want)
		}

		assert.Must(kadm.NewClient(p.Client).CreateTopic(t.Context(), 1, 1, nil, "t"))
		await.True(t, "a record is written once the topic exists", func() bool { return produceOne(t, p, "t") == nil })
	}
}
