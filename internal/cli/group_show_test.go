// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// groupRig runs commands and clients against a broker.
type groupRig struct {
	*brokertest.Broker
	addr string
	t    *testing.T
	ctx  context.Context
}

func startRig(ctx context.Context, t *testing.T, opts ...brokertest.Option) *groupRig {
	t.Helper()
	b := brokertest.Start(t, opts...)
	return &groupRig{Broker: b, addr: b.Addr(), t: t, ctx: ctx}
}

func newGroupRig(t *testing.T, settings ...string) *groupRig {
	t.Helper()
	opts := []brokertest.Option{brokertest.Override("group.initial.rebalance.delay.ms=0")}
	for _, s := range settings {
		opts = append(opts, brokertest.Override(s))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	return startRig(ctx, t, opts...)
}

// run returns the status and the words of standard output and standard error.
func (r *groupRig) run(command string) string {
	flag := " -b "
	if strings.HasPrefix(command, "kafka-") {
		flag = " --bootstrap-server "
	}
	out, errs, status := typed(r.ctx, nil, command+flag+r.addr)
	return strings.Join(strings.Fields(fmt.Sprint(status, ": ", out, " ", errs)), " ")
}

func (r *groupRig) expect(command, pattern string) {
	r.t.Helper()
	if got := r.run(command); !regexp.MustCompile("^" + pattern).MatchString(got) {
		r.t.Fatalf("%s\n got %s\nwant %s", command, got, pattern)
	}
}

// await repeats a command until its result matches. It is for commands that change nothing.
func (r *groupRig) await(command, pattern string) {
	r.t.Helper()
	want := regexp.MustCompile("^" + pattern)
	err := await.Success(time.Minute, func() error {
		if got := r.run(command); !want.MatchString(got) {
			return fmt.Errorf("got %s", got)
		}
		return nil
	})
	if err != nil {
		r.t.Fatalf("%s\n%v\nwant %s", command, err, pattern)
	}
}

func (r *groupRig) client(opts ...kgo.Opt) *kgo.Client {
	r.t.Helper()
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(r.addr), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	assert.NoError(r.t, err)
	r.t.Cleanup(cl.Close)
	return cl
}

// produce writes records that are two hours old to partition 0.
func (r *groupRig) produce(cl *kgo.Client, topic string, values ...string) {
	r.t.Helper()
	for _, v := range values {
		record := &kgo.Record{Topic: topic, Value: []byte(v), Timestamp: time.Now().Add(-2 * time.Hour)}
		assert.NoError(r.t, cl.ProduceSync(r.ctx, record).FirstErr())
	}
}

func TestGroupShowExplainsLag(t *testing.T) {
	t.Parallel()
	admin, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	r := newGroupRig(t, "gregor.http.listener="+admin)
	r.Topic("orders", 1)
	r.produce(r.client(), "orders", "a", "b")
	r.expect("group seek billing --to start -t orders", "0: .* orders 0 -1 0 billing is created as .* nothing is changed")
	r.expect("group show billing", "1: gregor: there is no group billing")
	r.expect("group seek billing --to start -t orders --execute", "0:")
	r.await("group show billing --tolerance 1ms", `0: .* orders 0 0 2 2 2h\S+ unassigned classic group billing is Empty`)
	r.expect("group show billing --tolerance 3h --json", `0: .*"lag": 2, "lag_seconds": 7\d\d\d, "verdict": "ok"`)

	member := r.client(kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.ClientID("till\x1b"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	consumeOne := func() { assert.NoError(r.t, member.CommitRecords(r.ctx, member.PollRecords(r.ctx, 1).Records()...)) }
	consumeOne()
	r.expect("group show billing --tolerance 1h", `0: .* slow: orders-0: .* REBALANCE .*\(client till\\x1b at /127.0.0.1\): joined.* orders-0$`)
	r.await("group show billing --tolerance 1ms --watch 1ms", "0: .* stuck: orders-0: .* from offset 1 .* 0.0 consumed")
	r.expect("group seek billing --to end", "0: .* orders 0 1 2 skips 1")
	r.expect("group seek billing --to end --execute", "1: gregor: billing has 1 member")
	r.expect("group seek billing --to soon", "2: gregor: --to soon")
	consumeOne()

	mover := r.client(kgo.TransactionalID("mover"), kgo.TransactionTimeout(10*time.Minute))
	assert.NoError(r.t, mover.BeginTransaction())
	r.produce(mover, "orders", "c")
	r.await("group show billing", "0: .* transaction: orders-0: .* at offset 2: that of mover")
	assert.NoError(r.t, mover.EndTransaction(r.ctx, kgo.TryCommit))
	consumeOne()
	r.await("group show billing --tolerance 1ms", `0: .* orders 0 3 4 1 \S+ \S+ 0s ok`) // only the marker is left

	req, err := http.NewRequestWithContext(r.ctx, http.MethodGet, "http://"+admin+"/metrics", nil)
	assert.NoError(r.t, err)
	resp, err := http.DefaultClient.Do(req)
	assert.NoError(r.t, err)
	defer func() { _ = resp.Body.Close() }()
	page, err := io.ReadAll(resp.Body)
	assert.NoError(r.t, err)
	for _, name := range []string{"rebalances", "rebalance_moved_partitions"} {
		if want := "gregor_group_" + name + `_total{cause="joined",type="classic"} 1`; !strings.Contains(string(page), want) {
			t.Errorf("the metrics lack %s", want)
		}
	}
}

func TestGroupActivityNeedsPermissions(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found=true")
	r.Topic("salaries", 1)
	cl := r.client()
	r.produce(cl, "salaries", "a", "b")
	r.expect("consume salaries -g payroll -n 1", "0: a")
	mentions := func(word string) int {
		a, err := admin.GroupActivity(r.ctx, cl, "payroll")
		assert.NoError(r.t, err)
		return strings.Count(fmt.Sprint(a), word)
	}
	if n := mentions("salaries"); n < 2 {
		t.Fatalf("the topic is named %d times, want a move and a commit", n)
	}
	r.expect("acl add ANONYMOUS describe --topic salaries", "0:")
	r.await("group show payroll --tolerance 1h", "0: .* salaries 0 1 2 1 - behind")
	r.expect("acl add ANONYMOUS describe --topic salaries --deny", "0:")
	r.await("group show payroll", "0: .* lags by 0 records")
	if mentions("salaries") > 0 || mentions("joined") == 0 {
		t.Error("want the rebalances without the name of the topic")
	}
	r.expect("acl add alice read --group payroll", "0:")
	r.await("group show payroll", "1: .*Group authorization failed")
}

func TestOffsetBeyondTheEndIsNamedWithoutFailing(t *testing.T) {
	t.Parallel()
	r := newGroupRig(t, "offsets.topic.num.partitions=1")
	r.Topic("orders", 1)
	r.Topic("billing-sums-changelog", 1)
	cl := r.client()
	r.produce(cl, "orders", "a", "b")
	r.expect("group seek billing --to end -t orders --execute", "0:")
	r.expect("group show billing --json", `0: .*"verdict": "ok"`)
	healthy, _, _ := strings.Cut(r.run("doctor"), ":")

	assert.NoError(t, admin.SetOffsets(r.ctx, cl, "billing", false, map[client.TopicPartition]int64{{Topic: "orders"}: 900}))
	r.expect("group show billing", "0: .* orders 0 900 2 0 .* beyond_end: orders-0: .* 900 is beyond the end of the log at 2")
	for _, command := range []string{"group show billing", "group list", "streams list", "streams describe billing"} {
		r.expect(command, "0: .* 1 partition whose committed offset is beyond the end")
		r.expect(command+" --json", `0: .*"lag": 0,.*"beyond_end_partitions": 1`)
	}

	const remedy = "group seek billing --topic orders --partition 0 --to start"
	r.await("doctor", healthy+": .*group_beyond_end.*gregor "+remedy)
	r.expect(remedy+" --execute", "0:")
	r.expect("group show billing --tolerance 3h --json", `0: .*"lag": 2, .*"verdict": "ok"`)
}
