// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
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
	for k, v := range map[string]string{"linger.ms": "5", "batch.size": "16384", "buffer.memory": "33554432", "max.in.flight.requests.per.connection": "5"} {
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
	total, warmup, every := ns.Int("numRecords"), max(ns.Int("warmupRecords"), 0), ns.Int("reportingInterval")
	size := ns.Int("recordSize")
	txnTime := ns.Int("transactionDurationMs")
	switch {
	case total <= 0:
		return a.Errorf("--num-records should be greater than zero.")
	case warmup >= total:
		return a.Errorf("The value for --warmup-records must be strictly fewer than the number of records in the test, --num-records.")
	case ns.Has("recordSize") && size <= 0:
		return a.Errorf("--record-size should be greater than zero.")
	case !ns.Has("bootstrapServer") && !ns.Has("commandProperties") && !ns.Has("producerConfig") && !ns.Has("producerConfigFile") && !ns.Has("commandConfigFile"):
		return a.Errorf("At least one of --bootstrap-server, --command-property, --producer-props, --producer.config or --command-config must be specified.")
	case ns.Has("commandProperties") && ns.Has("producerConfig"):
		return a.Errorf("--command-property and --producer-props cannot be specified together.")
	case ns.Has("commandConfigFile") && ns.Has("producerConfigFile"):
		return a.Errorf("--command-config and --producer.config cannot be specified together.")
	case ns.Has("transactionDurationMs") && txnTime <= 0:
		return a.Errorf("--transaction-duration-ms should be greater than zero.")
	case every <= 0:
		return a.Errorf("--reporting-interval should be greater than zero.")
	}
	keyOf, err := recordKeys(a, ns)
	if err != nil {
		return err
	}
	payloads, err := readPayloads(e, ns)
	if err != nil {
		return err
	}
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
		return err
	}
	for _, kv := range list {
		k, v, ok := strings.Cut(kv, "=")
		if !ok || v == "" || strings.Contains(v, "=") {
			return java.Failf("Invalid property: %s", kv)
		}
		p[k] = v
	}
	if ns.Has("bootstrapServer") {
		p["bootstrap.servers"] = ns.Get("bootstrapServer")
	}
	if p["client.id"] == "" {
		p["client.id"] = "perf-producer-client"
	}
	inTxn := ns.Has("transactionDurationMs") || ns.Has("transactionalId") || p["transactional.id"] != ""
	if inTxn {
		if ns.Has("transactionalId") {
			p["transactional.id"] = ns.Get("transactionalId")
		} else if p["transactional.id"] == "" {
			p["transactional.id"] = "performance-producer-" + java.UUIDText(java.RandomUUID())
		}
		if !ns.Has("transactionDurationMs") {
			txnTime = 3000
		}
	}
	perfDefaults(p)
	largest := make([]byte, size)
	for _, v := range payloads {
		if len(v) > len(largest) {
			largest = v
		}
	}
	opts, err := p.ProducerOptions(e.Err, client.BatchSize(&kgo.Record{Key: keyOf(0, rand.New(rand.NewPCG(0, 0))), Value: largest}))
	if err != nil {
		return err
	}
	cl, err := kgo.NewClient(opts...)
	if err != nil {
		return java.Failf("%s", err)
	}
	defer cl.Close()
	if err := client.AwaitBroker(ctx, cl, time.Duration(max(p.ProducerNumber("max.block.ms"), 1))*time.Millisecond); err != nil {
		return java.Failf("%s", java.ExceptionText(client.RequestError(err, "send")))
	}
	if warmup > 0 {
		e.printf("Warmup first %d records. Steady state results will print after the complete test summary.\n", warmup)
	}
	stats := newPerfStats(e, total, every, false)
	var steady *perfStats
	throughput, _ := strconv.ParseFloat(ns.Get("throughput"), 64)
	speed := rateLimiter{throughput, time.Now()}
	random := rand.New(rand.NewPCG(uint64(ns.Int("randomSeed")), 0))
	end := context.WithoutCancel(ctx) // what was sent counts, also after a signal
	limit := int(p.ProducerNumber("max.request.size"))
	var inTxnNow bool
	var txnStart time.Time
	commit := func() error {
		if err := client.Flush(end, cl, p.DeliveryTimeout()); err != nil {
			return err
		}
		inTxnNow = false
		return cl.EndTransaction(end, kgo.TryCommit)
	}
	for i := int64(0); i < total && ctx.Err() == nil; i++ {
		key, value := keyOf(i, random), []byte(nil)
		switch {
		case len(payloads) > 0:
			value = payloads[random.IntN(len(payloads))]
		case ns.On("payloadMonotonic"):
			value = strconv.AppendInt(nil, i, 10)
		default:
			value = randomLetters(random, int(size))
		}
		if inTxn && !inTxnNow {
			if err := cl.BeginTransaction(); err != nil {
				return java.Failf("%s", err)
			}
			inTxnNow, txnStart = true, time.Now()
		}
		sent := time.Now()
		if warmup > 0 && i == warmup {
			s := newPerfStats(e, total-warmup, every, true)
			stats.quiet()
			steady = s
		}
		also := steady
		rec := &kgo.Record{Topic: ns.Get("topic"), Key: key, Value: value}
		done := func(r *kgo.Record, err error) {
			if err != nil && ctx.Err() == nil { // a signal drops what was not sent
				e.warnf("%s", java.ExceptionText(client.RequestError(err, "send")))
			}
			if err != nil {
				return
			}
			now := time.Now()
			stats.record(now.Sub(sent), len(value), now)
			if also != nil {
				also.record(now.Sub(sent), len(value), now)
			}
		}
		if n := client.BatchSize(rec); n > limit {
			done(rec, client.TooLarge(n, limit))
		} else {
			cl.Produce(ctx, rec, done)
		}
		if inTxn && sent.Sub(txnStart) >= time.Duration(txnTime)*time.Millisecond {
			if err := commit(); err != nil {
				return java.Failf("%s", err)
			}
		}
		speed.wait(ctx, i+1)
	}
	if inTxnNow {
		err = commit()
	} else {
		err = client.Flush(end, cl, p.DeliveryTimeout())
	}
	stats.total()
	if steady != nil {
		steady.total()
	}
	if ns.On("printMetrics") {
		printClientMetrics(e, map[string]string{
			"producer-metrics:record-send-total:{client-id=" + p["client.id"] + "}": fmt.Sprintf("%.3f", float64(stats.count)),
			"producer-metrics:record-byte-total:{client-id=" + p["client.id"] + "}": fmt.Sprintf("%.3f", float64(stats.bytes)),
		})
	}
	if err != nil {
		return java.Failf("%s", err)
	}
	if stats.count < total {
		return &java.Exit{Partly: true}
	}
	return nil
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

// printClientMetrics lists values by name, as Kafka's --print-metrics does.
func printClientMetrics(e *Env, values map[string]string) {
	var names []string
	width := 0
	for n := range values {
		names = append(names, n)
		width = max(width, len(n))
	}
	slices.Sort(names)
	e.printf("\n%-*s   %s\n", width, "Metric Name", "Value")
	for _, n := range names {
		e.printf("%-*s : %s\n", width, n, values[n])
	}
}

// perfStats counts acknowledged records and their latencies, of which it keeps
// at most half a million for percentiles.
type perfStats struct {
	env      *Env
	start    time.Time
	sampling int64
	every    time.Duration
	steady   bool

	mu        sync.Mutex // guards all below: promises run on the client's goroutine
	silent    bool
	latencies []int64 // ms
	count     int64
	bytes     int64
	sum, max  int64
	window    struct {
		start                  time.Time
		count, bytes, sum, max int64
	}
}

func newPerfStats(e *Env, total, everyMillis int64, steady bool) *perfStats {
	s := &perfStats{env: e, start: time.Now(), sampling: total / min(total, 500_000), every: time.Duration(everyMillis) * time.Millisecond, steady: steady}
	s.window.start = s.start
	return s
}

func (s *perfStats) quiet() { s.mu.Lock(); s.silent = true; s.mu.Unlock() }

func (s *perfStats) record(took time.Duration, size int, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	ms := took.Milliseconds()
	if s.count%s.sampling == 0 {
		s.latencies = append(s.latencies, ms)
	}
	s.count++
	s.bytes += int64(size)
	s.sum += ms
	s.max = max(s.max, ms)
	w := &s.window
	w.count++
	w.bytes += int64(size)
	w.sum += ms
	w.max = max(w.max, ms)
	elapsed := now.Sub(w.start)
	if elapsed < s.every {
		return
	}
	if s.steady && s.count == w.count {
		s.env.println("In steady state.")
	}
	if !s.silent {
		sec := elapsed.Seconds()
		s.env.printf("%d records sent, %.1f records/sec (%.2f MB/sec), %.1f ms avg latency, %.1f ms max latency.\n",
			w.count, float64(w.count)/sec, float64(w.bytes)/sec/(1<<20), float64(w.sum)/float64(w.count), float64(w.max))
	}
	*w = struct {
		start                  time.Time
		count, bytes, sum, max int64
	}{start: now}
}

func (s *perfStats) total() {
	s.mu.Lock()
	defer s.mu.Unlock()
	sec := time.Since(s.start).Seconds()
	slices.Sort(s.latencies)
	at := func(p float64) int64 {
		if len(s.latencies) == 0 {
			return 0
		}
		return s.latencies[min(int(p*float64(len(s.latencies))), len(s.latencies)-1)]
	}
	steady := ""
	if s.steady {
		steady = " steady state"
	}
	avg := "NaN"
	if s.count > 0 {
		avg = fmt.Sprintf("%.2f", float64(s.sum)/float64(s.count))
	}
	s.env.printf("%d%s records sent, %f records/sec (%.2f MB/sec), %s ms avg latency, %.2f ms max latency, %d ms 50th, %d ms 95th, %d ms 99th, %d ms 99.9th.\n",
		s.count, steady, float64(s.count)/sec, float64(s.bytes)/sec/(1<<20), avg, float64(s.max), at(0.5), at(0.95), at(0.99), at(0.999))
}
