// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/base/wait"
	"gregor/internal/client/groupmember"
	"gregor/internal/schema"
	"gregor/internal/service/registry/subjects"
	"gregor/internal/testing/assert"
)

func configOf(b *brokertest.Broker) Config {
	return Config{Client: []kgo.Opt{kgo.SeedBrokers(b.Addr())}, Topic: DefaultTopic, Log: slog.New(slog.DiscardHandler)}
}

// open returns a store that has joined its group.
func open(t *testing.T, b *brokertest.Broker, url string, eligible bool) *Store {
	t.Helper()
	s, err := Open(configOf(b), Membership{
		Group: "g", URL: url, Eligible: eligible, SessionTimeout: time.Minute, HeartbeatInterval: 50 * time.Millisecond,
	})
	assert.NoError(t, err)
	t.Cleanup(s.Close)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for s.election.term.Load() == nil {
		assert.NoError(t, wait.Sleep(ctx, 10*time.Millisecond))
	}
	return s
}

func register(subject string) Decide {
	return func(s *subjects.State) ([]subjects.Record, error) {
		request := subjects.Request{Content: subjects.Content{Source: schema.Source{Text: `"int"`}}}
		_, records, err := s.Register(subjects.Name{Subject: subject}, request)
		return records, err
	}
}

// expectSubjects synchronizes a reader first.
func expectSubjects(t *testing.T, what string, r *Reader, want ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	assert.NoError(t, r.Sync(ctx))
	var got []string
	for v := range r.State().All {
		got = append(got, v.Name.Subject)
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s: subjects %q, want %q", what, got, want)
	}
}

func TestOnlyTheElectedInstanceWrites(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	writer := open(t, b, "http://writer.invalid:1", true)
	assert.NoError(t, writer.Write(t.Context(), register("a")))
	if !writer.IsWriter() || !writer.State().Exists(subjects.Name{Subject: "a"}) {
		t.Error("the only instance is not the writer, or does not see its own write")
	}
	refusal := errors.New("refused")
	err := writer.Write(t.Context(), func(*subjects.State) ([]subjects.Record, error) { return nil, refusal })
	if !errors.Is(err, refusal) {
		t.Errorf("a refused change: error %v, want %v", err, refusal)
	}

	follower := open(t, b, "http://follower.invalid:1", false)
	const want = "this registry is not the writer, which advertises http://writer.invalid:1"
	if err := follower.Write(t.Context(), register("b")); fmt.Sprint(err) != want {
		t.Errorf("a write of the follower: error %v, want %s", err, want)
	}
	expectSubjects(t, "the follower", follower.Reader, "a")
}

func TestTopicsThatWouldLoseSchemasAreRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		partitions    int32
		setting, want string
	}{
		{1, "cleanup.policy=compact,delete", "it must be compact"},
		{2, "cleanup.policy=compact", "it must have 1 partition"},
	} {
		b := brokertest.Start(t)
		b.Topic(DefaultTopic, c.partitions, c.setting)
		r, err := NewReader(configOf(b))
		assert.NoError(t, err)
		t.Cleanup(r.Close)
		err = errors.Join(r.request(t.Context()), ensureTopic(t.Context(), kadm.NewClient(r.client), r.config))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%d partitions with %s: error %v, want %s", c.partitions, c.setting, err, c.want)
		}
	}
}

func TestReaderFollowsTheTopic(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t), t.Context()
	r, err := NewReader(configOf(b))
	assert.NoError(t, err)
	defer r.Close()
	expectSubjects(t, "without a topic", r)

	// Each transaction has a client of its own, which knows nothing of an earlier topic.
	begin := func(subject string) *kgo.Client {
		cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.DefaultProduceTopic(DefaultTopic), kgo.TransactionalID(subject))
		assert.NoError(t, err)
		t.Cleanup(cl.Close)
		records, err := register(subject)(subjects.NewState(""))
		assert.NoError(t, err)
		assert.NoError(t, cl.BeginTransaction())
		invalid := kgo.KeyStringRecord("no JSON", "")
		assert.NoError(t, cl.ProduceSync(ctx, invalid, kgo.KeySliceRecord(records[0].Key, records[0].Value)).FirstErr())
		return cl
	}
	b.Topic(DefaultTopic, 1)
	aborted := begin("aborted")
	expectSubjects(t, "during a transaction", r)
	assert.NoError(t, aborted.EndTransaction(ctx, kgo.TryAbort))
	assert.NoError(t, begin("a").EndTransaction(ctx, kgo.TryCommit))
	assert.NoError(t, r.await(ctx, 5)) // Each transaction takes three offsets.
	expectSubjects(t, "after an abort and a commit", r, "a")

	_, err = kadm.NewClient(aborted).DeleteTopic(ctx, DefaultTopic)
	assert.NoError(t, err)
	if err := r.Sync(ctx); !errors.Is(err, errDeleted) || !r.State().Exists(subjects.Name{Subject: "a"}) {
		t.Errorf("after the deletion: error %v, want %v and the last state", err, errDeleted)
	}

	b.Topic(DefaultTopic, 1)
	assert.NoError(t, begin("b").EndTransaction(ctx, kgo.TryCommit))
	assert.NoError(t, r.await(ctx, 2))
	expectSubjects(t, "in a new topic", r, "b")

	var firstTransaction kadm.Offsets
	firstTransaction.AddOffset(DefaultTopic, 0, 3, -1)
	deleted, err := kadm.NewClient(r.client).DeleteRecords(ctx, firstTransaction)
	assert.NoError(t, errors.Join(err, deleted.Error()))
	assert.NoError(t, begin("c").EndTransaction(ctx, kgo.TryCommit))
	late, err := NewReader(configOf(b))
	assert.NoError(t, err)
	defer late.Close()
	assert.NoError(t, late.await(ctx, 5))
	expectSubjects(t, "in a topic that does not start at 0", late, "c")
}

func TestElection(t *testing.T) {
	member := func(host string, eligible bool) groupmember.Peer {
		metadata := fmt.Sprintf(`{"version":1,"host":%q,"port":1,"master_eligibility":%t}`, host, eligible)
		return groupmember.Peer{ID: host, Metadata: []byte(metadata)}
	}
	for _, c := range []struct {
		name  string
		peers []groupmember.Peer
		want  term // It is that of the member b.
	}{
		{"the lowest URL", []groupmember.Peer{member("b", true), member("a", true)}, term{writer: "http://a:1"}},
		{"the lowest eligible URL", []groupmember.Peer{member("a", false), member("b", true)}, term{elected: true, writer: "http://b:1"}},
		{"invalid metadata", []groupmember.Peer{{ID: "a"}, member("b", true)}, term{elected: true, writer: "http://b:1"}},
		{"none is eligible", []groupmember.Peer{member("b", false)}, term{}},
	} {
		e, generation := &election{log: slog.New(slog.DiscardHandler)}, groupmember.Generation{MemberID: "b"}
		assignments, err := e.Assign(t.Context(), generation, c.peers)
		assert.NoError(t, err)
		assert.NoError(t, e.Assigned(t.Context(), generation, assignments["b"]))
		if got := *e.term.Load(); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}
