// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/connect/worker"
	"gregor/internal/client/topics"
	"gregor/internal/testing/await"
)

// numbers is a source whose tasks each count up to a limit that the test raises.
type numbers struct {
	limit, opened, open atomic.Int64
	broken              atomic.Bool
	running             sync.Map // by task id
	overlaps            atomic.Int64
}

func (n *numbers) plugins() []connect.Plugin {
	return []connect.Plugin{{
		Name: "numbers", Classes: []connect.Class{
			{Connector: "example.NumbersConnector", Task: "example.NumbersTask"},
		}, Source: func() connect.Source { return n },
		Settings: []connect.Setting{{Name: "topic", Required: true}, {Name: "pin", Type: connect.SettingPassword}},
	}}
}

func (n *numbers) ExactlyOnce(connect.Config) bool { return true }

func (n *numbers) Plan(_ context.Context, c connect.Config, maxTasks int) ([]connect.Config, error) {
	return c.Repeat(maxTasks), nil
}

func (n *numbers) Open(ctx context.Context, c connect.Config, t connect.Task) (connect.SourceTask, error) {
	if n.broken.Load() {
		return nil, errors.New("out of order")
	}
	offset, err := t.Offset(ctx, map[string]any{"task": t.ID()})
	if err != nil {
		return nil, err
	}
	if _, twice := n.running.LoadOrStore(t.ID(), true); twice {
		n.overlaps.Add(1)
	}
	n.opened.Add(1)
	n.open.Add(1)
	last, _ := offset["n"].(int64)
	return &numbersTask{n, t.ID(), c.String("topic"), last}, nil
}

type numbersTask struct {
	source    *numbers
	id, topic string
	last      int64
}

func (t *numbersTask) Read(context.Context) ([]connect.Record, error) {
	if t.last >= t.source.limit.Load() {
		time.Sleep(20 * time.Millisecond)
		return nil, nil
	}
	t.last++
	return []connect.Record{{Topic: t.topic, Value: connect.Data{Value: fmt.Sprint(t.id, " ", t.last)},
		Position: &connect.Position{Partition: map[string]any{"task": t.id}, Offset: map[string]any{"n": t.last}}}}, nil
}

func (t *numbersTask) Close() error {
	t.source.running.Delete(t.id)
	t.source.open.Add(-1)
	return nil
}

func numbersConfig(tasks int) string {
	return `{"connector.class":"Numbers","topic":"out","tasks.max":` + strconv.Itoa(tasks) + `}`
}

var noJoinDelay = brokertest.Override("group.initial.rebalance.delay.ms=0")

// cluster is a broker with the topic "out", and starts workers.
type cluster struct {
	numbers
	t      *testing.T
	broker *brokertest.Broker
	client *kgo.Client
}

func newCluster(t *testing.T) *cluster {
	t.Parallel()
	c := &cluster{t: t, broker: brokertest.Start(t, noJoinDelay, brokertest.Override("group.min.session.timeout.ms=100"))}
	c.broker.Topic("out", 1)
	var err error
	if c.client, err = kgo.NewClient(kgo.SeedBrokers(c.broker.Addr())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.client.Close)
	return c
}

func testLog(t *testing.T) *slog.Logger { return slog.New(slog.NewTextHandler(t.Output(), nil)) }

func (c *cluster) config(settings ...string) worker.Config {
	properties := map[string]string{
		"bootstrap.servers": c.broker.Addr(), "listeners": "http://127.0.0.1:0", "offset.storage.partitions": "1",
		"status.storage.partitions": "2",
		"heartbeat.interval.ms":     "100", "session.timeout.ms": "60000", "scheduled.rebalance.max.delay.ms": "0",
		"offset.flush.interval.ms":          "50",
		"task.shutdown.graceful.timeout.ms": "60000", "offset.storage.file.filename": filepath.Join(c.t.TempDir(), "offsets"),
	}
	for _, s := range settings {
		name, value, _ := strings.Cut(s, "=")
		properties[name] = value
	}
	return worker.Config{Plugins: c.plugins(), Properties: properties, Log: testLog(c.t)}
}

func (c *cluster) launch(config worker.Config) api {
	c.t.Helper()
	w, err := worker.Start(c.t.Context(), config)
	if err != nil {
		c.t.Fatal(err)
	}
	a := api{t: c.t, url: w.URL(), stop: func() {
		if err := w.Stop(); err != nil {
			c.t.Error(err)
		}
	}}
	c.t.Cleanup(a.stop)
	return a
}

// start returns a worker that has joined. The first one leads.
func (c *cluster) start(settings ...string) api {
	c.t.Helper()
	a := c.launch(c.config(settings...))
	a.await("/health", `^200`)
	return a
}

func (c *cluster) admin() *kadm.Client { return kadm.NewClient(c.client) }

// records returns the committed records of a topic, each as its key and value.
func (c *cluster) records(topic string) (all []string) {
	c.t.Helper()
	err := topics.Scan(c.t.Context(), c.client, topic, map[int32]int64{}, func(records []*kgo.Record) error {
		for _, r := range records {
			all = append(all, fmt.Sprintf("%s %s", r.Key, r.Value))
		}
		return nil
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return all
}

func (c *cluster) awaitCount(what string, count func() int64, want int64) {
	c.t.Helper()
	await.Match(c.t, func() string { return fmt.Sprint(what, ": ", count()) }, fmt.Sprint(": ", want, "$"))
}

func (c *cluster) awaitOutput(want int64) {
	c.t.Helper()
	c.awaitCount("records", func() int64 { return int64(len(c.records("out"))) }, want)
}

// api is the REST API of a worker.
type api struct {
	t      *testing.T
	url    string
	header http.Header
	stop   func()
}

func (a api) id() string { return strings.TrimPrefix(a.url, "http://") }

func (a api) with(header http.Header) api {
	a.header = header
	return a
}

// call sends "METHOD PATH [BODY]" and returns "STATUS BODY [LOCATION]". Like all clients, it retries in a rebalance.
func (a api) call(request string) string {
	a.t.Helper()
	for attempt := 0; ; attempt++ {
		if got := a.callOnce(request); attempt == 10 || !strings.HasPrefix(got, "409") || !strings.Contains(got, "rebalance") {
			return got
		}
	}
}

func (a api) callOnce(request string) string {
	a.t.Helper()
	parts := append(strings.SplitN(request, " ", 3), "")
	req, err := http.NewRequestWithContext(a.t.Context(), parts[0], a.url+parts[1], strings.NewReader(parts[2]))
	if err != nil {
		a.t.Fatal(err)
	}
	req.Close = true
	if parts[2] != "" {
		req.Header.Set("Content-Type", "application/json")
	}
	maps.Copy(req.Header, a.header)
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		a.t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		a.t.Fatal(err)
	}
	return strings.Join(strings.Fields(fmt.Sprintf("%d %s %s", resp.StatusCode, body, resp.Header.Get("Location"))), " ")
}

func (a api) want(request, pattern string) {
	a.t.Helper()
	if got := a.call(request); !regexp.MustCompile(pattern).MatchString(got) {
		a.t.Errorf("%.200s:\n%.2000s\ndoes not match %s", request, got, pattern)
	}
}

func (a api) await(path, pattern string) {
	a.t.Helper()
	await.Match(a.t, func() string { return a.call("GET " + path) }, pattern)
}

// tasksOn matches a status with at least n running tasks on a worker.
func tasksOn(a api, n int) string {
	return fmt.Sprintf(`("id":\d+,"state":"RUNNING","worker_id":"%s".*){%d}`, a.id(), n)
}
