// SPDX-License-Identifier: Apache-2.0

package task

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/internal/client"
	"gregor/internal/client/produce"
	"gregor/internal/service/connect/offsets"
)

// The values of transaction.boundary (KIP-618).
const (
	boundaryPoll      = "poll"
	boundaryInterval  = "interval"
	boundaryConnector = "connector"
)

// ExactlyOnce reports whether a connector's tasks write in transactions.
//
// Differs from Kafka: exactly.once.support=required is enough, without a setting of the worker.
func (rt *Runtime) ExactlyOnce(properties map[string]string) bool {
	p, _, _ := rt.plugin(properties["connector.class"])
	return p.Source != nil && (rt.worker.String("exactly.once.source.support") == "enabled" ||
		strings.EqualFold(connect.Config(properties).String("exactly.once.support"), "required"))
}

// The herder decides on fencing by the unresolved configuration, so the task must go by that too.
func (c *configured) exactlyOnce() bool { return c.rt.ExactlyOnce(c.raw) }

func (c *configured) checkExactlyOnce() error {
	if c.config.String("exactly.once.support") == "required" {
		if s, ok := c.plugin.Source().(connect.ExactlyOnceSource); !ok || !s.ExactlyOnce(c.config) {
			return connect.InvalidSetting("exactly.once.support", "the connector cannot deliver exactly once with this configuration")
		}
		if !c.exactlyOnce() {
			return connect.InvalidSetting("exactly.once.support", "it cannot come from a config provider")
		}
	}
	if c.config.String("transaction.boundary") == boundaryConnector {
		if s, ok := c.plugin.Source().(connect.TransactionSource); !ok || !s.DefinesTransactions(c.config) {
			return connect.InvalidSetting("transaction.boundary", "the connector does not define transactions; use poll or interval")
		}
	}
	return nil
}

func (c *configured) transactionalID(index int) string {
	return fmt.Sprintf("%s-%s-%d", c.rt.worker.String("group.id"), c.name(), index)
}

// Fence ends the transactions and producers of a connector's first count tasks.
func (rt *Runtime) Fence(ctx context.Context, connector string, properties map[string]string, count int) error {
	return rt.withConnector(ctx, connector, properties, func(ctx context.Context, c *configured) error {
		id := "connector-worker-adminclient-" + connector
		cl, err := c.clientLike(roleAdmin, c.clientConfig(roleProducer, id), id).open(ctx)
		for i := 0; i < count && err == nil; i++ {
			err = client.FenceProducer(ctx, cl, c.transactionalID(i))
		}
		return err
	})
}

func (c *configured) commitInterval() time.Duration {
	const name = "transaction.boundary.interval.ms"
	if c.exactlyOnce() && c.config.String("transaction.boundary") == boundaryInterval && c.config.Has(name) {
		return max(c.config.Millis(name), time.Millisecond)
	}
	return max(c.rt.worker.Millis("offset.flush.interval.ms"), 10*time.Millisecond)
}

func (a *attempt) sourceProducerConfig() clientConfig {
	cc := a.clientConfig(roleProducer, "connector-producer-"+a.ID())
	if a.exactlyOnce() {
		p := cc.properties
		p["transactional.id"], p["acks"] = a.transactionalID(a.handle.spec.Index), "all"
		if a.config.String("transaction.boundary") == boundaryInterval && p["transaction.timeout.ms"] == "" {
			p["transaction.timeout.ms"] = strconv.FormatInt(a.commitInterval().Milliseconds()+60_000, 10)
		}
	}
	return cc
}

// probeTransactions reports whether the cluster has the transactions of KIP-890.
func (s *sender) probeTransactions(cc clientConfig) (v2 bool, _ error) {
	cl, err := cc.withoutRole().newClient()
	if err != nil {
		return false, err
	}
	defer cl.Close()
	err = s.request(s.stopping, "list its features", func(ctx context.Context) error {
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor", client.KafkaVersion
		resp, err := req.RequestWith(ctx, cl)
		if err != nil {
			return err
		}
		v2 = produce.SupportsTransactionsV2(resp)
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	return v2, err
}

// initTransactions fences the task's predecessor. Only then are the stored positions final.
func (s *sender) initTransactions() error {
	defer s.waits.begin(waitKafka, "the fencing of earlier tasks")()
	if err := callHook(s.stopping, s.handle.spec.BeforeProducer); err != nil {
		return err
	}
	action := "initialise transactions with the id " + s.transactionalID(s.handle.spec.Index)
	if err := s.request(s.stopping, action, s.writer.Initialize); err != nil {
		return err
	}
	return callHook(s.stopping, s.handle.spec.AfterProducer)
}

func callHook(ctx context.Context, hook func(context.Context) error) error {
	if hook == nil {
		return nil
	}
	return hook(ctx)
}

func (s *sender) endTransaction(ctx context.Context, commit bool) error {
	if !s.inTransaction {
		return nil
	}
	err := s.request(ctx, "end the transaction", func(ctx context.Context) error { return s.writer.EndTransaction(ctx, commit) })
	s.inTransaction = err != nil
	return err
}

// abortTransaction discards the open transaction, with its positions, at the connector's request.
func (s *sender) abortTransaction() error {
	s.forgetAcknowledged()
	return s.endTransaction(s.ctx, false)
}

// abandonTransaction spares consumers the wait for a timeout. If it fails, the next attempt aborts.
func (s *sender) abandonTransaction() {
	ctx, cancel := context.WithTimeout(s.ctx, 2*time.Second)
	defer cancel()
	if ctx.Err() == nil {
		_ = s.endTransaction(ctx, false)
	}
}

// transactional makes writes to the connector's offsets topic part of the open transaction, and its end.
func (s *sender) transactional(store offsets.Store) offsets.Store {
	if layered, ok := store.(offsets.Layered); ok {
		layered.Own = transactionStore{layered.Own, s}
		return layered
	}
	return transactionStore{store, s}
}

type transactionStore struct {
	offsets.Store
	sender *sender
}

func (t transactionStore) Write(ctx context.Context, entries []offsets.Entry) error {
	topic := t.sender.offsetsTopic()
	if err := t.produce(ctx, topic, entries); err != nil {
		return fmt.Errorf("write offsets topic %s: %w", topic, err)
	}
	return t.sender.endTransaction(ctx, true)
}

func (t transactionStore) produce(ctx context.Context, topic string, entries []offsets.Entry) error {
	if _, err := t.sender.producer.target(ctx, &kgo.Record{Topic: topic}); err != nil {
		return err
	}
	e := newEncoder(newBatch(), newPartitioner(t.sender.producer))
	for _, r := range offsets.Records(topic, entries) {
		e.add(r)
	}
	_, err := t.sender.deliver(e.batch)
	return err
}
