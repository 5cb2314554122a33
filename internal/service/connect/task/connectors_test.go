// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/connect"
	"gregor/connect/http"
)

// words is a source of the comma-separated words of its configuration, two for each Read.
type words struct {
	topic    string
	all      []string
	next     int
	finite   bool
	keyless  bool
	boundary connect.Boundary
	memory   [][]byte
}

type wordsSource struct {
	replicated
	acked *list
}

type replicated struct{}

func (replicated) Plan(_ context.Context, c connect.Config, n int) ([]connect.Config, error) {
	return c.With("derived", "<"+c["token"]+">").Repeat(n), nil
}

func (wordsSource) ExactlyOnce(connect.Config) bool         { return true }
func (wordsSource) DefinesTransactions(connect.Config) bool { return true }

func (s wordsSource) Open(ctx context.Context, c connect.Config, t connect.Task) (connect.SourceTask, error) {
	if c.Has("token") {
		t.Log().Info("logging in with "+c["token"], "config", c)
		return nil, connect.Permanent(errors.New("refused " + c["token"]))
	}
	connect.NeedsAdministrator(t, c["need"])
	stored, err := t.Offset(ctx, map[string]any{"list": "words"})
	next, _ := stored["next"].(int64)
	w := &words{topic: c["topic"], all: c.List("words"), next: int(next), finite: c.Bool("finite"), keyless: c.Bool("keyless")}
	if c.Bool("ack") {
		return ackedWords{w, s.acked}, err
	}
	if c.Bool("ephemeral") {
		return ephemeralWords{w}, err
	}
	return w, err
}

type ephemeralWords struct{ *words }

func (ephemeralWords) Ephemeral() {}

func (w *words) Read(ctx context.Context) (records []connect.Record, _ error) {
	for w.boundary = connect.ContinueTransaction; w.next < len(w.all) && len(records) < 2; w.next++ {
		word := w.all[w.next]
		r := connect.Record{
			Topic: w.topic, Partition: connect.AnyPartition, Key: connect.Data{Value: "k"}, Value: connect.Data{Value: word},
		}
		r.Position = &connect.Position{Partition: map[string]any{"list": "words"}, Offset: map[string]any{"next": w.next + 1}}
		r.Time = time.Unix(1e9, 0) // old records must not count as timed out
		w.act(word, &r)
		if w.keyless {
			r.Key.Value = nil
		}
		records = append(records, r)
	}
	if len(records) > 0 {
		return records, nil
	}
	if w.finite {
		return nil, connect.ErrDone
	}
	<-ctx.Done()
	return nil, ctx.Err()
}

// act gives some words a meaning.
func (w *words) act(word string, r *connect.Record) {
	switch word {
	case "commit":
		w.boundary = connect.CommitTransaction
	case "abort":
		w.boundary = connect.AbortTransaction
	case "keyless":
		r.Key.Value = nil
	case "large":
		r.Value.Value = strings.Repeat("x", 5000)
	case "nowhere":
		r.Partition = 99
	case "panic":
		panic("in Read")
	case "crash":
		go func() { panic("in a driver") }()
	case "leak":
		w.memory = append(w.memory, make([]byte, 200<<20))
	}
}

func (w *words) Boundary() connect.Boundary { return w.boundary }
func (*words) Close() error                 { return nil }

type ackedWords struct {
	*words
	acked *list
}

func (w ackedWords) Acked(_ context.Context, records []connect.Record) error {
	for _, r := range records {
		w.acked.add(fmt.Sprintf("%.8s@%d", r.Value.Value, r.Offset))
	}
	return nil
}

type list struct {
	mu    sync.Mutex
	items []string
}

func (l *list) add(items ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.items = append(l.items, items...)
}

func (l *list) all() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.items)
}

func (l *list) String() string              { return strings.Join(l.all(), ",") }
func (l *list) Write(p []byte) (int, error) { l.add(string(p)); return len(p), nil }

// listSink buffers values, and appends them to a list when it is flushed.
type listSink struct {
	replicated
	*fixture
	config connect.Config
	buffer []string
}

func (s listSink) Open(_ context.Context, c connect.Config, running connect.Task) (connect.SinkTask, error) {
	if c.Bool("reread") {
		return rereadingSink{&s, running.(rereader)}, nil
	}
	s.config = c
	return &s, nil
}

func (s *listSink) Assigned(_ context.Context, committed map[connect.TopicPartition]int64) (map[connect.TopicPartition]int64, error) {
	for tp := range committed {
		if s.config.Bool("exact") {
			committed[tp] = int64(len(s.out.all()))
		}
	}
	return committed, nil
}

func (s *listSink) Write(_ context.Context, records []connect.Record) error {
	if s.down.Load() {
		return connect.RetryAfter(errors.New("target is down"), 5*time.Millisecond)
	}
	for i, r := range records {
		switch value := fmt.Sprint(r.Value.Value); value {
		case s.config["refuse"]:
			return &connect.RecordError{Index: i, Err: errors.New("refused")}
		case "break":
			return errors.New("the target is broken")
		case "hang":
			<-s.t.Context().Done()
		default:
			s.buffer = append(s.buffer, value)
		}
	}
	return nil
}

func (s *listSink) Flush(_ context.Context, force bool) (map[connect.TopicPartition]int64, error) {
	if s.config.Bool("lazy") && !force {
		return map[connect.TopicPartition]int64{}, nil
	}
	s.out.add(s.buffer...)
	s.buffer = nil
	return nil, nil
}

func (s *listSink) Revoked([]connect.TopicPartition) { s.buffer = nil }
func (*listSink) Close() error                       { return nil }

func (f *fixture) plugins() []connect.Plugin {
	return []connect.Plugin{
		http.Plugins()[0],
		{
			Name: "words", Classes: []connect.Class{{Connector: "org.example.WordsConnector", Task: "org.example.WordsTask"}},
			Settings: []connect.Setting{{Name: "topic", Required: true}, {Name: "words"}, {Name: "ack"}},
			Source:   func() connect.Source { return wordsSource{acked: f.out} },
		},
		{Name: "list", Settings: []connect.Setting{{Name: "exact"}}, Sink: func() connect.Sink { return listSink{fixture: f} }},
	}
}
