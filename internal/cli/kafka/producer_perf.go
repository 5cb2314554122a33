// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

func producerPerfArguments() *java.Arguments {
	a := java.NewArguments("kafka-producer-perf-test", "Measures how fast records are produced.")
	a.Store("--bootstrap-server").Dest("bootstrapServer").Help("Brokers: host:port with commas between; wins over bootstrap.servers given elsewhere.")
	a.Store("--topic").Required().Help("The topic to produce to.")
	a.Store("--num-records").Dest("numRecords").Integer().Required().Help("How many records.")
	a.RequireOneOf(
		a.Store("--record-size").Dest("recordSize").Integer().Help("Bytes of each record's value."),
		a.Store("--payload-file").Dest("payloadFile").Help("File of values, of which one is picked at random for each record."),
		a.Toggle("--payload-monotonic").Dest("payloadMonotonic").Help("Values count up from 0."),
	)
	a.Store("--payload-delimiter").Dest("payloadDelimiter").Default(`\n`).Help("What stands between values in the file.")
	a.Store("--throughput").Double().Required().Help("Records a second; -1 for as many as go.")
	a.Store("--producer-props").Dest("producerConfig").Words().Help("(Deprecated) old name of --command-property.")
	a.Store("--command-property").Dest("commandProperties").Words().Help("Producer configurations, as name=value.")
	a.Store("--producer.config").Dest("producerConfigFile").Help("(Deprecated) old name of --command-config.")
	a.Store("--command-config").Dest("commandConfigFile").Help("File of producer configurations.")
	a.Toggle("--print-metrics").Dest("printMetrics").Help("Print what the client counted at the end.")
	a.Store("--transactional-id").Dest("transactionalId").Help("Produce in transactions under this id.")
	a.Store("--transaction-duration-ms").Dest("transactionDurationMs").Integer().Help("How long each transaction lasts; 3000 when an id is given.")
	a.Store("--warmup-records").Dest("warmupRecords").Integer().Default("0").Help("Leave the first so many records out of a second summary.")
	a.Store("--reporting-interval").Dest("reportingInterval").Integer().Default("5000").Help("Milliseconds between lines of progress.")
	a.Store("--record-key-range").Dest("recordKeyRange").Integer().Help("How many different keys --key-distribution gives: 0, 1, 2 and so on.")
	a.Store("--key-distribution").Dest("keyDistribution").OneOf("none", "range", "random").Default("none").Help("The records' keys: none, range (one after the other) or random.")
	a.Store("--random-seed").Dest("randomSeed").Long().Default("0").Help("Seed of random keys and values; runs with the same seed send the same.")
	return a
}

// perfDefaults are what Java's producer does when nothing is said, so that
// figures of the two tools compare.
func perfDefaults(p client.Properties) {
	for k, v := range map[string]string{
		"linger.ms": "5", "batch.size": "16384", "buffer.memory": "33554432", "max.in.flight.requests.per.connection": "5",
	} {
		if _, set := p[k]; !set {
			p[k] = v
		}
	}
}

func runProducerPerf(ctx context.Context, e *Env, args []string) error {
	a := producerPerfArguments()
	ns, err := a.ParseEmptyIsHelp(e.Out, args)
	if err != nil {
		return err
	}
	if err := checkProducerPerf(a, ns); err != nil {
		return err
	}
	t := &producerPerf{env: e, ns: ns, random: rand.New(rand.NewPCG(uint64(ns.Int("randomSeed")), 0))}
	if t.keyOf, err = recordKeys(a, ns); err != nil {
		return err
	}
	if t.payloads, err = readPayloads(e, ns); err != nil {
		return err
	}
	if t.properties, err = producerPerfProperties(e, ns); err != nil {
		return err
	}
	opts, err := t.properties.ProducerOptions(e.Err, t.largestBatch())
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer cl.Close()
	t.cl = client.NewProducer(cl)
	maxBlock := time.Duration(max(t.properties.ProducerNumber("max.block.ms"), 1)) * time.Millisecond
	if err := client.AwaitBroker(ctx, t.cl, maxBlock); err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "send")))
	}
	return t.run(ctx)
}

func checkProducerPerf(a *java.Arguments, ns *java.Namespace) error {
	ways := []string{"bootstrapServer", "commandProperties", "producerConfig", "producerConfigFile", "commandConfigFile"}
	switch {
	case ns.Int("numRecords") <= 0:
		return a.Errorf("--num-records should be greater than zero.")
	case ns.Int("warmupRecords") >= ns.Int("numRecords"):
		return a.Errorf("The value for --warmup-records must be strictly fewer than the number of records in the test, --num-records.")
	case ns.Has("recordSize") && ns.Int("recordSize") <= 0:
		return a.Errorf("--record-size should be greater than zero.")
	case !slices.ContainsFunc(ways, ns.Has):
		return a.Errorf("At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified.")
	case ns.Has("commandProperties") && ns.Has("producerConfig"):
		return a.Errorf("--command-property and --producer-props cannot be specified together.")
	case ns.Has("commandConfigFile") && ns.Has("producerConfigFile"):
		return a.Errorf("--command-config and --producer.config cannot be specified together.")
	case ns.Has("transactionDurationMs") && ns.Int("transactionDurationMs") <= 0:
		return a.Errorf("--transaction-duration-ms should be greater than zero.")
	case ns.Int("reportingInterval") <= 0:
		return a.Errorf("--reporting-interval should be greater than zero.")
	}
	return nil
}

// producerPerfProperties returns the producer's configuration. It has a transactional.id if the test uses transactions.
func producerPerfProperties(e *Env, ns *java.Namespace) (client.Properties, error) {
	list, file := ns.List("commandProperties"), ns.Get("commandConfigFile")
	if ns.Has("producerConfig") {
		e.println("Option --producer-props has been deprecated and will be removed in a future version. Use --command-property instead.")
		list = ns.List("producerConfig")
	}
	if ns.Has("producerConfigFile") {
		e.println("Option --producer.config has been deprecated and will be removed in a future version. Use --command-config instead.")
		file = ns.Get("producerConfigFile")
	}
	p, err := loadProperties(file)
	if err != nil {
		return nil, err
	}
	for _, kv := range list {
		k, v, ok := strings.Cut(kv, "=")
		if !ok || v == "" || strings.Contains(v, "=") {
			return nil, java.Failf("Invalid property: %s", kv)
		}
		p[k] = v
	}
	if ns.Has("bootstrapServer") {
		p["bootstrap.servers"] = ns.Get("bootstrapServer")
	}
	if p["client.id"] == "" {
		p["client.id"] = "perf-producer-client"
	}
	if ns.Has("transactionalId") {
		p["transactional.id"] = ns.Get("transactionalId")
	} else if ns.Has("transactionDurationMs") && p["transactional.id"] == "" {
		p["transactional.id"] = "performance-producer-" + java.UUIDText(java.RandomUUID())
	}
	perfDefaults(p)
	return p, nil
}

// producerPerf is one run of kafka-producer-perf-test. One goroutine sends. The client's promises run on
// another, and use only the perfStats that existed when their record was sent.
type producerPerf struct {
	env        *Env
	ns         *java.Namespace
	properties client.Properties
	cl         *client.Producer
	keyOf      func(i int64, r *rand.Rand) []byte
	payloads   [][]byte
	random     *rand.Rand

	stats    *perfStats
	steady   *perfStats // nil during the warm-up, and without one
	txnStart time.Time  // zero while no transaction is open
}

func (t *producerPerf) largestBatch() int {
	largest := make([]byte, t.ns.Int("recordSize"))
	for _, v := range t.payloads {
		if len(v) > len(largest) {
			largest = v
		}
	}
	// The test's own random numbers must not depend on this key.
	return client.BatchSize(&kgo.Record{Key: t.keyOf(0, rand.New(rand.NewPCG(0, 0))), Value: largest})
}

func (t *producerPerf) run(ctx context.Context) error {
	total := t.ns.Int("numRecords")
	if warmup := t.ns.Int("warmupRecords"); warmup > 0 {
		t.env.printf("Warmup first %d records. Steady state results will print after the complete test summary.\n", warmup)
	}
	t.stats = newPerfStats(t.env, total, t.ns.Int("reportingInterval"), false)
	if err := t.sendAll(ctx, total); err != nil {
		return java.Failf("%s", err)
	}
	err := t.flush(ctx)
	t.report()
	if err != nil {
		return java.Failf("%s", err)
	}
	if t.stats.count < total {
		return &java.Exit{Partly: true}
	}
	return nil
}

func (t *producerPerf) sendAll(ctx context.Context, total int64) error {
	warmup := t.ns.Int("warmupRecords")
	size := int(t.ns.Int("recordSize"))
	limit := int(t.properties.ProducerNumber("max.request.size"))
	transactional := t.ns.Has("transactionalId") || t.properties["transactional.id"] != ""
	txnTime := time.Duration(cmp.Or(t.ns.Int("transactionDurationMs"), 3000)) * time.Millisecond
	throughput, _ := strconv.ParseFloat(t.ns.Get("throughput"), 64) // The parser has checked it.
	speed := rateLimiter{throughput, time.Now()}
	for i := int64(0); i < total && ctx.Err() == nil; i++ {
		rec := t.newRecord(i, size)
		if transactional && t.txnStart.IsZero() {
			if err := t.cl.BeginTransaction(); err != nil {
				return err
			}
			t.txnStart = time.Now()
		}
		sent := time.Now()
		if warmup > 0 && i == warmup {
			t.steady = newPerfStats(t.env, total-warmup, t.ns.Int("reportingInterval"), true)
			t.stats.quiet()
		}
		done := t.promise(ctx, sent, len(rec.Value))
		if n := client.BatchSize(rec); n > limit {
			done(rec, client.TooLarge(n, limit))
		} else {
			t.cl.Produce(ctx, rec, done)
		}
		if transactional && sent.Sub(t.txnStart) >= txnTime {
			if err := t.flush(ctx); err != nil {
				return err
			}
		}
		speed.wait(ctx, i+1)
	}
	return nil
}

func (t *producerPerf) newRecord(i int64, size int) *kgo.Record {
	rec := &kgo.Record{Topic: t.ns.Get("topic"), Key: t.keyOf(i, t.random)}
	switch {
	case len(t.payloads) > 0:
		rec.Value = t.payloads[t.random.IntN(len(t.payloads))]
	case t.ns.On("payloadMonotonic"):
		rec.Value = strconv.AppendInt(nil, i, 10)
	default:
		rec.Value = randomLetters(t.random, size)
	}
	return rec
}

// promise returns the function that counts a record when it is acknowledged.
func (t *producerPerf) promise(ctx context.Context, sent time.Time, size int) func(*kgo.Record, error) {
	steady := t.steady
	return func(_ *kgo.Record, err error) {
		if err != nil {
			if ctx.Err() == nil { // A signal drops what was not sent, which is no news.
				t.env.warnf("%s", java.ExceptionText(client.RequestError(err, "send")))
			}
			return
		}
		now := time.Now()
		t.stats.record(now.Sub(sent), size, now)
		if steady != nil {
			steady.record(now.Sub(sent), size, now)
		}
	}
}

// flush waits for all records and commits the open transaction. What was sent counts, also after a signal.
func (t *producerPerf) flush(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	if err := client.Flush(ctx, t.cl.Client, t.properties.DeliveryTimeout()); err != nil || t.txnStart.IsZero() {
		return err
	}
	t.txnStart = time.Time{}
	return t.cl.EndTransaction(ctx, kgo.TryCommit)
}

func (t *producerPerf) report() {
	t.stats.total()
	if t.steady != nil {
		t.steady.total()
	}
	if t.ns.On("printMetrics") {
		labels := ":{client-id=" + t.properties["client.id"] + "}"
		printClientMetrics(t.env, map[string]string{
			"producer-metrics:record-send-total" + labels: fmt.Sprintf("%.3f", float64(t.stats.count)),
			"producer-metrics:record-byte-total" + labels: fmt.Sprintf("%.3f", float64(t.stats.bytes)),
		})
	}
}

// recordKeys makes the key of each record, by its number.
func recordKeys(a *java.Arguments, ns *java.Namespace) (func(i int64, r *rand.Rand) []byte, error) {
	n, how := ns.Int("recordKeyRange"), ns.Get("keyDistribution")
	switch {
	case ns.Has("recordKeyRange") && n <= 0:
		return nil, a.Errorf("--record-key-range should be greater than zero.")
	case how != "none" && !ns.Has("recordKeyRange"):
		return nil, a.Errorf("--record-key-range is required when --key-distribution is 'range' or 'random'.")
	case how == "none" && ns.Has("recordKeyRange"):
		return nil, a.Errorf("--key-distribution must be 'range' or 'random' when --record-key-range is specified.")
	case how == "range":
		return func(i int64, _ *rand.Rand) []byte { return strconv.AppendInt(nil, i%n, 10) }, nil
	case how == "random":
		return func(_ int64, r *rand.Rand) []byte { return strconv.AppendInt(nil, r.Int64N(n), 10) }, nil
	}
	return func(int64, *rand.Rand) []byte { return nil }, nil
}

// randomLetters is n random bytes from A to Z, eight from each random word.
func randomLetters(r *rand.Rand, n int) []byte {
	b := make([]byte, n+8)
	for i := 0; i < n; i += 8 {
		binary.LittleEndian.PutUint64(b[i:], r.Uint64())
	}
	b = b[:n]
	for i := range b {
		b[i] = 'A' + byte(uint16(b[i])*26>>8)
	}
	return b
}

func readPayloads(e *Env, ns *java.Namespace) ([][]byte, error) {
	path := ns.Get("payloadFile")
	if path == "" {
		return nil, nil
	}
	abs, err := filepath.Abs(path)
	if err != nil {
		return nil, java.Failf("%s", err)
	}
	e.println("Reading payloads from: " + abs)
	raw, err := os.ReadFile(path)
	if err != nil || len(raw) == 0 {
		return nil, java.Failf("File does not exist or empty file provided.")
	}
	sep := strings.ReplaceAll(ns.Get("payloadDelimiter"), `\n`, "\n")
	list := bytes.Split(raw, []byte(sep))
	if len(list[len(list)-1]) == 0 {
		list = list[:len(list)-1]
	}
	e.printf("Number of records read: %d\n", len(list))
	return list, nil
}
