// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

func transactionsArguments() *java.Arguments {
	a := java.NewArguments("kafka-transactions", "Shows the transactions of producers, finds those that hang, and ends them.")
	a.Toggle("--version", "-v").Help("Print the version of Kafka whose tool this is.")
	a.Store("--command-config").Help("File of client properties.")
	a.Store("--bootstrap-server").Required().Help("Brokers to ask: host:port with commas between.")
	l := a.Sub("list", "List transactional ids.")
	l.Store("--duration-filter").Integer().Help("Only transactions that have been running for longer than so many ms; all, when below 0.")
	l.Store("--transactional-id-pattern").Help("Only ids that match this regular expression.")
	a.Sub("describe", "Show the state of a transactional id.").Store("--transactional-id").Required().Help("The id.")
	p := a.Sub("describe-producers", "Show the producers of a partition.")
	p.Store("--broker-id").Integer().Bits(32).Help("The replica to ask; the leader when left out.")
	p.Store("--topic").Required().Help("The topic.")
	p.Store("--partition").Required().Integer().Bits(32).Help("The partition.")
	x := a.Sub("abort", "Abort a hanging transaction in one partition.")
	x.Store("--topic").Required().Help("The topic.")
	x.Store("--partition").Required().Integer().Bits(32).Help("The partition.")
	x.Store("--start-offset").Integer().Help("Where the transaction begins; enough for brokers since 3.0.")
	x.Store("--producer-id").Integer().Help("The producer's id, for older brokers.")
	x.Store("--producer-epoch").Integer().Bits(16).Help("The producer's epoch, for older brokers.")
	x.Store("--coordinator-epoch").Integer().Bits(32).Help("The coordinator's epoch, for older brokers.")
	h := a.Sub("find-hanging", "Find transactions that nobody will end.")
	h.Store("--broker-id").Integer().Bits(32).Help("Look at the partitions of this broker.")
	h.Store("--max-transaction-timeout").Integer().Default("15").Help("How long transactions may take, in minutes; 15 when left out.")
	h.Store("--topic").Help("Look at this topic only; needed with --partition.")
	h.Store("--partition").Integer().Bits(32).Help("Look at this partition only.")
	a.Sub("forceTerminateTransaction", "Abort the open transaction of a transactional id.").
		Store("--transactionalId").Required().Help("The id.")
	return a
}

func runTransactions(ctx context.Context, e *Env, args []string) error {
	if slices.Contains(args, "--version") || slices.Contains(args, "-v") {
		e.println(Version)
		return nil
	}
	ns, err := transactionsArguments().ParseHelpIsError(e.Out, args)
	if err != nil {
		return err
	}
	adm, cl, err := connect(e, ns.Get("command_config"), ns.Get("bootstrap_server"))
	if err != nil {
		return err
	}
	defer cl.Close()
	t := &transactions{env: e, ns: ns, adm: adm, cl: cl}
	switch ns.Get("command") {
	case "list":
		return t.list(ctx)
	case "describe":
		return t.describe(ctx)
	case "describe-producers":
		return t.describeProducers(ctx)
	case "abort":
		return t.abort(ctx)
	case "find-hanging":
		return t.findHanging(ctx)
	default:
		return t.terminate(ctx)
	}
}

type transactions struct {
	env *Env
	ns  *java.Namespace
	adm *kadm.Client
	cl  *kgo.Client
}

// failed ends the tool as Kafka's does.
func failed(what string, err error) error {
	text := java.ExceptionText(err)
	if i := strings.Index(text, ": "); i >= 0 {
		text = text[i+2:]
	}
	return java.Failf("%s: %s. Enable debug logging for additional detail.", what, text)
}

// table prints columns that are as wide as their widest cell.
func (t *transactions) table(rows [][]any) {
	widths := make([]int, len(rows[0]))
	for _, row := range rows {
		for i, cell := range row {
			widths[i] = max(widths[i], len([]rune(fmt.Sprint(cell))))
		}
	}
	for _, row := range rows {
		for i, cell := range row {
			t.env.printf("%-*v\t", widths[i], cell)
		}
		t.env.println("")
	}
}

func (t *transactions) list(ctx context.Context) error {
	req := kmsg.NewPtrListTransactionsRequest()
	if t.ns.Has("duration_filter") {
		req.DurationFilterMillis = t.ns.Int("duration_filter")
	}
	if t.ns.Has("transactional_id_pattern") {
		p := t.ns.Get("transactional_id_pattern")
		req.TransactionalIDPattern = &p
	}
	rows := [][]any{{"TransactionalId", "Coordinator", "ProducerId", "TransactionState"}}
	for _, shard := range t.cl.RequestSharded(ctx, req) {
		err := shard.Err
		if err == nil {
			err = kerr.ErrorForCode(shard.Resp.(*kmsg.ListTransactionsResponse).ErrorCode)
		}
		if err != nil {
			return failed("Failed to list transactions", client.RequestError(err, "listTransactions"))
		}
		for _, x := range shard.Resp.(*kmsg.ListTransactionsResponse).TransactionStates {
			rows = append(rows, []any{x.TransactionalID, shard.Meta.NodeID, x.ProducerID, x.TransactionState})
		}
	}
	t.table(rows)
	return nil
}

func (t *transactions) describe(ctx context.Context) error {
	id := t.ns.Get("transactional_id")
	// A new cluster has no coordinator yet. If none appears, the request reports the cause.
	_ = client.AwaitCoordinators(ctx, t.cl, client.TransactionCoordinator, id)
	x, err := admin.DescribeTransaction(ctx, t.adm, id)
	if errors.Is(err, kerr.TransactionalIDNotFound) {
		err = &client.Error{Err: err, Text: "DescribeTransactions request for transactionalId `" + id + "` failed because the ID could not be found"}
	}
	if err != nil {
		return failed("Failed to describe transaction state of transactional-id `"+id+"`", client.RequestError(err, "describeTransactions"))
	}
	took := int64(-1)
	if x.StartTimestamp >= 0 {
		took = max(time.Now().UnixMilli()-x.StartTimestamp, 0)
	}
	var parts []string
	for _, p := range x.Topics.Sorted() {
		for _, i := range p.Partitions {
			parts = append(parts, fmt.Sprintf("%s-%d", p.Topic, i))
		}
	}
	t.table([][]any{{
		"CoordinatorId", "TransactionalId", "ProducerId", "ProducerEpoch", "TransactionState", "TransactionTimeoutMs",
		"CurrentTransactionStartTimeMs", "TransactionDurationMs", "TopicPartitions",
	}, {
		x.Coordinator, id, x.ProducerID, x.ProducerEpoch, x.State, x.TimeoutMillis,
		orNone(x.StartTimestamp), orNone(took), strings.Join(parts, ","),
	}})
	return nil
}

// producers asks the leader, or a broker, for the producers of partitions.
func (t *transactions) producers(ctx context.Context, set kadm.TopicsSet) ([]admin.Producer, error) {
	broker := admin.Leaders
	if t.ns.Has("broker_id") {
		broker = int32(t.ns.Int("broker_id"))
	}
	producers, err := admin.DescribeProducers(ctx, t.cl, broker, set)
	return producers, client.RequestError(err, "describeProducers")
}

func (t *transactions) one() kadm.TopicsSet {
	s := kadm.TopicsSet{}
	s.Add(t.ns.Get("topic"), int32(t.ns.Int("partition")))
	return s
}

func orNone(n int64) string {
	if n < 0 {
		return "None"
	}
	return strconv.FormatInt(n, 10)
}

func (t *transactions) describeProducers(ctx context.Context) error {
	got, err := t.producers(ctx, t.one())
	if err != nil {
		on := "leader"
		if t.ns.Has("broker_id") {
			on = "broker " + t.ns.Get("broker_id")
		}
		return failed(fmt.Sprintf("Failed to describe producers for partition %s-%d on %s", t.ns.Get("topic"), t.ns.Int("partition"), on), err)
	}
	rows := [][]any{
		{"ProducerId", "ProducerEpoch", "LatestCoordinatorEpoch", "LastSequence", "LastTimestamp", "CurrentTransactionStartOffset"},
	}
	for _, p := range got {
		rows = append(rows, []any{
			p.ProducerID, p.ProducerEpoch, p.CoordinatorEpoch, p.LastSequence, p.LastTimestamp, orNone(p.CurrentTxnStartOffset),
		})
	}
	t.table(rows)
	return nil
}

func (t *transactions) abort(ctx context.Context) error {
	p, err := t.producerToAbort(ctx)
	if err != nil {
		return err
	}
	if err := admin.AbortInPartition(ctx, t.adm, p); err != nil {
		spec := fmt.Sprintf("AbortTransactionSpec(topicPartition=%s-%d, producerId=%d, producerEpoch=%d, coordinatorEpoch=%d)",
			p.Topic, p.Partition, p.ProducerID, p.ProducerEpoch, max(p.CoordinatorEpoch, 0))
		return failed("Failed to abort transaction "+spec, client.RequestError(err, "abortTransaction"))
	}
	return nil
}

// producerToAbort looks the producer up by --start-offset, or takes it from the options for old brokers.
func (t *transactions) producerToAbort(ctx context.Context) (admin.Producer, error) {
	p := admin.Producer{
		Topic: t.ns.Get("topic"), Partition: int32(t.ns.Int("partition")), ProducerID: t.ns.Int("producer_id"),
		ProducerEpoch: int16(t.ns.Int("producer_epoch")), CoordinatorEpoch: int32(t.ns.Int("coordinator_epoch")),
	}
	switch {
	case t.ns.Has("start_offset"):
		producers, err := t.producers(ctx, t.one())
		if err != nil {
			return p, failed(fmt.Sprintf("Failed to validate producer state for partition %s-%d", p.Topic, p.Partition), err)
		}
		start := t.ns.Int("start_offset")
		i := slices.IndexFunc(producers, func(x admin.Producer) bool { return x.CurrentTxnStartOffset == start })
		if i < 0 || start < 0 {
			return p, java.Failf("Could not find any open transactions starting at offset %d on partition %s-%d", start, p.Topic, p.Partition)
		}
		return producers[i], nil
	case !t.ns.Has("producer_id"):
		return p, java.Failf("The transaction to abort must be identified either with --start-offset (for brokers on 3.0 or above) or with --producer-id, --producer-epoch, and --coordinator-epoch (for older brokers)")
	case !t.ns.Has("producer_epoch"):
		return p, java.Failf("Missing required argument --producer-epoch")
	case !t.ns.Has("coordinator_epoch"):
		return p, java.Failf("Missing required argument --coordinator-epoch")
	}
	return p, nil
}

// terminate fences the id's producer, which aborts what it has open.
func (t *transactions) terminate(ctx context.Context) error {
	id := t.ns.Get("transactionalId")
	if err := client.FenceProducer(ctx, t.cl, id); err != nil {
		return failed("Failed to force terminate transactionalId `"+id+"`", client.RequestError(err, "fenceProducer"))
	}
	return nil
}
