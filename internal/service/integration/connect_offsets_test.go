// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/offsets"
	"gregor/internal/testing/assert"
)

// loggingStore has fixed entries, and logs writes.
type loggingStore struct {
	name    string
	entries []offsets.Entry
	log     *[]string
	err     error
}

func (s loggingStore) Read(context.Context, string) ([]offsets.Entry, error) { return s.entries, nil }

func (s loggingStore) Write(_ context.Context, entries []offsets.Entry) error {
	*s.log = append(*s.log, fmt.Sprintf("%s %s", s.name, entries))
	return s.err
}

func entry(file, value string) offsets.Entry {
	return offsets.Entry{Key: []byte(`["logs",{"file":"` + file + `"}]`), Value: []byte(value)}
}

func expectPositions(t *testing.T, store offsets.Store, want string) *offsets.View {
	t.Helper()
	v, err := offsets.Load(t.Context(), store, "logs")
	assert.NoError(t, err)
	positions, err := v.Positions()
	if got := fmt.Sprint(positions); got != want || err != nil {
		t.Errorf("positions = %s, %v; want %s", got, err, want)
	}
	return v
}

func TestOwnStoreHidesTheWorkers(t *testing.T) {
	expectPositions(t, offsets.Layered{
		Worker: loggingStore{entries: []offsets.Entry{entry("a", `{"at":1}`), entry("b", `{"at":2}`)}},
		Own:    loggingStore{entries: []offsets.Entry{entry("a", `{"at":3}`), {Key: []byte("not a key")}}},
	}, "[{map[file:a] map[at:3]} {map[file:b] map[at:2]}]")
}

func TestOrderOfLayeredWrites(t *testing.T) {
	down := errors.New("down")
	update, deletion := offsets.Entry{Key: []byte("a"), Value: []byte("1")}, offsets.Entry{Key: []byte("b")}
	for name, c := range map[string]struct {
		entries             []offsets.Entry
		ownErr, workerErr   error
		want                string
		wantErr, copyFailed error
	}{
		"a deletion comes first": {[]offsets.Entry{update, deletion}, nil, nil, "worker [{b }], own [{a 1} {b }], worker [{a 1} {b }]", nil, nil},
		"a failed deletion":      {[]offsets.Entry{deletion}, nil, down, "worker [{b }]", down, nil},
		"a failed copy":          {[]offsets.Entry{update}, nil, down, "own [{a 1}], worker [{a 1}]", nil, down},
		"a failed write":         {[]offsets.Entry{update}, down, nil, "own [{a 1}]", down, nil},
	} {
		var log []string
		var copyFailed error
		err := offsets.Layered{
			Own: loggingStore{name: "own", log: &log, err: c.ownErr}, Worker: loggingStore{name: "worker", log: &log, err: c.workerErr},
			CopyFailed: func(err error) { copyFailed = err },
		}.Write(t.Context(), c.entries)
		if got := strings.Join(log, ", "); got != c.want || !errors.Is(err, c.wantErr) || !errors.Is(copyFailed, c.copyFailed) {
			t.Errorf("%s: %s, errors %v and %v; want %s, %v and %v", name, got, err, copyFailed, c.want, c.wantErr, c.copyFailed)
		}
	}
}

func TestFailedCommitChangesNothing(t *testing.T) {
	store := loggingStore{entries: []offsets.Entry{entry("a", `{"at":1}`)}, log: new([]string), err: errors.New("down")}
	v := expectPositions(t, store, "[{map[file:a] map[at:1]}]")
	changes, partition := offsets.Changes{}, map[string]any{"file": "a"}
	assert.NoError(t, v.Stage(changes, connect.Position{Partition: partition, Offset: map[string]any{"at": 2}}))
	commitErr := v.Commit(t.Context(), changes)
	if offset, err := v.Offset(partition); commitErr == nil || err != nil || offset["at"] != int64(1) {
		t.Errorf("offset = %v, %v after the error %v; want 1 after an error", offset, err, commitErr)
	}
}

func TestTopicStore(t *testing.T) {
	b := brokertest.Start(t)
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.RecordPartitioner(topics.Partitioner{}))
	assert.NoError(t, err)
	defer cl.Close()
	spec := topics.Spec{Name: "offsets", Partitions: 3, Replicas: 1, Settings: map[string]string{"cleanup.policy": "compact"}}
	store := offsets.NewTopic(spec, cl, cl, cl)
	expectPositions(t, store, "[]")
	other := offsets.Entry{Key: []byte(`["other",{}]`), Value: []byte("{}")}
	assert.NoError(t, store.Write(t.Context(),
		[]offsets.Entry{entry("a", `{"at":1}`), entry("b", `{"at":2}`), entry("a", `{"at":3}`), other}))
	v := expectPositions(t, store, "[{map[file:a] map[at:3]} {map[file:b] map[at:2]}]")

	changes := offsets.Changes{}
	for _, p := range slices.DeleteFunc(v.Deletions(), func(p connect.Position) bool { return p.Partition["file"] == "b" }) {
		assert.NoError(t, v.Stage(changes, p))
	}
	assert.NoError(t, v.Commit(t.Context(), changes))
	expectPositions(t, store, "[{map[file:b] map[at:2]}]")

	b.Topic("expiring", 1, "cleanup.policy=delete")
	_, err = offsets.NewTopic(topics.Spec{Name: "expiring"}, cl, cl, cl).Read(t.Context(), "logs")
	if err == nil || !strings.Contains(err.Error(), "must be compact") {
		t.Errorf("error %v for a topic that deletes old records, want a refusal", err)
	}
}
