// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
	"gregor/internal/client"
)

// Commands that produce and consume must complete their work or fail. The tests run command lines
// against a real broker.

// typed runs a command line with an input.
func typed(ctx context.Context, in io.Reader, line string) (out, errs string, status int) {
	var stdout, stderr bytes.Buffer
	status = Main(ctx, append([]string{"gregor"}, strings.Fields(line)...), &Env{Out: &stdout, Err: &stderr, In: in})
	return stdout.String(), stderr.String(), status
}

func lag(t *testing.T, b *brokertest.Broker, group string) int64 {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	lags, err := kadm.NewClient(cl).Lag(t.Context(), group)
	if err != nil {
		t.Fatal(err)
	}
	g := lags[group]
	if err := g.Error(); err != nil || len(g.Lag) == 0 {
		t.Fatalf("%s has committed nothing: %v", group, err)
	}
	return g.Lag.Total()
}

// A group's assignment takes a while, and the first run may find no records. The second run continues
// at the committed position.
func TestGroupReadsOnWhereItWas(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("group.initial.rebalance.delay.ms=1300"))
	on, server := " -b "+b.Addr(), " --bootstrap-server "+b.Addr()
	for name, run := range map[string]string{
		"own":   "consume own --group own --from end" + on,
		"kafka": "kafka-console-consumer --topic kafka --group kafka --timeout-ms 2500" + server,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b.Topic(name, 3)
			if out, errs, status := typed(t.Context(), nil, run); out != "" || status != 0 {
				t.Fatalf("status %d, %s%s", status, out, errs)
			}
			if _, errs, status := typed(t.Context(), strings.NewReader("between\n"), "produce "+name+on); status != 0 {
				t.Fatal(errs)
			}
			if name == "kafka" {
				run += " --max-messages 1"
			}
			if out, errs, status := typed(t.Context(), nil, run); out != "between\n" || status != 0 {
				t.Errorf("status %d, %q, %s", status, out, errs)
			}
			if n := lag(t, b, name); n != 0 {
				t.Errorf("lag %d", n)
			}
		})
	}
}

// Transaction markers occupy offsets. A group that has read everything must still have no lag, and one
// that stopped after some records must continue with the next.
func TestGroupPassesMarkers(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("group.initial.rebalance.delay.ms=0"))
	b.Topic("orders", 1)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID("billing"), kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for i := range 3 {
		err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(t.Context(), kgo.StringRecord(fmt.Sprint(i))).FirstErr(),
			cl.EndTransaction(t.Context(), kgo.TryCommit))
		if err != nil {
			t.Fatal(err)
		}
	}
	on, server := " -b "+b.Addr(), " --bootstrap-server "+b.Addr()
	for line, want := range map[string]struct {
		out string
		lag int64
	}{
		"consume orders --group a" + on:      {"0\n1\n2\n", 0},
		"consume orders --group b -n 2" + on: {"0\n1\n", 2},
		"kafka-console-consumer --topic orders --from-beginning --group c --max-messages 3" + server: {"0\n1\n2\n", 0},
		"kafka-console-consumer --topic orders --from-beginning --group d --max-messages 1" + server: {"0\n", 4},
		"consume orders" + on:               {"0\n1\n2\n", -1},
		"consume orders --from 3 -n 1" + on: {"2\n", -1}, // offset 3 is the second marker
	} {
		t.Run(line, func(t *testing.T) {
			t.Parallel()
			out, errs, status := typed(t.Context(), nil, line)
			if out != want.out || status != 0 {
				t.Errorf("status %d, %q, %s", status, out, errs)
			}
			if _, group, has := strings.Cut(line, "--group "); has {
				if n := lag(t, b, group[:1]); n != want.lag {
					t.Errorf("lag %d, want %d", n, want.lag)
				}
			}
		})
	}
}

// onWrite calls itself when something is written.
type onWrite func()

func (f onWrite) Write(b []byte) (int, error) { f(); return len(b), nil }

// After Ctrl-C, the position after the printed records is committed.
func TestGroupCommitsAfterSignal(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("group.initial.rebalance.delay.ms=0"))
	for topic, line := range map[string]string{
		"own":   "consume own --group own --follow -b ",
		"kafka": "kafka-console-consumer --topic kafka --group kafka --from-beginning --bootstrap-server ",
	} {
		b.Topic(topic, 1)
		if _, errs, status := typed(t.Context(), strings.NewReader("a\n"), "produce "+topic+" -b "+b.Addr()); status != 0 {
			t.Fatal(errs)
		}
		ctx, signal := context.WithCancelCause(t.Context())
		printed := onWrite(func() { signal(errors.New("interrupt signal received")) })
		Main(ctx, append([]string{"gregor"}, strings.Fields(line+b.Addr())...), &Env{Out: printed, Err: io.Discard})
		if n := lag(t, b, topic); n != 0 {
			t.Errorf("%s: lag %d", line, n)
		}
	}
}

// A consumer waits for a leader that does not respond for seconds; it does not take that for the end.
func TestConsumeWaitsForLeader(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 1)
	if _, errs, status := typed(t.Context(), strings.NewReader("a\nb\n"), "produce orders -b "+b.Addr()); status != 0 {
		t.Fatal(errs)
	}
	b.Delay(kmsg.Fetch, 3*time.Second)
	if out, errs, status := typed(t.Context(), nil, "consume orders -b "+b.Addr()); out != "a\nb\n" || status != 0 {
		t.Errorf("status %d, %q, %s", status, out, errs)
	}
}

// A command that runs during a failover is retried as long as a broker responds.
func TestAdminOutlastsFailover(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c := &command.Connection{Env: &Env{Err: io.Discard}, Brokers: l.Addr().String()}
	asked := 0
	ask := func() error {
		asked = 0
		return c.WithAdmin(t.Context(), func(context.Context, *kadm.Client) error {
			asked++
			if asked < 3 {
				return &net.OpError{Op: "dial", Err: errors.New("refused")}
			}
			return nil
		})
	}
	if err := ask(); err != nil || asked != 3 {
		t.Errorf("asked %d times: %v", asked, err)
	}
	l.Close()
	if err := ask(); err == nil || asked != 1 {
		t.Errorf("nothing answers: asked %d times: %v", asked, err)
	}
}

// If a partition has no leader, the list is still printed.
func TestTopicsWithoutLeader(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3)
	c.Topic("orders", 1)
	on := " -b " + strings.Join(c.Addrs(), ",")
	if _, errs, status := typed(t.Context(), nil, "topic create single -p 1 -r 1"+on); status != 0 {
		t.Fatal(errs)
	}
	c.Leader("single", 0).Kill()
	for line, want := range map[string]string{"topic list": "orders", "topic show single": "-1"} {
		if out, errs, status := typed(t.Context(), nil, line+on); status != 0 || !strings.Contains(out, want) ||
			!strings.Contains(errs, "the offsets of 1 partition are not known:") {
			t.Errorf("%s: status %d, %s%s", line, status, out, errs)
		}
	}
}

// The list counts the records of an internal topic, and does not report its partitions as leaderless.
func TestListOfInternalTopics(t *testing.T) {
	t.Parallel()
	on := " -b " + brokertest.Start(t).Addr()
	for _, line := range []string{"topic create orders -p 1", "produce orders", "consume orders --group billing"} {
		if _, errs, status := typed(t.Context(), strings.NewReader("kettle\n"), line+on); status != 0 {
			t.Fatalf("%s: status %d, %s", line, status, errs)
		}
	}

	out, errs, status := typed(t.Context(), nil, "topic list --internal --json"+on)
	if status != 0 || errs != "" {
		t.Errorf("status %d with the message %q, want status 0 and no message", status, errs)
	}
	var list []topicRow
	if err := json.Unmarshal([]byte(out), &list); err != nil {
		t.Fatal(err)
	}
	hasCommit := func(r topicRow) bool { return r.Topic == "__consumer_offsets" && r.Records > 0 }
	if !slices.ContainsFunc(list, hasCommit) {
		t.Errorf("the list is %+v, want records in __consumer_offsets", list)
	}
}

// On a new cluster the first command that needs a coordinator creates its internal topic, and is retried
// until the coordinator is available.
func TestFirstGroupCommand(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	if _, errs, _ := typed(t.Context(), nil, "group show none -b "+b.Addr()); !strings.Contains(errs, "group") {
		t.Error(errs)
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.RetryTimeout(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if err := client.AwaitCoordinators(t.Context(), cl, client.TransactionCoordinator, "billing"); err != nil {
		t.Fatal(err)
	}
	found, err := kadm.NewClient(cl).DescribeTransactions(t.Context(), "billing")
	if err != nil || errors.Is(found["billing"].Err, kerr.CoordinatorNotAvailable) {
		t.Error(err, found)
	}
}

// Lines of any size that the topic accepts become records.
func TestProduceLargeLines(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("wide", 1, "max.message.bytes=10485760")
	b.Topic("narrow", 1, "max.message.bytes=2000")
	large := "first\n" + strings.Repeat("x", 20_000) + "\n\nbetween\r\n" + strings.Repeat("y", 900_000) + "\n"
	huge := strings.Repeat("z", 5_000_000) + "\nlast\n"
	small := strings.Repeat("ten bytes\n", 1000)
	for _, c := range []struct{ line, in string }{
		{"kafka-console-producer --topic wide --bootstrap-server ", large},
		{"produce wide -b ", huge},
		{"produce narrow -b ", small},
	} {
		if _, errs, status := typed(t.Context(), strings.NewReader(c.in), c.line+b.Addr()); status != 0 || strings.Contains(errs, "rror") {
			t.Errorf("%s: status %d, %s", c.line, status, errs)
		}
	}
	for topic, want := range map[string]string{"wide": strings.ReplaceAll(large, "\r", "") + huge, "narrow": small} {
		if out, errs, status := typed(t.Context(), nil, "consume "+topic+" -b "+b.Addr()); out != want || status != 0 {
			t.Errorf("%s: status %d, %d bytes of %d, %s", topic, status, len(out), len(want), errs)
		}
	}
	if _, errs, status := typed(t.Context(), strings.NewReader(huge), "produce narrow -b "+b.Addr()); status != 1 ||
		!strings.Contains(errs, "0 records sent: ") {
		t.Errorf("a line above the topic's limit: status %d, %s", status, errs)
	}
	_, errs, _ := typed(t.Context(), nil, "perf produce narrow -n 1 --size 5000 -b "+b.Addr())
	if want := "takes 5086 bytes, and max.message.bytes of topic narrow is 2000"; !strings.Contains(errs, want) {
		t.Errorf("perf with records above the topic's limit says %q, want %q", errs, want)
	}
	// Kafka's tool ends with 0 whatever became of the records; ours does not.
	for line, want := range map[string]int{
		"perf produce narrow -n 1 --size 5000 -b ": 1,
		"kafka-producer-perf-test --topic narrow --num-records 1 --record-size 5000 --throughput -1 --bootstrap-server ": 0,
	} {
		if out, _, status := typed(t.Context(), nil, line+b.Addr()); status != want || !strings.HasPrefix(out, "0 records sent") {
			t.Errorf("%s: status %d, %s", line, status, out)
		}
	}
}

// A signal ends producers that wait for input. Complete lines that were read are sent.
func TestProducersEndBySignal(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	for _, c := range []struct {
		line, topic, signal string
		status              int
	}{
		{"produce own -b ", "own", "interrupt", 130},
		{"kafka-console-producer --topic kafka --timeout 60000 --bootstrap-server ", "kafka", "terminated", 143},
	} {
		t.Run(c.topic, func(t *testing.T) {
			t.Parallel()
			b.Topic(c.topic, 1)
			in, typing := io.Pipe()
			ctx, signal := context.WithCancelCause(t.Context())
			go func() {
				_, _ = io.WriteString(typing, "one\ntwo\nhal")
				_, _ = io.WriteString(typing, "f") // taken when all before was read
				signal(errors.New(c.signal + " signal received"))
			}()
			if _, errs, status := typed(ctx, in, c.line+b.Addr()); status != c.status {
				t.Errorf("status %d, %s", status, errs)
			}
			if out, _, _ := typed(t.Context(), nil, "consume "+c.topic+" -b "+b.Addr()); out != "one\ntwo\n" {
				t.Errorf("%q", out)
			}
		})
	}
}

// Every command that connects to brokers has the same flags for them.
func TestEveryCommandTakesBrokers(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("bench", 1)
	file := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(file, []byte("bootstrap.servers="+b.Addr()+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"topic list", "group list", "txn list", "config show bench", "cluster show",
		"perf produce bench -n 5", "perf consume bench -n 5", "perf latency bench -n 1",
	} {
		if out, errs, status := typed(t.Context(), nil, line+" --client-config "+file); status != 0 || strings.Contains(out, "WARNING") {
			t.Errorf("%s: status %d, %s%s", line, status, out, errs)
		}
	}
}

// The marker of the aborted transaction lies behind the start of the open one, so no fetch reaches the end.
func TestConsumeCommitted(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 1)
	begin := func(value string) *kgo.Client {
		cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID(value),
			kgo.TransactionTimeout(10*time.Minute), kgo.DefaultProduceTopic("orders"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		if err := errors.Join(cl.BeginTransaction(), cl.ProduceSync(t.Context(), kgo.StringRecord(value)).FirstErr()); err != nil {
			t.Fatal(err)
		}
		return cl
	}
	committed, aborted, _ := begin("committed"), begin("aborted"), begin("open")
	for cl, end := range map[*kgo.Client]kgo.TransactionEndTry{committed: kgo.TryCommit, aborted: kgo.TryAbort} {
		// The next transaction waits for the marker.
		if err := errors.Join(cl.EndTransaction(t.Context(), end), cl.BeginTransaction(),
			cl.ProduceSync(t.Context(), kgo.StringRecord("next")).FirstErr()); err != nil {
			t.Fatal(err)
		}
	}
	for flag, want := range map[string]string{"": "committed\naborted\nopen\nnext\nnext\n", "--committed": "committed\n"} {
		if out, errs, status := typed(t.Context(), nil, "consume orders -b "+b.Addr()+" "+flag); out != want || status != 0 {
			t.Errorf("%s: status %d, %q, %s", flag, status, out, errs)
		}
	}
}
