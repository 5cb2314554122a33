// SPDX-License-Identifier: Apache-2.0

// Package topics creates topics on first use, and converts the settings of topics for their replicas.
package topics

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/broker/api"
	"gregor/internal/broker/api/groups"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/protocol/internaltopic"
)

// MinISR is the name of the setting for the least number of in-sync replicas.
const MinISR = "min.insync.replicas"

// Creator creates topics automatically when clients use them: internal topics with their own
// settings, others with the broker's defaults, or the controller's if the broker has none.
// Source: DefaultAutoTopicCreationManager.
type Creator struct {
	live       *config.Live
	controller api.Controller
	image      *atomic.Pointer[meta.Image]
	log        *slog.Logger

	mu      sync.Mutex        // a leaf: guards what follows
	pending map[string]bool   // topics that are being created
	logged  map[string]string // the last error logged, by topic
	closed  bool
	wg      sync.WaitGroup
	ctx     context.Context
	cancel  context.CancelFunc
}

var (
	_ api.Creator         = (*Creator)(nil)
	_ groups.GroupCluster = (*Creator)(nil)
	_ groups.GroupTopics  = (*Creator)(nil)
)

// NewCreator returns a Creator, which must be closed.
func NewCreator(live *config.Live, c api.Controller, image *atomic.Pointer[meta.Image], log *slog.Logger) *Creator {
	ctx, cancel := context.WithCancel(context.Background())
	return &Creator{live: live, controller: c, image: image, log: log, pending: map[string]bool{}, logged: map[string]string{},
		ctx: ctx, cancel: cancel}
}

// Allowed implements api.Creator.
func (c *Creator) Allowed() bool { return c.live.Broker().Creation.Auto }

// HasFailed tells whether the last attempt to create an internal topic for a client has failed.
func (c *Creator) HasFailed(topic string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.logged[topic] != ""
}

// Spec is the request to create a topic.
func Spec(b *config.Broker, name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, b.Creation.AutoPartitions, b.Creation.AutoReplication
	if name == config.OffsetsTopic {
		// Source: GroupCoordinatorService.groupMetadataTopicConfigs.
		t.NumPartitions, t.ReplicationFactor = b.Offsets.TopicPartitions, b.Offsets.TopicReplication
		t.Configs = Configs([][2]string{
			{"cleanup.policy", "compact"}, {"compression.type", "producer"},
			{"segment.bytes", strconv.Itoa(int(b.Offsets.TopicSegmentBytes))},
		})
	}
	if name == config.TxnTopic {
		// Source: TransactionStateManager.transactionTopicConfigs.
		t.NumPartitions, t.ReplicationFactor = b.Txn.TopicPartitions, b.Txn.TopicReplication
		t.Configs = Configs([][2]string{
			{"unclean.leader.election.enable", "false"}, {"compression.type", "uncompressed"}, {"cleanup.policy", "compact"},
			{MinISR, strconv.Itoa(b.Txn.TopicMinISR)},
			{"segment.bytes", strconv.Itoa(int(b.Txn.TopicSegmentBytes))},
		})
	}
	if name == internaltopic.ShareState {
		// Source: ShareCoordinatorService.shareGroupStateTopicConfigs. The coordinators prune it.
		t.NumPartitions, t.ReplicationFactor = b.ShareState.TopicPartitions, b.ShareState.TopicReplication
		t.Configs = Configs([][2]string{
			{"cleanup.policy", "delete"}, {"compression.type", "producer"}, {"retention.ms", "-1"},
			{"retention.bytes", "-1"}, // Differs from Kafka, where log.retention.bytes can delete state.
			{MinISR, strconv.Itoa(b.ShareState.TopicMinISR)}, {"segment.bytes", strconv.Itoa(b.ShareState.TopicSegmentBytes)},
		})
	}
	return t
}

// Configs converts pairs of name and value to the settings of a new topic.
func Configs(pairs [][2]string) []kmsg.CreateTopicsRequestTopicConfig {
	var out []kmsg.CreateTopicsRequestTopicConfig
	for i := range pairs {
		s := kmsg.NewCreateTopicsRequestTopicConfig()
		s.Name, s.Value = pairs[i][0], &pairs[i][1]
		out = append(out, s)
	}
	return out
}

// Create implements api.Creator.
func (c *Creator) Create(ctx context.Context, names []string) map[string]error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version, req.TimeoutMillis = 7, int32(c.live.Broker().RequestTimeout/time.Millisecond)
	for _, name := range names {
		req.Topics = append(req.Topics, Spec(c.live.Broker(), name))
	}
	failed := map[string]error{}
	resp, err := c.controller.Do(ctx, req)
	created, ok := resp.(*kmsg.CreateTopicsResponse)
	if err == nil && !ok {
		err = fmt.Errorf("create topics: answer %T", resp)
	}
	if err != nil {
		for _, name := range names {
			failed[name] = err
		}
		return failed
	}
	for _, t := range created.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			if t.ErrorMessage != nil {
				err = fmt.Errorf("%w (%s)", err, *t.ErrorMessage)
			}
			failed[t.Topic] = err
		}
	}
	return failed
}

// InternalPartitions and the methods below implement groups.GroupCluster.
func (c *Creator) InternalPartitions(topic string) int32 {
	if t := c.image.Load().Topic(topic); t != nil {
		return int32(t.Len())
	}
	return 0
}

// CreateInternal creates an internal topic in the background, unless that is in progress.
func (c *Creator) CreateInternal(topic string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.pending[topic] {
		return
	}
	c.pending[topic] = true
	c.wg.Go(func() {
		defer func() {
			c.mu.Lock()
			delete(c.pending, topic)
			c.mu.Unlock()
		}()
		c.awaitStartingBrokers()

		ctx, cancel := context.WithTimeout(c.ctx, c.live.Broker().RequestTimeout)
		defer cancel()
		// Until the topic exists clients get COORDINATOR_NOT_AVAILABLE and retry. This
		// response has no message, so the reason is logged.
		c.logFailure(topic, c.Create(ctx, []string{topic})[topic])
	})
}

// awaitStartingBrokers gives fenced brokers a moment, so that those of a new cluster get their share of the coordinators at once.
func (c *Creator) awaitStartingBrokers() {
	const patience, interval = 2 * time.Second, 20 * time.Millisecond
	ctx, cancel := context.WithTimeout(c.ctx, patience)
	defer cancel()

	for ctx.Err() == nil && hasFencedBroker(c.image.Load()) {
		_ = wait.Sleep(ctx, interval) // The loop ends with ctx.
	}
}

func hasFencedBroker(img *meta.Image) bool {
	for b := range img.Brokers() {
		if b.Fenced {
			return true
		}
	}
	return false
}

// Background runs f until it returns; Close ends f's ctx and waits for it.
func (c *Creator) Background(f func(ctx context.Context)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		c.wg.Go(func() { f(c.ctx) })
	}
}

// logFailure logs why an internal topic could not be created, unless it is the same error again.
func (c *Creator) logFailure(topic string, err error) {
	if errors.Is(err, kerr.TopicAlreadyExists) || c.ctx.Err() != nil {
		err = nil
	}
	why := ""
	if err != nil {
		why = err.Error()
	}
	c.mu.Lock()
	before := c.logged[topic]
	c.logged[topic] = why
	c.mu.Unlock()
	if why != "" && why != before {
		c.log.Warn("an internal topic cannot be created: clients that need it wait", "topic", topic,
			"replicas", Spec(c.live.Broker(), topic).ReplicationFactor, "error", why)
	}
}

// Close cancels the work in the background and waits for it.
func (c *Creator) Close() {
	c.mu.Lock()
	c.closed = true
	c.mu.Unlock()
	c.cancel()
	c.wg.Wait()
}

// Coordinator implements groups.GroupCluster.
func (c *Creator) Coordinator(topic string, index int32, listener string) (node int32, host string, port int32, ok bool) {
	img := c.image.Load()
	p := img.Partition(topic, index)
	if p == nil {
		return 0, "", 0, false
	}
	b := img.Broker(p.Leader)
	if b == nil || !b.Active() {
		return 0, "", 0, false
	}
	e, ok := b.Endpoint(listener)
	return b.ID, e.Host, int32(e.Port), ok
}

// Leads implements groups.GroupCluster.
func (c *Creator) Leads(topic string, index int32) (int32, bool) {
	p := c.image.Load().Partition(topic, index)
	if p == nil || p.Leader < 0 {
		return 0, false
	}
	return p.Leader, true
}

// HasPartition and the methods below implement groups.GroupTopics.
func (c *Creator) HasPartition(topic string, index int32) bool {
	return c.image.Load().Partition(topic, index) != nil
}

// NameOf implements groups.GroupTopics.
func (c *Creator) NameOf(id [16]byte) string {
	if t := c.image.Load().TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}

// IDOf implements groups.GroupTopics.
func (c *Creator) IDOf(topic string) [16]byte {
	if t := c.image.Load().Topic(topic); t != nil {
		return t.ID
	}
	return [16]byte{}
}
