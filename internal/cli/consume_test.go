// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
)

// step is a command line with its input, its exit status, all of its output, and a part of its standard error.
type step struct {
	line, in  string
	status    int
	out, says string
}

// runSteps runs command lines one after another, each with the same flags at its end.
func runSteps(t *testing.T, flags string, steps []step) {
	t.Helper()
	for _, s := range steps {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // It ends a --follow whose records never come.
		out, errs, status := typed(ctx, strings.NewReader(s.in), s.line+" "+flags)
		cancel()
		if status != s.status || out != s.out || !strings.Contains(errs, s.says) {
			t.Errorf("%s: status %d, output %.500q, errors %.500q; want %d, %.500q and %q", s.line, status, out, errs, s.status, s.out, s.says)
		}
	}
}

// A wrong value is refused before anything connects: the properties file of these lines does not exist.
func TestWrongFlagsAreRefused(t *testing.T) {
	t.Parallel()
	var steps []step
	for line, says := range map[string]string{
		"consume t -F json":  "no field",
		"consume t --last 0": "1 or more", "consume t -p -1": "negative", "consume t -p a": "invalid",
		"consume t --from soon": "expected start", "consume t --until=": "expected start", "consume t --from 5 --until 5": "not after",
		"consume t --from 1h --until 1d": "not after", "consume t --filter value.a==": "--filter", "consume t --key=": "is empty",
		"consume t --value-format avro": "--decode", "consume t --json --key-format hex": "base64", "consume t --json --jsonl": "together",
		"consume t -g g -p 0": "together", "consume t -g g --share --filter a": "together", "consume t -f --until 5": "together",
		"consume t --from-beginning --from 5": "together", "consume t -f %s": "-F", "consume --topic t": "expected gregor consume TOPIC",
		"consume t --folow": "did you mean --follow", "produce t -p -2": "negative", "produce t --jsonl -k a": "together",
		"produce t --repartition": "--jsonl",
		"produce t --message M":   "--encode", "produce t -H a": "name=value", "produce t -z zip": "zstd",
		"perf produce t -n -1": "1 or more", "perf latency t -n 0": "1 or more", "cluster balance --slack -1": "negative",
		"config set workers share.auto.offset.reset=earliest": "group:workers", "config show queue:a": "group:GROUP",
		"connect restart a --task -1": "negative", "connect set a": "nothing to set", "connect set a b=1 --unset b": "both",
	} {
		steps = append(steps, step{line: line, status: 2, says: says})
	}
	runSteps(t, "--client-config missing.properties", steps)
}

func TestConsumeSelects(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t,
		brokertest.Override("group.initial.rebalance.delay.ms=0"), brokertest.Override("offsets.topic.num.partitions=1"))
	b.Topic("t", 3, "retention.ms=-1")
	var in strings.Builder
	for i := range 9 { // Partition 2 stays empty.
		fmt.Fprintf(&in, `{"key":"k%d","value":{"n":%[1]d},"partition":%d,"timestamp":%d}`+"\n", i, i%2, 1700000000000+1000*i)
	}
	runSteps(t, "-b "+b.Addr(), []step{{line: "produce t --jsonl", in: in.String(), says: "9 records sent"}})
	for _, format := range []string{"%k", "json"} {
		out, errs, status := typed(t.Context(), nil, "consume t -p 0 -n 1 --json -F "+format+" -b "+b.Addr())
		if status != 0 || !strings.Contains(out, `"key":"k0"`) {
			t.Errorf("--json -F %s: status %d, %q, %q; want a record as JSON", format, status, out, errs)
		}
	}
	runSteps(t, "-F %k, --bootstrap-server "+b.Addr(), []step{
		{line: "consume t --last 3", out: "k6,k7,k8,"},
		{line: "consume t -p 1 -n -1", out: "k1,k3,k5,k7,"},
		{line: "consume t --last 99 -n 4", out: "k0,k1,k2,k3,"},
		{line: "consume t --last 2 --filter value.n<5", out: "k3,k4,"},
		{line: "consume t --last 2 --until @1700000003 -p 0,2", out: "k0,k2,"},
		{line: "consume t --last 1 --follow -n 1", out: "k8,"},
		{line: "consume t -p 1 --from-beginning", out: "k1,k3,k5,k7,"},
		{line: "consume t -p 1 --follow --from 2 -n 2", out: "k5,k7,"},
		{line: "consume t -p 2"},
		{line: "consume t -p 0 -o -2", out: "k6,k8,"},
		{line: "consume t -p 1 -o -99", out: "k1,k3,k5,k7,"},
		{line: "consume t -p 0 --from 1 --until 3", out: "k2,k4,"},
		{line: "consume t -p 0 --from 1960-01-01 --until 2023-11-14T22:13:24Z", out: "k0,k2,"},
		{line: "topic consume t --key k3", out: "k3,"},
		{line: "consume t --filter K5 -g filtering", out: "k5,"},
		{line: "consume t -g filtering"},
		{line: "consume t -p 1 -n 1 --key-format hex", out: "6b31,"},
		{line: "consume t -p 1 -n 1 --key-format xml", status: 1, out: "k1,", says: "the key at offset 0 of t-1 cannot be decoded"},
		{line: "consume t -p 3", status: 1, says: "no partition 3: it has 3 partitions"},
	})

	line := append([]string{"gregor"}, strings.Fields("consume t -g full -b "+b.Addr())...)
	if status := Main(t.Context(), line, &Env{Out: fullDisk{}, Err: io.Discard}); status != 1 {
		t.Errorf("status %d after a failed write, want 1", status)
	}
	if out, errs, _ := typed(t.Context(), nil, "consume t -g full -b "+b.Addr()); strings.Count(out, "\n") != 9 {
		t.Errorf("after a failed write the group reads %q (%s), want all 9 records", out, errs)
	}
}

type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) { return 0, errors.New("no space left on device") }

// awaitedText collects the output of a command, and calls found when the wanted text has appeared.
type awaitedText struct {
	text  strings.Builder
	want  string
	found func()
}

func (w *awaitedText) Write(p []byte) (int, error) {
	w.text.Write(p)
	if strings.Contains(w.text.String(), w.want) {
		w.found()
	}
	return len(p), nil
}

func TestConsumeSaysWhyItWaits(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("offsets.topic.replication.factor=3"))
	b.Topic("t", 1)
	const want = "__consumer_offsets cannot be created, because offsets.topic.replication.factor is 3"

	for _, flags := range []string{"--group g", "--group g --share"} {
		errs := &awaitedText{want: want}
		// The command gives up its search for the cause after three seconds, which a loaded machine may need.
		for attempt := 0; attempt < 5 && !strings.Contains(errs.text.String(), want); attempt++ {
			ctx, cancel := context.WithTimeout(t.Context(), 4*command.NoticeDelay)
			errs.found = cancel
			Main(ctx, strings.Fields("gregor consume t -b "+b.Addr()+" "+flags), &Env{Out: io.Discard, Err: errs})
			cancel()
		}
		if !strings.Contains(errs.text.String(), want) {
			t.Errorf("consume %s prints %q, want %q", flags, &errs.text, want)
		}
	}
}

// Producers choose the timestamps, so the records of a period can be anywhere in the log.
func TestConsumeFindsAPeriodAmongUnorderedTimestamps(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("t", 1, "retention.ms=-1")
	var in strings.Builder
	for i, second := range []int{9, 2, 5, 0, 4, 9} {
		fmt.Fprintf(&in, `{"key":"k%d","value":{"n":%[1]d},"timestamp":%d}`+"\n", i, 1700000000000+1000*second)
	}
	runSteps(t, "-b "+b.Addr(), []step{{line: "produce t --jsonl", in: in.String(), says: "6 records sent"}})
	runSteps(t, "-F %k, -b "+b.Addr(), []step{
		{line: "consume t --from @1700000002 --until @1700000005", out: "k1,k4,"},
		{line: "consume t --until @1700000005", out: "k1,k3,k4,"},
		{line: "consume t --until @1700000005 --last 2", out: "k3,k4,"},
		{line: "consume t --until @1700000005 --filter value.n>1", out: "k3,k4,"},
	})
}
