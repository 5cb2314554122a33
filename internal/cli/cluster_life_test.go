// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker"
	"gregor/internal/cli/cluster"
	"gregor/internal/client/admin"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// These tests run the commands of `gregor cluster` on three nodes in this process, connected by TCP.
// Records that were produced before must still be there after all partitions have moved.

// threeNodes starts a cluster and returns its bootstrap address.
func threeNodes(t *testing.T) string {
	t.Helper()
	addrs, confs := threeConfs(t)
	startNodes(t, confs...)
	return addrs[0]
}

// nodeProperties takes a node's id, the voters, its two addresses and its directory.
const nodeProperties = `process.roles=broker,controller
node.id=%[1]d
broker.rack=rack-%[1]d
controller.quorum.voters=%[2]s
listeners=PLAINTEXT://%[3]s,CONTROLLER://%[4]s
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
gregor.http.listener=none
log.dirs=%[5]s/data
default.replication.factor=3
min.insync.replicas=2
`

// threeConfs writes the properties of three nodes, the data of each beside them.
func threeConfs(t *testing.T) (addrs, confs []string) {
	t.Helper()
	for range 6 { // three of brokers, three of controllers
		addr, err := freeport.Addr()
		if err != nil {
			t.Fatal(err)
		}
		addrs = append(addrs, addr)
	}
	var voters []string
	for i := range 3 {
		voters = append(voters, fmt.Sprintf("%d@%s", i+1, addrs[3+i]))
	}
	for i := range 3 {
		dir := t.TempDir()
		properties := fmt.Sprintf(nodeProperties, i+1, strings.Join(voters, ","), addrs[i], addrs[3+i], filepath.ToSlash(dir))
		conf := filepath.Join(dir, "server.properties")
		if err := os.WriteFile(conf, []byte(properties), 0o600); err != nil {
			t.Fatal(err)
		}
		confs = append(confs, conf)
	}
	return addrs, confs
}

// startNodes starts nodes in parallel and returns a function to stop each. The end of the test stops
// them too.
func startNodes(t *testing.T, confs ...string) (stops []func() error) {
	t.Helper()
	ctx, giveUp := context.WithCancel(t.Context())
	t.Cleanup(giveUp)
	var wg sync.WaitGroup
	for _, conf := range confs {
		b, err := broker.New(broker.Config{File: conf})
		if err != nil {
			t.Fatal(err)
		}
		stop := sync.OnceValue(b.Stop)
		stops = append(stops, stop)
		wg.Go(func() {
			if err := b.Start(ctx); err != nil {
				t.Error(err)
				giveUp() // The others would wait for this node.
			}
		})
		t.Cleanup(func() {
			if err := stop(); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return stops
}

// runLine runs a command line and returns its output and status.
func runLine(t *testing.T, line string) (out string, status int) {
	t.Helper()
	var stdout, stderr bytes.Buffer
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	status = Main(ctx, append([]string{"gregor"}, strings.Fields(line)...), &Env{Out: &stdout, Err: &stderr, In: strings.NewReader("")})
	if status != 0 {
		t.Logf("%s: status %d\n%s%s", line, status, &stdout, &stderr)
	}
	return stdout.String(), status
}

// mustDo is command, and fails the test unless the status is 0.
func mustDo(t *testing.T, line string) string {
	t.Helper()
	out, status := runLine(t, line)
	if status != 0 {
		t.FailNow()
	}
	return out
}

func TestClusterLife(t *testing.T) {
	t.Parallel()
	addr := threeNodes(t)
	on := " -b " + addr
	kafka := " --bootstrap-server " + addr
	status := func() (r cluster.StatusReport) {
		t.Helper()
		out, _ := runLine(t, "cluster status --json"+on)
		if err := json.Unmarshal([]byte(out), &r); err != nil {
			t.Fatal(err)
		}
		return r
	}
	// Each broker is let in by itself, after it has begun to serve.
	await.Until(t, "all brokers are healthy", func() (bool, string) {
		r := status()
		return len(r.Brokers) == 3 && r.Healthy(), fmt.Sprintf("%+v", r)
	})
	mustDo(t, "kafka-topics --create --topic t --partitions 6 --replication-factor 2"+kafka)
	const records = 600
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	var batch []*kgo.Record
	for i := range records {
		batch = append(batch, kgo.StringRecord(fmt.Sprint(i)))
	}
	if err := cl.ProduceSync(t.Context(), batch...).FirstErr(); err != nil {
		t.Fatal(err)
	}
	// shows waits until the cluster is as it should be: any broker answers, and
	// some are a moment behind.
	shows := func(what, replicas string, ok func(r cluster.StatusReport) bool) {
		t.Helper()
		await.Until(t, what, func() (bool, string) {
			r := status()
			var n []int
			for _, b := range r.Brokers {
				n = append(n, b.Replicas)
			}
			return fmt.Sprint(n) == replicas && ok(r) && r.Healthy(), fmt.Sprintf("%+v", r)
		})
	}

	if out := mustDo(t, "cluster balance --drain 3"+on); !strings.Contains(out, "this is a plan; --execute carries it out") {
		t.Errorf("a plan:\n%s", out)
	}
	shows("a plan changes nothing", "[4 4 4]", func(r cluster.StatusReport) bool { return r.Brokers[2].State == "up" })
	mustDo(t, "cluster balance --drain 3 --execute --batch 2 --throttle 0"+on)
	shows("drained", "[6 6 0]", func(r cluster.StatusReport) bool { return r.Brokers[2].State == "draining" })
	mustDo(t, "kafka-topics --create --topic later --partitions 3 --replication-factor 2"+kafka)
	shows("a new topic while 3 is drained", "[9 9 0]", func(cluster.StatusReport) bool { return true })
	mustDo(t, "cluster balance --undrain 3 --execute"+on)
	shows("taken back", "[6 6 6]", func(r cluster.StatusReport) bool { return r.Brokers[2].State == "up" && r.Brokers[2].Leaders == 3 })
	if out := mustDo(t, "cluster balance"+on); !strings.Contains(out, "nothing to do") {
		t.Errorf("even:\n%s", out)
	}

	file := filepath.Join(t.TempDir(), "moves.json")
	if err := os.WriteFile(file, []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[3,2,1]}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	reassign := "kafka-reassign-partitions --reassignment-json-file " + file + kafka
	refusal, code := runLine(t, reassign+" --execute --disallow-replication-factor-change")
	holders := regexp.MustCompile(`"replicas":\[(\d),(\d)\]`).FindStringSubmatch(refusal)
	if code != 1 || holders == nil || !strings.Contains(refusal, "t-0: The replication factor is changed from 2 to 3") {
		t.Fatalf("the factor may not change:\n%s", refusal)
	}
	grown := []int{7, 7, 7} // Only the broker that lacks t-0 gains a replica.
	for _, id := range holders[1:] {
		grown[id[0]-'1'] = 6
	}
	if out := mustDo(t, reassign+" --execute --throttle 100000000"); !strings.Contains(out, "Successfully started partition reassignment for t-0\n") {
		t.Errorf("execute:\n%s", out)
	}
	var verified string
	await.Until(t, "the reassignment ends", func() (bool, string) {
		verified = mustDo(t, reassign+" --verify")
		return strings.Contains(verified, "Reassignment of partition t-0 is completed.\n"), verified
	})
	if !strings.Contains(verified, "Clearing broker-level throttles on brokers 1,2,3\nClearing topic-level throttles on topic t\n") {
		t.Errorf("--verify does not clear the throttles:\n%s", verified)
	}
	if out, status := runLine(t, "kafka-leader-election --election-type preferred --topic t --partition 0"+kafka); status != 0 || !strings.Contains(out, "partitions t-0\n") {
		t.Errorf("election:\n%s", out)
	}
	shows("t-0 has three replicas and its first leads", fmt.Sprint(grown), func(r cluster.StatusReport) bool { return r.Partitions.NotLedByPreferred == 0 })
	if out := mustDo(t, "kafka-topics --describe --topic t"+kafka); !strings.Contains(out, "Partition: 0\tLeader: 3\tReplicas: 3,2,1\t") {
		t.Errorf("describe:\n%s", out)
	}

	cl.AddConsumeTopics("t")
	seen := map[string]bool{}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for n := 0; n < records; {
		fetches := cl.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("%d of %d records are there", n, records)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			n++
			if seen[string(r.Value)] {
				t.Errorf("record %s is there twice", r.Value)
			}
			seen[string(r.Value)] = true
		})
	}
}

func TestToolsNameALostMajority(t *testing.T) {
	t.Parallel()
	addrs, confs := threeConfs(t)
	stops := startNodes(t, confs...)
	for _, stop := range stops[1:] {
		if err := stop(); err != nil {
			t.Fatal(err)
		}
	}
	// The remaining node leads until it notices that nobody follows.
	cl, err := kgo.NewClient(kgo.SeedBrokers(addrs[0]))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	for deadline := time.Now().Add(30 * time.Second); err == nil && time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		_, err = admin.AskQuorum(ctx, cl.SeedBrokers()[0])
		cancel()
	}
	var running sync.WaitGroup
	defer running.Wait()
	for line, want := range map[string]string{
		"cluster status": "have no majority", "doctor --json": `"no_majority"`, "cluster balance": "",
	} {
		running.Go(func() {
			if out, status := runLine(t, line+" -b "+addrs[0]); status != 1 || !strings.Contains(out, want) {
				t.Errorf("%s: status %d, want 1 and %q:\n%s", line, status, want, out)
			}
		})
	}
}
