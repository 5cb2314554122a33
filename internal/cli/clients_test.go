// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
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
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"gregor/broker/brokertest"
	"gregor/broker/services"
	"gregor/connect/file"
	"gregor/internal/broker/access/audit"
	"gregor/internal/client/clientlist"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/everynode"
)

func namedClient(t *testing.T, address, id string, more ...kgo.Opt) *kgo.Client {
	more = append(more, kgo.SeedBrokers(address), kgo.ClientID(id), kgo.ProducerBatchCompression(kgo.NoCompression()))
	cl := assert.Must(kgo.NewClient(more...))
	t.Cleanup(cl.Close)
	return cl
}

func sendTooMuch(t *testing.T, cl *kgo.Client) {
	err := cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: make([]byte, 50000)}).FirstErr()
	assert.Equal(t, fmt.Sprint("whether the record is too large, with the error ", err), errors.Is(err, kerr.MessageTooLarge), true)
}

// onTerminal returns both outputs with single spaces, and the status.
func (t terminal) onTerminal(answer, line string) string {
	var out bytes.Buffer
	args := append(strings.Fields("gregor "+line), t.flags...)
	status := Main(t.Context(), args, &Env{In: strings.NewReader(answer), Out: &out, Err: &out, Prompt: true})
	return fmt.Sprint(strings.Join(strings.Fields(out.String()), " "), " status ", status)
}

func (t terminal) await(line, pattern string) {
	t.Helper()
	await.Match(t, func() string { return t.onTerminal("", line) }, pattern)
}

func (t terminal) clients(flags string) (list clientlist.List) {
	t.Helper()
	assert.NoError(t, json.Unmarshal([]byte(t.expect("", "clients --json "+flags, 0, "")), &list))
	return list
}

func TestClientsOfAWholeCluster(t *testing.T) {
	t.Parallel()
	c := brokertest.StartCluster(t, 3, brokertest.FastDefaults())
	c.Topic("orders", 3, "max.message.bytes=20000")
	c.Topic("quiet", 1)
	c.Topic("jobs", 1)
	address := c.Addrs()[0]
	user := terminal{t, []string{"-b", address}}

	shop := namedClient(t, address, "shop\n\x1b[2J", kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.SoftwareNameAndVersion("till", "1.2"))
	for p := range int32(3) {
		assert.NoError(t, shop.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: p, Value: make([]byte, 1000)}).FirstErr())
	}
	shop.Close()
	export := namedClient(t, address, "export")
	sendTooMuch(t, export)
	peek := namedClient(t, address, "peek", kgo.ConsumeTopics("orders", "quiet"))
	for read := 0; read < 3 && t.Context().Err() == nil; {
		read += peek.PollFetches(t.Context()).NumRecords()
	}
	worker := namedClient(t, address, "worker", kgo.ShareGroup("workers"), kgo.ConsumeTopics("jobs"))
	go worker.PollFetches(t.Context())

	user.await("clients", `peek kgo \S+ \d+ \S+ - - - orders, quiet 3.1 KiB`)
	user.await("clients", `shop\S+ till 1.2 0 \S+ orders 3.1 KiB 1(.0)? KiB - - - -`)
	user.await("clients --topic jobs", `worker kgo .* jobs`)
	assert.Equal(t, "whether a client id reaches the terminal", strings.Contains(user.expect("", "clients", 0, "Brokers count"), "\x1b"), false)

	list := user.clients("")
	var ids []string
	for _, client := range list.Clients {
		ids = append(ids, client.ClientID)
	}
	assert.Equal(t, fmt.Sprintf("whether a node is among %q", ids), slices.ContainsFunc(ids, func(id string) bool {
		return strings.HasPrefix(id, "node-") || strings.HasPrefix(id, "broker-") || id == ""
	}), false)
	assert.Equal(t, "complete", list.Complete, true)
	of := func(id string) clientlist.Client {
		return list.Clients[slices.IndexFunc(ids, func(s string) bool { return strings.HasPrefix(s, id) })]
	}
	assert.Equal(t, "bytes read", of("peek").Read, of("shop").Written)
	assert.Equal(t, "refusals of the share consumer", len(of("worker").Refusals), 0)
	user.expect("", "clients --user ANONYMOUS", 0, "(a node)")

	refused := user.expect("", "clients --refused", 0, "export MESSAGE_TOO_LARGE Produce orders 1 ")
	assert.Equal(t, "whether --refused lists a reader", strings.Contains(refused, "peek"), false)
	user.await("topic show orders --clients", `producer "shop\S+ id \d+" till 1.2 .* producer export kgo .* MESSAGE_TOO_LARGE \(1\) reader peek `)
	user.expect("", "topic show quiet", 0, "readers without a group: peek (user ANONYMOUS at 127.0.0.1, connected)")
	user.expect("", "topic delete quiet --dry-run", 0, "No group reads the topic. Readers without a group: peek (")
	plan := user.expect("", "topic delete jobs --dry-run", 0, "being read by workers")
	assert.Equal(t, "whether a member is a reader without a group", strings.Contains(plan, "without a group"), false)
	user.expect("", "clients --topic *", 2, "the name of one topic")

	c.Broker(3).Stop()
	user.await("clients", "The clients of broker 3 are unknown")
	assert.Equal(t, "complete without a broker", user.clients("").Complete, false)
}

func TestClientsAndRights(t *testing.T) {
	t.Parallel()
	_, root, sasl := startWithLogins(t)
	root.expect("", "topic create orders", 0, "")
	root.expect("", "topic create salaries", 0, "")
	for _, name := range []string{"ann", "bob", "idle"} {
		root.expect("secret\n", "user add "+name, 0, "")
	}
	ann, bob := loggedIn(t, sasl, "ann", "secret"), loggedIn(t, sasl, "bob", "secret")
	root.expect("", "acl add bob write --topic orders --topic salaries", 0, "")
	bob.expect("a\n", "produce orders", 0, "")
	bob.expect("a\n", "produce salaries", 0, "")
	bob.expect("a\n", "produce payroll", 1, "")
	loggedIn(t, sasl, "hunter2", "x").expect("", "topic list", 1, "")

	ann.expect("", "clients", 1, "lacks Describe on the cluster")
	root.expect("", "acl add ann describe --cluster", 0, "")
	root.expect("", "acl add ann read --topic orders", 0, "")
	ann.expect("", "clients --topic salaries", 1, "lacks Read on the topic")
	seen := ann.expect("", "clients --json", 0, "leave out the topics that this user may not read")
	for word, want := range map[string]bool{"orders": true, `"bob"`: true, "salaries": false, "payroll": false, "hunter2": false} {
		assert.Equal(t, "whether ann sees "+word, strings.Contains(seen, word), want)
	}
	root.expect("", "clients --user bob", 0, "TOPIC_AUTHORIZATION_FAILED Metadata payroll")
	root.await("clients", `FAILED LOGINS LAST 127.0.0.1 SASL_PLAINTEXT [1-9]`)
	assert.Equal(t, "whether the typed name is listed", strings.Contains(root.expect("", "clients --json", 0, ""), "hunter2"), false)

	root.await("user delete bob", `These use the user bob: writer gregor-cli \(user bob at 127.0.0.1, last seen .* Delete bob\? .*nothing was deleted status 1`)
	// The brokers have only just started, so an empty list proves nothing.
	root.await("user delete idle", `^No client or connector is known to use the user idle. Brokers count .* ago. Delete idle\? .*status 1`)
	assert.Equal(t, "whether yes deletes", strings.HasSuffix(root.onTerminal("y\n", "user delete bob"), "deleted bob status 0"), true)
	assert.Equal(t, "--yes", root.onTerminal("", "user delete ann --yes"), "deleted ann status 0")
	root.expect("", "topic copy orders orders-2", 0, "rights are not copied: the ACLs of orders stay behind")
}

func TestDeletingATopicThatIsInUse(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.With(services.All(file.Plugins()...)),
		brokertest.Override("gregor.http.listener=127.0.0.1:0"),
		brokertest.FastDefaults(), brokertest.Override("connect.enable=true"), brokertest.Override("connect.offset.storage.partitions=1"),
		brokertest.Override("connect.status.storage.partitions=1"))
	user, worker := terminal{t, []string{"-b", b.Addr()}}, terminal{t, []string{"--url", b.URL("connect")}}
	for _, topic := range []string{"orders", "unused", "scripted"} {
		b.Topic(topic, 1)
	}
	shop := namedClient(t, b.Addr(), "shop")
	assert.NoError(t, shop.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "scripted"}).FirstErr())
	worker.await("connect create archive connector.class=file-sink topics=orders file="+filepath.Join(t.TempDir(), "out"), "status 0$")
	worker.expect("", "connect stop archive", 0, "")

	user.await("topic delete orders unused",
		`^These use the topic orders: connector archive .*writer shop \(user ANONYMOUS at 127.0.0.1, connected\).* Delete orders, unused\? .*nothing was deleted status 1`)
	user.expect("", "topic show orders", 0, "")
	user.await("topic delete unused", `^No client or connector is known to use the topic unused. Brokers count .* Delete unused\? .*status 1`)
	assert.Equal(t, "whether a missing topic is asked about", strings.Contains(user.onTerminal("", "topic delete missing"), "[y/N]"), false)

	worker.await("connect create all connector.class=file-sink topics.regex=late-.* file="+filepath.Join(t.TempDir(), "out"), "status 0$")
	worker.expect("", "connect stop all", 0, "")
	b.Topic("late-1", 1)
	user.await("topic delete late-1", `^These use the topic late-1: connector all `)
	user.expect("", "topic delete scripted", 0, "deleted scripted")
	script := &Env{In: strings.NewReader(""), Out: io.Discard, Err: io.Discard, Terminal: true, Prompt: true, Script: true}
	status := Main(t.Context(), []string{"gregor", "topic", "delete", "unused", "-b", b.Addr()}, script)
	assert.Equal(t, "the status in a script on a terminal", status, 0)
	copied := user.onTerminal("", "topic copy orders copy")
	assert.Equal(t, "whether an open cluster has a note about rights", strings.Contains(copied, "rights"), false)
	answered := user.onTerminal("yes\n", "topic delete orders")
	assert.Equal(t, "whether yes deletes", strings.HasSuffix(answered, "deleted orders status 0"), true)
}

func TestDoctorNamesARefusedProducer(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic("orders", 1, "max.message.bytes=2000")
	user := terminal{t, []string{"-b", b.Addr()}}
	send := func() {
		export := namedClient(t, b.Addr(), "nightly-export")
		defer export.Close()
		sendTooMuch(t, export)
	}
	send()
	send()
	time.Sleep(10 * time.Second) // The cause needs refusals over that time.
	send()
	user.await("doctor", `Topic orders keeps refusing records. The brokers have answered nightly-export \(user ANONYMOUS at 127.0.0.1\) 3 times`)
}

// Clients ask for a topic's partitions and for a producer id first. If that is denied, they never send a batch.
func TestDoctorNamesAProducerThatIsDeniedBeforeItSends(t *testing.T) {
	t.Parallel()
	_, root, sasl := startWithLogins(t)
	root.expect("", "topic create orders", 0, "")
	root.expect("secret\n", "user add bob", 0, "")
	bob := namedClient(t, sasl, "shop", kgo.SASL(scram.Auth{User: "bob", Pass: "secret"}.AsSha512Mechanism()))
	for _, pause := range []time.Duration{0, 0, 10 * time.Second} { // The cause needs refusals over that time.
		time.Sleep(pause)
		assert.Must((&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: new("orders")}}}).RequestWith(t.Context(), bob))
		assert.Must(kmsg.NewPtrInitProducerIDRequest().RequestWith(t.Context(), bob))
	}
	const answered = `The brokers have answered shop \(user bob at 127.0.0.1\) \d+ times with `
	root.await("doctor", `Topic orders keeps refusing clients. `+answered+`TOPIC_AUTHORIZATION_FAILED`)
	root.await("doctor", `Brokers keep refusing producers. `+answered+`CLUSTER_AUTHORIZATION_FAILED`)
}

func TestAQuotaIsNamedAsTheReasonOfALag(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.FastDefaults())
	b.Topic("orders", 1)
	user := terminal{t, []string{"-b", b.Addr()}}
	shop := namedClient(t, b.Addr(), "shop")
	for range 5 {
		record := &kgo.Record{Topic: "orders", Value: make([]byte, 50000), Timestamp: time.Now().Add(-time.Hour)}
		assert.NoError(t, shop.ProduceSync(t.Context(), record).FirstErr())
	}
	user.expect("", "quota set --client billing consumer_byte_rate=100", 0, "")

	for _, id := range []string{"billing", "stuck"} {
		// The member cannot commit itself: while franz-go waits to send a throttled fetch, it sends no other request to that broker.
		everynode.CommitOffsets(t, shop, id, kadm.Offsets{"orders": {0: {Topic: "orders", At: 1, LeaderEpoch: -1}}})
		cl := namedClient(t, b.Addr(), id, kgo.ConsumerGroup(id), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
		assert.NoError(t, cl.PollRecords(t.Context(), 1).Err())
	}
	user.await("group show billing --tolerance 1s", "throttled: orders-0: .* the quota consumer_byte_rate=100 of client id billing")
	user.await("group show stuck --tolerance 1s", "stuck: orders-0: the group has not advanced")
	user.await("doctor", "A quota holds group billing back. .* consumer_byte_rate=100 of client id billing")
	list := user.clients("--topic orders")
	assert.Equal(t, "whether billing was throttled", list.Clients[0].ClientID == "billing" && list.Clients[0].ThrottledMillis > 0, true)
}

func TestTheAuditLogHasMovesAndNoOrdinaryCommits(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "audit.log")
	b := brokertest.Start(t, brokertest.FastDefaults(), brokertest.Override("gregor.audit.file="+log))
	b.Topic("orders", 1)
	user := terminal{t, []string{"-b", b.Addr()}}
	user.expect(strings.Repeat("a\n", 20), "produce orders", 0, "")

	known := 0
	expect := func(what string, want ...string) {
		t.Helper()
		var all []string
		for line := range bytes.Lines(assert.Must(os.ReadFile(log))) {
			var r audit.Record
			assert.NoError(t, json.Unmarshal(line, &r))
			if r.ResourceType == "group" {
				all = append(all, strings.TrimSpace(strings.Join([]string{r.Client.ID, r.Request, r.Resource, r.Detail}, " ")))
			}
		}
		assert.Equal(t, "records after "+what, strings.Join(all[known:], "; "), strings.Join(want, "; "))
		known = len(all)
	}
	commit := func(cl *kgo.Client, group string, offsets ...int64) {
		for _, at := range offsets {
			everynode.CommitOffsets(t, cl, group, kadm.Offsets{"orders": {0: {Topic: "orders", At: at, LeaderEpoch: -1}}})
		}
	}

	flink := namedClient(t, b.Addr(), "flink")
	commit(flink, "alone", 1, 2, 2, 5)
	user.expect("", "consume orders --group billing -n 5", 0, "")
	user.expect("", "consume orders --group billing -n 5", 0, "")
	expect("ordinary commits")

	member := namedClient(t, b.Addr(), "member", kgo.ConsumerGroup("busy"), kgo.ConsumeTopics("orders"))
	member.PollRecords(t.Context(), 1)
	err := kadm.NewClient(flink).CommitAllOffsets(t.Context(), "busy", kadm.Offsets{"orders": {0: {Topic: "orders", At: 7}}})
	assert.Equal(t, fmt.Sprint("whether a group with members refuses a commit: ", err), errors.Is(err, kerr.UnknownMemberID), true)
	member.Close()

	user.expect("", "group seek alone -t orders --to 9 --execute", 0, "")
	expect("a skip", "gregor-cli OffsetCommit alone offsets of orders: partition 0 from 5 to 9")
	commit(flink, "alone", 10, 3, 4)
	expect("a rewind", "flink OffsetCommit alone offsets of orders: partition 0 from 10 to 3")
	commit(flink, "billing", 11, 12, 13)
	expect("commits in the place of members", "flink OffsetCommit billing offsets of orders: partition 0 from 10 to 11")

	_, errs, status := typed(t.Context(), nil, "kafka-consumer-groups --group alone --topic orders --reset-offsets --to-latest --execute --bootstrap-server "+b.Addr())
	assert.Equal(t, "the status of kafka-consumer-groups, with "+errs, status, 0)
	user.expect("", "group delete billing", 0, "")
	expect("Kafka's tool and a deletion", "kgo OffsetCommit alone offsets of orders: partition 0 from 4 to 20", "gregor-cli DeleteGroups billing")

	b.Stop() // That writes the records of refused requests, which wait until they can be counted together.
	expect("the commit that the group with members has refused")
}
