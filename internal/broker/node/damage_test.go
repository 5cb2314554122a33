// SPDX-License-Identifier: Apache-2.0

// Goal: records of an internal topic that are lost for good cost what they said,
// and no more. Method: a node alone, stopped or killed; a byte of its log flipped
// in between; clients as before.
package node

import (
	"context"
	"encoding/json"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/extension"
)

// batches reads the batches of the first segment of a log, with their places.
func batches(t *testing.T, fs vfs.FS, log string) (path string, all []batch.View, at []int) {
	t.Helper()
	path = "/data/" + log + "/00000000000000000000.log"
	b, err := vfs.ReadFile(fs, path)
	if err != nil {
		t.Fatal(err)
	}
	for rest := b; ; {
		pos := len(b) - len(rest)
		v, next, err := batch.Next(rest)
		if err != nil {
			return path, all, at // zeroes written ahead
		}
		all, at, rest = append(all, v), append(at, pos), next
	}
}

// spoil flips the last byte of the batches that which names.
func spoil(t *testing.T, fs vfs.FS, log string, which func(i int, v batch.View, all []batch.View) bool) (offsets []int64) {
	t.Helper()
	path, all, at := batches(t, fs, log)
	f, err := fs.OpenRW(path)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for i, v := range all {
		if which(i, v, all) {
			if _, err := f.WriteAt([]byte{v[len(v)-1] ^ 1}, int64(at[i]+len(v)-1)); err != nil {
				t.Fatal(err)
			}
			offsets = append(offsets, v.BaseOffset())
		}
	}
	if len(offsets) == 0 {
		t.Fatalf("%s: nothing to spoil among %d batches", log, len(all))
	}
	return offsets
}

// troubles asks as the tools do.
func troubles(t *testing.T, cl *kgo.Client, req kmsg.Request, tags *kmsg.Tags) (got []extension.CoordinatorProblem) {
	t.Helper()
	tags.Set(10000, nil)
	resp, err := cl.SeedBrokers()[0].Request(t.Context(), req)
	if err != nil {
		t.Fatal(err)
	}
	read := func(_ uint32, b []byte) {
		if err := json.Unmarshal(b, &got); err != nil {
			t.Error(err)
		}
	}
	switch r := resp.(type) {
	case *kmsg.ListGroupsResponse:
		r.UnknownTags.Each(read)
	case *kmsg.ListTransactionsResponse:
		r.UnknownTags.Each(read)
	}
	return got
}

func TestDamagedOffsets(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
	defer cancel()
	mem := vfs.NewMem()
	n := start(t, mem, "/data", "offsets.topic.num.partitions=1")
	cl := client(t, n)
	adm := kadm.NewClient(cl)
	if _, err := adm.CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
		t.Fatal(err)
	}
	commit := func(group string, at int64) {
		t.Helper()
		o := kadm.Offsets{}
		o.Add(kadm.Offset{Topic: "t", At: at, LeaderEpoch: -1})
		if err := adm.CommitAllOffsets(ctx, group, o); err != nil {
			t.Fatal(err)
		}
	}
	committed := func(group string) int64 {
		t.Helper()
		o, err := adm.FetchOffsets(ctx, group)
		if err != nil {
			t.Fatal(err)
		}
		x, _ := o.Lookup("t", 0)
		return x.At
	}
	commit("a", 1)
	commit("b", 1)
	commit("a", 2)
	commit("b", 2)
	cl.Close()
	stop(t, n)
	lost := spoil(t, mem, "__consumer_offsets-0", func(i int, _ batch.View, all []batch.View) bool { return i == len(all)-2 }) // a's second
	n = start(t, mem, "/data", "offsets.topic.num.partitions=1")
	defer stop(t, n)
	cl = client(t, n)
	adm = kadm.NewClient(cl)
	if a, b := committed("a"), committed("b"); a != 1 || b != 2 {
		t.Errorf("a is at %d, b at %d", a, b)
	}
	commit("a", 3)
	if a := committed("a"); a != 3 {
		t.Errorf("a is at %d", a)
	}
	req := kmsg.NewPtrListGroupsRequest()
	got := troubles(t, cl, req, &req.UnknownTags)
	if len(got) != 1 || got[0].Topic != "__consumer_offsets" || len(got[0].Lost) != 1 || got[0].Lost[0].From != lost[0] ||
		got[0].Lost[0].Next != lost[0]+1 {
		t.Errorf("told %+v, lost %v", got, lost)
	}
	if m := n.coordination.coordinatorLoadProblems(); len(m) != 1 || m[0].Lost != 1 {
		t.Errorf("metrics tell %+v", m)
	}
}

// Transactions whose records are lost end all the same, whole, in every partition.
func TestDamagedTransactions(t *testing.T) {
	t.Parallel()
	last := func(k int) func(int, batch.View, []batch.View) bool {
		return func(i int, _ batch.View, all []batch.View) bool { return i >= len(all)-k }
	}
	for _, c := range []struct {
		name      string
		spoiled   func(i int, v batch.View, all []batch.View) bool
		marked    bool // one partition has its marker already: commit
		committed int  // records that readers of committed ones see
	}{
		{"the last partition", last(1), false, 0},
		{"all partitions", last(2), false, 0},
		{"everything", func(int, batch.View, []batch.View) bool { return true }, false, 0},
		{"the decision, after the first marker", last(1), true, 2},
		{"everything, after the first marker", func(int, batch.View, []batch.View) bool { return true }, true, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
			defer cancel()
			mem := vfs.NewMem()
			n := start(t, mem, "/data", "transaction.state.log.num.partitions=1")
			cl := client(t, n)
			if _, err := kadm.NewClient(cl).CreateTopic(ctx, 2, 1, nil, "t"); err != nil {
				t.Fatal(err)
			}
			transact := func(n *Node) *kgo.Client {
				x := client(t, n, kgo.TransactionalID("x"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
				if err := x.BeginTransaction(); err != nil {
					t.Fatal(err)
				}
				for i := range int32(2) {
					if err := x.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: i, Value: []byte("v")}).FirstErr(); err != nil {
						t.Fatal(err)
					}
				}
				return x
			}
			transact(n)
			if c.marked {
				ps, err := n.replicas.table.Named("t", 0).Producers()
				if err != nil || len(ps) != 1 {
					t.Fatal(ps, err)
				}
				req := kmsg.NewPtrWriteTxnMarkersRequest()
				req.Version = 1
				m := kmsg.NewWriteTxnMarkersRequestMarker()
				m.ProducerID, m.ProducerEpoch, m.Committed = ps[0].ProducerID, ps[0].Epoch+1, true
				m.Topics = []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "t", Partitions: []int32{0}}}
				req.Markers = append(req.Markers, m)
				n.coordination.markerAPI.Write(ctx, req)
			}
			stop(t, n)
			spoil(t, mem, "__transaction_state-0", c.spoiled)
			n = start(t, mem, "/data", "transaction.state.log.num.partitions=1")
			defer stop(t, n)
			for i := range int32(2) {
				p := n.replicas.table.Named("t", i)
				for p.LastStable() < p.LogEnd() {
					select {
					case <-ctx.Done():
						t.Fatalf("partition %d: stable to %d of %d", i, p.LastStable(), p.LogEnd())
					case <-time.After(time.Millisecond):
					}
				}
			}
			// The id goes on, and what it writes next ends as its client says.
			if err := transact(n).EndTransaction(ctx, kgo.TryCommit); err != nil {
				t.Error(err)
			}
			r := client(t, n, kgo.ConsumeTopics("t"), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
				kgo.FetchIsolationLevel(kgo.ReadCommitted()))
			seen := map[int32]int{}
			for want := c.committed + 2; seen[0]+seen[1] < want; {
				f := r.PollFetches(ctx)
				if err := f.Err(); err != nil {
					t.Fatalf("read %v of %d: %v", seen, want, err)
				}
				f.EachRecord(func(r *kgo.Record) { seen[r.Partition]++ })
			}
			if seen[0] != seen[1] || seen[0] != 1+c.committed/2 {
				t.Errorf("read %v", seen)
			}
		})
	}
}

// Offsets of a transaction whose marker is lost do not stay pending: they count as
// the transaction ended elsewhere.
func TestDamagedMarkerOfOffsets(t *testing.T) {
	t.Parallel()
	for _, commit := range []bool{true, false} {
		ctx, cancel := context.WithTimeout(t.Context(), 60*time.Second)
		defer cancel()
		mem := vfs.NewMem()
		n := start(t, mem, "/data", "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1")
		x := client(t, n, kgo.TransactionalID("x"), kgo.DefaultProduceTopic("t"))
		if _, err := kadm.NewClient(x).CreateTopic(ctx, 1, 1, nil, "t"); err != nil {
			t.Fatal(err)
		}
		if err := x.BeginTransaction(); err != nil {
			t.Fatal(err)
		}
		if err := x.ProduceSync(ctx, kgo.StringRecord("v")).FirstErr(); err != nil {
			t.Fatal(err)
		}
		id, epoch, err := x.ProducerID(ctx)
		if err != nil {
			t.Fatal(err)
		}
		req := kmsg.NewPtrTxnOffsetCommitRequest()
		req.TransactionalID, req.Group, req.ProducerID, req.ProducerEpoch = "x", "g", id, epoch
		rp := kmsg.NewTxnOffsetCommitRequestTopicPartition()
		rp.Offset = 7
		req.Topics = []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{rp}}}
		for code := int16(-1); code != 0; { // the topic of groups is made first
			resp, err := req.RequestWith(ctx, x)
			if err != nil {
				t.Fatal(err)
			}
			code = resp.Topics[0].Partitions[0].ErrorCode
		}
		if err := x.EndTransaction(ctx, kgo.TransactionEndTry(commit)); err != nil {
			t.Fatal(err)
		}
		for n.replicas.table.Named("__consumer_offsets", 0).LastStable() < n.replicas.table.Named("__consumer_offsets", 0).LogEnd() {
			time.Sleep(time.Millisecond) // until the marker is there
		}
		stop(t, n)
		spoil(t, mem, "__consumer_offsets-0", func(_ int, v batch.View, _ []batch.View) bool { return v.Attributes().Control() })
		n = start(t, mem, "/data", "transaction.state.log.num.partitions=1", "offsets.topic.num.partitions=1")
		defer stop(t, n)
		cl := client(t, n)
		fetch := kmsg.NewPtrOffsetFetchRequest()
		g := kmsg.NewOffsetFetchRequestGroup()
		g.Group = "g"
		g.Topics = []kmsg.OffsetFetchRequestGroupTopic{{Topic: "t", Partitions: []int32{0}}}
		fetch.RequireStable, fetch.Groups = true, []kmsg.OffsetFetchRequestGroup{g}
		want := int64(-1)
		if commit {
			want = 7
		}
		for {
			resp, err := fetch.RequestWith(ctx, cl)
			if err != nil {
				t.Fatal(err)
			}
			p := resp.Groups[0].Topics[0].Partitions[0]
			if p.ErrorCode == kerr.UnstableOffsetCommit.Code {
				continue
			}
			if p.ErrorCode != 0 || p.Offset != want {
				t.Errorf("committed %v: offset %d, code %d", commit, p.Offset, p.ErrorCode)
			}
			break
		}
	}
}
