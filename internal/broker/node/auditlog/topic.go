// SPDX-License-Identifier: Apache-2.0

package auditlog

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/broker/node/hosted"
	"gregor/internal/broker/node/topics"
	"gregor/internal/broker/replica"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/wire/peer"
)

const (
	auditRetention = 90 * 24 * time.Hour // of a topic that is created here
	auditTimeout   = 10 * time.Second    // of one write
	auditPartition = 0
)

// auditTopic writes audit records to the first partition of a topic, with acks=all.
type auditTopic struct {
	cfg   Config
	peers *peer.Pool
	name  string
}

// write implements audit.Writer. It retries while the partition gets a leader, which is no failure.
func (t auditTopic) write(ctx context.Context, records [][]byte) error {
	ctx, cancel := context.WithTimeout(ctx, auditTimeout)
	defer cancel()
	for {
		err := t.attempt(ctx, records)
		if !kerr.IsRetriable(err) {
			return err
		}
		if wait.Sleep(ctx, 200*time.Millisecond) != nil {
			return err
		}
	}
}

func (t auditTopic) attempt(ctx context.Context, records [][]byte) error {
	select {
	case <-t.cfg.Started:
	case <-ctx.Done():
		return errors.New("the node has not started yet")
	}
	if t.cfg.Image().Topic(t.name) == nil {
		if err := t.create(ctx); err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
			return fmt.Errorf("create topic %s: %w", t.name, err)
		}
	}
	b, now := batch.NewBuilder(batch.None), t.cfg.Clock.Stamp(t.cfg.Now()).UnixMilli()
	for _, r := range records {
		b.Append(now, nil, r)
	}
	encoded, err := b.Bytes()
	if err != nil {
		return err
	}
	switch p := t.cfg.Image().Partition(t.name, auditPartition); {
	case p == nil || p.Leader < 0:
		return kerr.LeaderNotAvailable
	case p.Leader == t.cfg.Live.Broker().NodeID:
		return t.appendHere(ctx, encoded)
	default:
		return t.produce(ctx, p.Leader, encoded)
	}
}

func (t auditTopic) create(ctx context.Context) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, int32(auditTimeout.Milliseconds())
	req.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic: t.name, NumPartitions: 1, ReplicationFactor: t.cfg.Live.Broker().Offsets.TopicReplication,
		Configs: topics.Configs([][2]string{
			{"cleanup.policy", "delete"}, {"retention.ms", strconv.FormatInt(auditRetention.Milliseconds(), 10)},
			{"max.message.bytes", "1048588"}, // Kafka's default; the brokers' may be below a batch of audit records
		}),
	}}
	resp, err := t.cfg.Controller(ctx, req)
	if err != nil {
		return err
	}
	created, ok := resp.(*kmsg.CreateTopicsResponse)
	if !ok || len(created.Topics) != 1 {
		return errors.New("the controller's response lacks the topic")
	}
	return apierror.FromAnswer(created.Topics[0].ErrorCode, created.Topics[0].ErrorMessage)
}

// appendHere needs no connection: in a container, a broker may not reach the address that it advertises.
func (t auditTopic) appendHere(ctx context.Context, encoded []byte) error {
	p := t.cfg.Replica(t.name, auditPartition)
	if p == nil {
		return kerr.NotLeaderForPartition
	}
	r, err := p.Append(encoded, -1, replica.AppendOptions{Origin: replica.FromClient, ExpectedEpoch: replica.NoEpoch})
	if err != nil {
		return err
	}
	decided, forget := hosted.CoordinatorLog{Partition: p, Epoch: r.LeaderEpoch}.Await(r.LastOffset + 1)
	defer forget()
	select {
	case <-decided:
	case <-ctx.Done():
	}
	return p.Committed(r.LastOffset+1, r.LeaderEpoch)
}

// produce has a connection of its own, because its wait for replicas would delay transaction markers.
func (t auditTopic) produce(ctx context.Context, leader int32, encoded []byte) error {
	req := kmsg.NewPtrProduceRequest()
	req.Version = 9
	req.Acks = -1
	req.TimeoutMillis = int32(auditTimeout.Milliseconds())
	req.Topics = []kmsg.ProduceRequestTopic{
		{Topic: t.name, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: auditPartition, Records: encoded}}},
	}
	resp, err := peer.Ask[*kmsg.ProduceResponse](ctx, t.peers.To(leader), req)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return fmt.Errorf("the response of broker %d lacks the partition", leader)
	}
	p := resp.Topics[0].Partitions[0]
	return apierror.FromAnswer(p.ErrorCode, p.ErrorMessage)
}
