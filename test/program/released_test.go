// SPDX-License-Identifier: Apache-2.0

// What released versions stored opens in this one, whole. For each release
// testdata/released has two directories that its program left behind, one after
// a clean stop and one after kill -9 (docs/formats/versions.md). From version 0.2 on,
// testdata/released/work has the files of the applications that belong to each.
// To add a release, build its program, and run this at its commit, because the test's own
// package streams writes the state of a Streams application:
//
//	RELEASED=COMMIT PROGRAM=/path/to/gregor go test -run TestReleasedData ./test/program
package program_test

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const releasedData = "testdata/released"

// Settings that would delete data by its age are off: the directories become older every day. An
// authorizer is on, so that there are ACLs.
var keepForever = []string{
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS",
	"offsets.retention.minutes=2147483647", "offsets.topic.num.partitions=2", "transaction.state.log.num.partitions=2",
	"log.cleaner.backoff.ms=100",
}

func TestReleasedData(t *testing.T) {
	t.Parallel()
	if addr := os.Getenv(counterEnv); addr != "" {
		runCounter(t, addr)
		return
	}
	if program := os.Getenv("PROGRAM"); program != "" {
		for _, end := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			makeReleased(t, os.Getenv("RELEASED"), program, end)
		}
	}
	archives, err := filepath.Glob(filepath.Join(releasedData, "*.tar.gz"))
	if err != nil || len(archives) < 2 {
		t.Fatalf("%d directories of released versions, %v", len(archives), err)
	}
	for _, path := range oneEndOfEach(t, archives) {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".tar.gz"), func(t *testing.T) {
			t.Parallel()
			if _, err := os.Stat(workArchive(path)); err == nil {
				openReleasedNode(t, path)
			} else {
				openReleasedBroker(t, path)
			}
		})
	}
}

func workArchive(archive string) string {
	return filepath.Join(releasedData, "work", filepath.Base(archive))
}

// openReleasedBroker checks a directory from before version 0.2. It does so twice, because the files
// that this version has written must open too.
func openReleasedBroker(t *testing.T, archive string) {
	p := newProcess(t, keepForever...)
	unpack(t, archive, p.dir)
	for restarts := range 2 {
		p.start()
		checkReleased(t, p.addr, "")
		if restarts == 0 && strings.HasPrefix(filepath.Base(archive), "c48a1ad") {
			fillReleasedSecurity(t, p.addr) // The first release had none.
		}
		wantRaisedLevel(t, p.addr)
		checkReleasedSecurity(t, p.addr)
		p.stop()
	}
}

// openReleasedNode does the same for later directories, with their services and applications.
func openReleasedNode(t *testing.T, archive string) {
	n := newReleasedNode(t)
	unpack(t, archive, n.dir)
	unpack(t, workArchive(archive), n.work)
	for restarts := range 2 {
		n.start()
		n.check(t, restarts)
		checkReleased(t, n.addr, laterTopics)
		checkReleasedSecurity(t, n.addr)
		n.stop()
	}
}

// laterTopics are the topics of a releasedNode that earlier directories do not have.
const laterTopics = "_schemas connect-configs connect-offsets connect-status jobs lines window-counts word-counts " +
	"word-count-counts-changelog word-count-counts-repartition word-count-window-counts-changelog word-count-window-counts-repartition"

// makeReleased starts a released program on a new directory, writes data, and packs the directory.
func makeReleased(t *testing.T, name, program string, end syscall.Signal) {
	t.Helper()
	n := newReleasedNode(t)
	n.program = program
	n.start()
	fillReleasedSecurity(t, n.addr)
	n.fill(t, end)
	fillReleased(t, n.addr)
	how := "killed"
	if end == syscall.SIGTERM {
		how = "stopped"
		n.stop()
	} else {
		n.kill()
	}
	archive := filepath.Join(releasedData, name+"-"+how+".tar.gz")
	pack(t, n.dir, archive)
	pack(t, n.work, workArchive(archive))
}

// The codecs in which the topic of the same name has ten records each.
var releasedCodecs = map[string]kgo.CompressionCodec{
	"none": kgo.NoCompression(), "gzip": kgo.GzipCompression(), "snappy": kgo.SnappyCompression(), "lz4": kgo.Lz4Compression(),
	"zstd": kgo.ZstdCompression(),
}

func fillReleased(t *testing.T, addr string) {
	t.Helper()
	ctx := within(t, time.Minute)
	cl := client(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	adm := kadm.NewClient(cl)
	forever := map[string]*string{"retention.ms": new("-1")}
	compacted := maps.Clone(forever)
	compacted["cleanup.policy"] = new("compact")
	compacted["min.cleanable.dirty.ratio"] = new("0.01")
	compacted["segment.bytes"] = new("1048576")
	for _, topic := range []string{"orders", "payments", "gone", "compacted", "none", "gzip", "snappy", "lz4", "zstd"} {
		configs := forever
		if topic == "compacted" {
			configs = compacted
		}
		if _, err := adm.CreateTopic(ctx, 2, 1, configs, topic); err != nil {
			t.Fatal(err)
		}
	}
	for i := range 100 { // two partitions, and a header on each record
		produceReleased(t, cl, &kgo.Record{
			Topic: "orders", Partition: int32(i % 2), Key: fmt.Append(nil, i), Value: fmt.Append(nil, "order ", i),
			Headers: []kgo.RecordHeader{{Key: "h", Value: fmt.Append(nil, i)}},
		})
	}
	for name, codec := range releasedCodecs {
		c := client(t, addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(codec))
		for i := range 10 {
			produceReleased(t, c, &kgo.Record{Topic: name, Value: fmt.Append(nil, strings.Repeat(name, 100), i)})
		}
	}
	for i := range 60 { // several segments, of which all but the last are cleaned
		produceReleased(t, cl, &kgo.Record{
			Topic: "compacted", Key: fmt.Append(nil, i%5), Value: fmt.Append(nil, strings.Repeat("x", 50_000), i),
		})
	}
	for _, commit := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort} {
		tx := client(t, addr, kgo.TransactionalID(fmt.Sprint("payments-", commit)), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err := tx.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		for i := range 10 {
			produceReleased(t, tx, &kgo.Record{Topic: "payments", Value: fmt.Append(nil, commit, " ", i)})
		}
		if err := tx.EndTransaction(ctx, commit); err != nil {
			t.Fatal(err)
		}
	}
	open := client(t, addr,
		kgo.TransactionalID("open"), kgo.TransactionTimeout(time.Second), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := open.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produceReleased(t, open, &kgo.Record{Topic: "payments", Partition: 1, Value: []byte("open")})
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: "orders", Partition: 1, At: 7, LeaderEpoch: -1, Metadata: "note"})
	if err := adm.CommitAllOffsets(ctx, "readers", offsets); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.DeleteTopic(ctx, "gone"); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "max.message.bytes", Value: new("2000000")}}, "orders"); err != nil {
		t.Fatal(err)
	}
	if _, err := adm.AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "log.segment.bytes", Value: new("2097152")}}); err != nil {
		t.Fatal(err)
	}
	for len(readReleased(t, addr, "compacted", 0)) == 60 { // until the log was compacted
		if ctx.Err() != nil {
			t.Fatal("nothing was compacted")
		}
	}
}

// fillReleasedSecurity adds what gregor.version 2 has brought.
func fillReleasedSecurity(t *testing.T, addr string) {
	t.Helper()
	ctx, adm := within(t, time.Minute), kadm.NewClient(client(t, addr))
	users, err := adm.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{
		{User: "alice", Mechanism: kadm.ScramSha256, Iterations: 4096, Password: "secret"},
	})
	if err == nil {
		err = users.Error()
	}
	if err != nil {
		t.Fatal(err)
	}
	quotas, err := adm.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
		Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}, {Type: "client-id"}},
		Ops:    []kadm.AlterClientQuotaOp{{Key: "producer_byte_rate", Value: 1e9}},
	}})
	if err != nil || len(quotas) != 1 || quotas[0].Err != nil {
		t.Fatal(quotas, err)
	}
	acls, err := adm.CreateACLs(ctx, releasedACL())
	if err != nil || len(acls) != 1 || acls[0].Err != nil {
		t.Fatal(acls, err)
	}
}

func releasedACL() *kadm.ACLBuilder {
	forAlice := kadm.NewACLs().Allow("User:alice").AllowHosts("*")
	return forAlice.Topics("orders").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead)
}

// wantRaisedLevel checks that the start has raised a low gregor.version, and no further.
func wantRaisedLevel(t *testing.T, addr string) {
	t.Helper()
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName, req.ClientSoftwareVersion = "test", "1"
	resp, err := req.RequestWith(within(t, time.Minute), client(t, addr))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.ContainsFunc(resp.FinalizedFeatures, func(f kmsg.ApiVersionsResponseFinalizedFeature) bool {
		return f.Name == "gregor.version" && f.MaxVersionLevel == 13
	}) {
		t.Errorf("the levels are %+v, want gregor.version=13", resp.FinalizedFeatures)
	}
}

func checkReleasedSecurity(t *testing.T, addr string) {
	t.Helper()
	ctx, adm := within(t, time.Minute), kadm.NewClient(client(t, addr))
	users, err := adm.DescribeUserSCRAMs(ctx)
	if a := users["alice"]; err != nil || len(users) != 1 || len(a.CredInfos) != 1 || a.CredInfos[0].Iterations != 4096 {
		t.Errorf("users: %+v, %v", users, err)
	}
	quotas, err := adm.DescribeClientQuotas(ctx, false, nil)
	if err != nil || len(quotas) != 1 || len(quotas[0].Entity) != 2 || len(quotas[0].Values) != 1 || quotas[0].Values[0].Value != 1e9 {
		t.Errorf("quotas: %+v, %v", quotas, err)
	}
	acls, err := adm.DescribeACLs(ctx, releasedACL())
	if err != nil || len(acls) != 1 || len(acls[0].Described) != 1 {
		t.Errorf("ACLs: %+v, %v", acls, err)
	}
}

func produceReleased(t *testing.T, cl *kgo.Client, r *kgo.Record) {
	t.Helper()
	if err := cl.ProduceSync(within(t, 30*time.Second), r).FirstErr(); err != nil {
		t.Fatal(err)
	}
}

func checkReleased(t *testing.T, addr, moreTopics string) {
	t.Helper()
	ctx := within(t, time.Minute)
	cl := client(t, addr)
	adm := kadm.NewClient(cl)

	topics, err := adm.ListTopics(ctx)
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Fields("compacted gzip lz4 none orders payments snappy zstd " + moreTopics)
	slices.Sort(want)
	if got := topics.Names(); !slices.Equal(got, want) {
		t.Errorf("the topics are %v, want %v", got, want)
	}
	for p := range int32(2) {
		got := readReleased(t, addr, "orders", p)
		for i, r := range got {
			n := 2*i + int(p)
			if r.Offset != int64(i) || string(r.Key) != fmt.Sprint(n) || string(r.Value) != fmt.Sprint("order ", n) ||
				len(r.Headers) != 1 || string(r.Headers[0].Value) != fmt.Sprint(n) {
				t.Errorf("orders-%d at %d: %+v", p, i, r)
			}
		}
		if len(got) != 50 {
			t.Errorf("orders-%d has %d records", p, len(got))
		}
	}
	for name := range releasedCodecs {
		got := readReleased(t, addr, name, 0)
		for i, r := range got {
			if string(r.Value) != strings.Repeat(name, 100)+fmt.Sprint(i) {
				t.Errorf("%s at %d: %q", name, i, r.Value)
			}
		}
		if len(got) != 10 {
			t.Errorf("%s has %d records", name, len(got))
		}
	}
	latest := map[string]string{}
	for _, r := range readReleased(t, addr, "compacted", 0) {
		latest[string(r.Key)] = strings.TrimLeft(string(r.Value), "x")
	}
	if want := map[string]string{"0": "55", "1": "56", "2": "57", "3": "58", "4": "59"}; !maps.Equal(latest, want) {
		t.Errorf("compacted: %v", latest)
	}
	paid := readReleased(t, addr, "payments", 0)
	if len(paid) != 10 || !strings.HasPrefix(string(paid[0].Value), fmt.Sprint(kgo.TryCommit)) {
		t.Errorf("committed payments: %d", len(paid))
	}
	if open := readReleased(t, addr, "payments", 1); len(open) != 0 {
		t.Errorf("the open transaction shows %q", open[0].Value)
	}

	offsets, err := adm.FetchOffsets(ctx, "readers")
	if o, ok := offsets.Lookup("orders", 1); err != nil || !ok || o.At != 7 || o.Metadata != "note" {
		t.Errorf("offset of the group: %+v, %v", o, err)
	}
	for key, want := range map[string]string{"max.message.bytes": "2000000", "retention.ms": "-1", "segment.bytes": "2097152"} {
		configs, err := adm.DescribeTopicConfigs(ctx, "orders")
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, c := range configs[0].Configs {
			if c.Key == key {
				got = c.MaybeValue()
			}
		}
		if got != want {
			t.Errorf("%s of orders is %s, want %s", key, got, want)
		}
	}

	// It can be written to, also by the same transactional id.
	tx := client(t, addr, kgo.TransactionalID("open"), kgo.DefaultProduceTopic("payments"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	if err := tx.BeginTransaction(); err != nil {
		t.Fatal(err)
	}
	produceReleased(t, tx, &kgo.Record{Topic: "payments", Partition: 1, Value: []byte("aborted too")})
	if err := tx.EndTransaction(ctx, kgo.TryAbort); err != nil {
		t.Fatal(err)
	}
}

// readReleased reads the committed records of a partition up to its last stable
// offset.
func readReleased(t *testing.T, addr, topic string, partition int32) []*kgo.Record {
	t.Helper()
	ctx := within(t, time.Minute)
	cl := client(t, addr, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords(),
		kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {partition: kgo.NewOffset().AtStart()}}))
	adm := kadm.NewClient(cl)
	end := int64(-1)
	for end < 0 { // an open transaction ends by its timeout
		stable, err := adm.ListCommittedOffsets(ctx, topic)
		if err != nil {
			t.Fatal(err)
		}
		all, err := adm.ListEndOffsets(ctx, topic)
		if err != nil {
			t.Fatal(err)
		}
		s, _ := stable.Lookup(topic, partition)
		if a, _ := all.Lookup(topic, partition); s.Err == nil && a.Err == nil && s.Offset == a.Offset {
			end = s.Offset
		}
	}
	var out []*kgo.Record
	for at := int64(0); at < end; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err0(); errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("%s-%d: %d of %d read", topic, partition, at, end)
		}
		fetches.EachRecord(func(r *kgo.Record) {
			at = r.Offset + 1
			if !r.Attrs.IsControl() {
				out = append(out, r)
			}
		})
	}
	return out
}

func pack(t *testing.T, dir, to string) {
	t.Helper()
	f, err := os.Create(to)
	if err != nil {
		t.Fatal(err)
	}
	z, _ := gzip.NewWriterLevel(f, gzip.BestCompression)
	w := tar.NewWriter(z)
	if err := w.AddFS(os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(w.Close(), z.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
}

func unpack(t *testing.T, from, dir string) {
	t.Helper()
	f, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = root.Close() }()
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		if err == nil && h.FileInfo().IsDir() {
			if err = root.Mkdir(strings.TrimSuffix(h.Name, "/"), 0o755); errors.Is(err, fs.ErrExist) {
				err = nil
			}
		} else if err == nil {
			var out *os.File
			if out, err = root.Create(h.Name); err == nil {
				_, err = io.Copy(out, r)
				err = errors.Join(err, out.Close())
			}
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}
