// SPDX-License-Identifier: Apache-2.0

package integration_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"gregor/internal/testing/await"
	"gregor/streams"
	"gregor/streams/internal/kafka"
)

func loopbackTLS() *tls.Config {
	server := httptest.NewTLSServer(nil)
	defer server.Close()
	roots := x509.NewCertPool()
	roots.AddCert(server.Certificate())
	return &tls.Config{Certificates: server.TLS.Certificates, RootCAs: roots, ClientAuth: tls.RequireAnyClientCert}
}

func TestAnyInstanceAnswers(t *testing.T) {
	bothProtocols(t, func(f *fixture, classic bool) {
		c := streams.Config{Classic: classic, Listen: "127.0.0.1:0"}
		if classic {
			c.TLS = loopbackTLS()
		}
		a, b := f.countWords(c), f.countWords(c)
		f.awaitTasks(a, "running", 4)
		f.awaitTasks(b, "running", 4)
		f.sendWords()
		f.awaitView(a.counts)
		f.awaitView(b.counts)
		f.check(a.Close(f.Context()))
		f.awaitView(b.counts)
		_, _, err := a.counts.Get(f.Context(), "w0")
		f.expectError(err, "has stopped")
	})
}

// The listener restricts queries by this finding.
func TestALoginToTheBrokersIsNoticed(t *testing.T) {
	for _, secure := range []bool{false, true} {
		t.Run(fmt.Sprint(secure), func(t *testing.T) {
			f := startFixture(t, secure, nil)
			c := kafka.Cluster{Brokers: []string{f.broker.Addr()}, Options: f.login, Timeout: patience, Log: slog.New(slog.DiscardHandler)}
			f.check(c.Probe(f.Context()))
			if c.LogsIn != secure {
				t.Errorf("LogsIn is %v, want %v", c.LogsIn, secure)
			}
		})
	}
}

func TestQueryWithoutListenSaysSo(t *testing.T) {
	f := newFixture(t, "group.streams.num.standby.replicas=1") // standbys answer only with Stale
	a, b := f.countWords(streams.Config{}), f.countWords(streams.Config{})
	f.awaitTasks(a, "running", 4)
	f.awaitTasks(b, "running", 4)
	f.awaitView(a.counts.Stale(time.Hour))
	f.awaitView(b.counts.Stale(time.Hour))
	ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
	defer cancel()
	_, _, errA := a.counts.Get(ctx, "w0")
	_, _, errB := b.counts.Get(ctx, "w0")
	if err := errors.Join(errA, errB); !errors.Is(err, streams.ErrUnavailable) || !strings.Contains(err.Error(), "Config.Listen") {
		t.Errorf("got %v", err)
	}
}

func (f *fixture) get(h http.Handler, path string, code int) string {
	f.Helper()
	w := httptest.NewRecorder()
	h.ServeHTTP(w, httptest.NewRequestWithContext(f.Context(), http.MethodGet, path, nil))
	if w.Code != code {
		f.Errorf("%s: got %d %s, want %d", path, w.Code, w.Body, code)
	}
	return w.Body.String()
}

func TestHTTP(t *testing.T) {
	f := newFixture(t)
	topology := streams.New("app")
	lengths := streams.GroupBy(streams.From[string, string](topology, "in"),
		func(_, v string) int64 { return int64(len(v)) }).Count("lengths")
	in := f.start(topology, streams.Config{})
	view, mux := streams.Query(in.App, lengths), http.NewServeMux()
	mux.Handle("/lengths/{key...}", view)
	mux.Handle("/foreign", streams.Query(in.App, streams.KeyValue[string, string]("foreign")))
	mux.Handle("/", in.Handler())
	f.send("in", "a=xxx", "b=yyy", "c=z")
	await.True(f, "the counts", func() bool {
		long, _, _ := view.Get(t.Context(), 3)
		short, _, _ := view.Get(t.Context(), 1)
		n, sum := in.total("running")
		return long == 2 && short == 1 && n == 8 && sum.Processed == 6
	})
	for _, c := range []struct {
		path string
		code int
		want string
	}{
		{"/lengths/3", 200, "2\n"},
		{"/lengths/2", 404, "no such key"},
		{"/lengths/three", 400, "int64"},
		{"/foreign", 500, "no such store"},
		{"/status", 200, `"id":"1_3","state":"running"`},
		{"/topology", 200, "app-lengths-repartition"},
	} {
		if got := f.get(mux, c.path, c.code); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.path, got, c.want)
		}
	}
	var all []struct{ Key, Value int }
	f.check(json.Unmarshal([]byte(f.get(mux, "/lengths/", 200)), &all))
	if len(all) != 2 {
		t.Errorf("got %v", all)
	}
	parser := expfmt.NewTextParser(model.LegacyValidation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(f.get(mux, "/metrics", 200)))
	f.check(err)
	processed := 0.0
	for _, m := range families["kafka_streams_task_process_total"].GetMetric() {
		processed += m.GetCounter().GetValue()
	}
	if processed != 6 {
		t.Errorf("the metrics count %v records", processed)
	}
	var measured uint64
	for _, m := range families["kafka_streams_task_record_e2e_latency_seconds"].GetMetric() {
		measured += m.GetSummary().GetSampleCount()
	}
	commits := families["kafka_streams_commit_latency_seconds"].GetMetric()[0].GetSummary()
	if measured != 6 || commits.GetSampleSum() <= 0 {
		t.Errorf("the latencies of %d records and commits of %v s, want 6 and some time", measured, commits.GetSampleSum())
	}
}

// Each key has itself as its value, so a variable that queries or tasks share shows as a mixed pair.
func TestConcurrentQueriesShareNoVariable(t *testing.T) {
	f := newFixture(t)
	topology := streams.New("app")
	table := streams.TableFrom[string, string](topology, "in", "table")
	view := streams.Query(f.start(topology, streams.Config{}).App, table)
	mux := http.NewServeMux()
	mux.Handle("/{key}", view)

	var pairs []string
	for i := range 200 {
		pairs = append(pairs, fmt.Sprint(i, "=", i))
	}
	f.send("in", pairs...)
	all := view.All(t.Context())
	await.True(f, "all entries", func() bool {
		n := 0
		for range all {
			n++
		}
		return n == len(pairs)
	})

	var readers sync.WaitGroup
	defer readers.Wait()
	for range 8 {
		readers.Go(func() {
			for r, scanErr := range all {
				value, _, err := view.Get(t.Context(), r.Key)
				served := strings.Trim(f.get(mux, "/"+r.Key, http.StatusOK), "\"\n")
				if scanErr != nil || err != nil || r.Value != r.Key || value != r.Key || served != r.Key {
					t.Errorf("All gives %q (%v), Get %q (%v) and HTTP %q, want %q", r.Value, scanErr, value, err, served, r.Key)
				}
			}
		})
	}
	f.send("in", pairs...)
}

func TestGlobalTable(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("names", 3)
	var pairs []string
	for i := range 300 { // several pages of a scan
		pairs = append(pairs, fmt.Sprint(i, "=", strings.Repeat("x", 1000)))
	}
	f.send("names", append(pairs, "=Ada")...)
	f.send("in", "k=")
	start := func(join bool) streams.View[string, string] {
		t := streams.New("app")
		names := streams.GlobalFrom[string, string](t, "names", "names")
		if join {
			streams.JoinGlobal(streams.From[string, string](t, "in"), names, func(_, v string) string { return v },
				func(_, name string) string { return name }).To("out")
		}
		in := f.start(t, streams.Config{})
		f.check(in.Ready(f.Context()))
		return streams.Query(in.App, names)
	}
	view := start(true)
	f.expectValues("out", "Ada")
	f.send("names", "=Grace")
	await.True(f, "the update", func() bool {
		name, _, _ := view.Get(t.Context(), "")
		return name == "Grace"
	})
	f.send("in", "k=")
	f.expectValues("out", "Ada", "Grace")

	n := 0
	for _, err := range start(false).All(t.Context()) {
		f.check(err)
		n++
	}
	if n != len(pairs)+1 {
		t.Errorf("got %d entries, want %d", n, len(pairs)+1)
	}
}

func TestRangesAndWindowsAcrossInstances(t *testing.T) {
	f := newFixture(t)
	topology := streams.New("app")
	group := streams.From[string, string](topology, "in", aheadByValue).GroupByKey()
	all := group.Reduce("all", concatenate)
	minutes := streams.InWindows(group, streams.Tumbling(time.Minute).Grace(time.Hour)).Reduce("minutes", concatenate)
	a, b := f.start(topology, streams.Config{Listen: "127.0.0.1:0"}), f.start(topology, streams.Config{Listen: "127.0.0.1:0"})
	f.awaitTasks(a, "running", 2)
	f.awaitTasks(b, "running", 2)
	f.send("in", "a=0", "b=-20", "b=-10", "b=0", "c=1", "d=2", "e=3")
	for _, in := range []*instance{a, b} {
		keys, windows := streams.Query(in.App, all), streams.Query(in.App, minutes)
		await.True(f, "the ranges", func() bool {
			var got []string
			for r := range keys.Range(t.Context(), "b", "d") {
				got = append(got, r.Key+r.Value)
			}
			slices.Sort(got)
			for r := range streams.WindowsOf(t.Context(), windows, "b", time.Now().Add(-15*time.Minute), time.Time{}) {
				got = append(got, r.Value)
			}
			return strings.Join(got, " ") == "b-20-100 c1 d2 -10 0"
		})
		for path, want := range map[string]int{"/?key=b": 3, "/?first=b&last=c": 4, "/?key=b&to=2000-01-01T00:00:00Z": 0} {
			if got := strings.Count(f.get(windows, path, 200), `"value"`); got != want {
				t.Errorf("%s: %d windows, want %d", path, got, want)
			}
		}
		f.get(keys, "/?from=2000-01-01T00:00:00Z", 400)
	}
}
