//go:build !oldest

// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/IBM/sarama"

	. "gregor/interop/goclients/verbs"
)

// faults does the jobs that clients/injected_faults_test.go describes.
func faults(Args) {
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		job, bootstrap, _ := strings.Cut(lines.Text(), " ")
		name := ""
		if err := doJob(job, bootstrap); err != nil {
			name = err.Error()
			if code, ok := errors.AsType[sarama.KError](err); ok {
				name = code.Error()
			}
		}
		Out(map[string]any{"error": name})
	}
}

func doJob(job, bootstrap string) error {
	c := config(Args{})
	c.ClientID = "shop"
	c.Producer.RequiredAcks = sarama.WaitForAll
	c.Metadata.Retry.Backoff, c.Consumer.Retry.Backoff = 10*time.Millisecond, 10*time.Millisecond
	c.Consumer.Group.Rebalance.Retry.Backoff, c.Consumer.MaxWaitTime = 10*time.Millisecond, 50*time.Millisecond
	c.Consumer.Group.Session.Timeout, c.Consumer.Group.Rebalance.Timeout = 10*time.Minute, 10*time.Minute
	c.Consumer.Group.Heartbeat.Interval = 100 * time.Millisecond
	c.Consumer.Return.Errors = true
	c.Consumer.Offsets.AutoCommit.Enable = false
	c.Consumer.Group.ResetInvalidOffsets = false
	if job == "transact" {
		c.Producer.Idempotent, c.Net.MaxOpenRequests = true, 1
		c.Producer.Transaction.ID, c.Producer.Transaction.Timeout = "billing", 10*time.Minute
	}
	cl, err := sarama.NewClient([]string{bootstrap}, c)
	if err != nil {
		return err
	}
	defer cl.Close()

	switch job {
	case "produce", "transact":
		return sendInvoice(cl)
	case "consume":
		return consumeOrder(cl, 1)
	case "rejoin":
		return consumeOrder(cl, 2)
	case "offsets":
		_, err = cl.GetOffset("orders", 0, sarama.OffsetNewest)
		return err
	}

	admin, err := sarama.NewClusterAdminFromClient(cl)
	if err != nil {
		return err
	}
	if job == "create" {
		return admin.CreateTopic("refunds", &sarama.TopicDetail{NumPartitions: 1, ReplicationFactor: 1}, false)
	}
	topics, err := admin.DescribeTopics([]string{"orders"})
	if err == nil && topics[0].Err != sarama.ErrNoError {
		return topics[0].Err
	}
	return err
}

func sendInvoice(cl sarama.Client) error {
	p, err := sarama.NewSyncProducerFromClient(cl)
	if err != nil {
		return err
	}
	defer p.Close()
	if p.IsTransactional() {
		if err := p.BeginTxn(); err != nil {
			return err
		}
	}

	_, _, err = p.SendMessage(&sarama.ProducerMessage{Topic: "invoices", Value: sarama.StringEncoder("invoice")})
	if err != nil || !p.IsTransactional() {
		return err
	}
	if err := p.AddOffsetsToTxn(map[string][]*sarama.PartitionOffsetMetadata{"orders": {{Offset: 1}}}, "billing"); err != nil {
		return err
	}
	return p.CommitTxn()
}

// orderHandler commits the record, and calls done once it has also seen its number of sessions.
type orderHandler struct {
	sessionsLeft int
	hasCommitted bool
	done         context.CancelFunc
}

func (h *orderHandler) Setup(sarama.ConsumerGroupSession) error {
	h.sessionsLeft--
	h.endIfDone()
	return nil
}

func (*orderHandler) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (h *orderHandler) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for m := range claim.Messages() {
		session.MarkMessage(m, "")
		session.Commit()
		h.hasCommitted = true
		h.endIfDone()
	}
	return nil
}

func (h *orderHandler) endIfDone() {
	if h.hasCommitted && h.sessionsLeft <= 0 {
		h.done()
	}
}

func consumeOrder(cl sarama.Client, sessions int) error {
	g, err := sarama.NewConsumerGroupFromClient("billing", cl)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()

	var reported error
	drained := make(chan struct{})
	go func() {
		defer close(drained)
		for err := range g.Errors() {
			if reported == nil {
				reported = err
			}
			cancel()
		}
	}()
	for h := (&orderHandler{sessionsLeft: sessions, done: cancel}); err == nil && ctx.Err() == nil; {
		err = g.Consume(ctx, []string{"orders"}, h)
	}

	closeErr := g.Close()
	<-drained
	return errors.Join(reported, err, closeErr)
}
