// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/broker/node"
	"gregor/internal/service"
	"gregor/internal/service/gateway/events"
	"gregor/internal/service/gateway/proxy"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

const (
	jsonV2      = "Content-Type: application/vnd.kafka.json.v2+json"
	cluster     = "/v3/clusters/-"
	testTimeout = time.Minute
)

func options(settings ...string) []brokertest.Option {
	all := []brokertest.Option{brokertest.Log(io.Discard)}
	for _, s := range append([]string{
		"offsets.topic.num.partitions=1", "gateway.listeners=127.0.0.1:0", "gregor.events.listener=127.0.0.1:0", "gateway.consumer.heartbeat.interval.ms=100",
	}, settings...) {
		all = append(all, brokertest.Override(s))
	}
	return all
}

// caller sends requests to one server.
type caller struct {
	t       *testing.T
	url     string
	headers []string
	client  *http.Client
}

func start(t *testing.T, env *service.Env, service service.Start) caller {
	t.Helper()
	r, err := service(t.Context(), env)
	assert.NoError(t, err)
	c := caller{t: t, url: r.URLs[0], client: &http.Client{Transport: &http.Transport{}, Timeout: testTimeout}}
	t.Cleanup(func() {
		c.client.CloseIdleConnections()
		assert.NoError(t, r.Stop(context.Background()))
	})
	return c
}

type anyBroker interface{ Services() *node.Services }

func beside(t *testing.T, b anyBroker, name string) *service.Env {
	return service.NewSet(b.Services(), slog.New(slog.NewTextHandler(t.Output(), nil))).Env(name)
}

func startProxy(t *testing.T, b anyBroker) caller {
	return start(t, beside(t, b, "gateway"), proxy.Start)
}

func startCollector(t *testing.T, b *brokertest.Broker) caller {
	return start(t, beside(t, b, "events"), events.Start)
}

func (c caller) with(headers ...string) caller {
	c.headers = append(headers, c.headers...)
	return c
}

func (c caller) as(user, password string) caller {
	c.url = strings.Replace(c.url, "://", "://"+user+":"+password+"@", 1)
	return c
}

func (c caller) open(request string, body io.Reader) *http.Response {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.url+path, body)
	assert.NoError(c.t, err)
	for _, h := range c.headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Add(name, value)
	}
	r.Header.Set("Content-Type", cmp.Or(r.Header.Get("Content-Type"), "application/json"))
	resp, err := c.client.Do(r)
	assert.NoError(c.t, err)
	return resp
}

func (c caller) do(request, body string) (int, string) {
	c.t.Helper()
	resp := c.open(request, strings.NewReader(body))
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	assert.NoError(c.t, err)
	return resp.StatusCode, string(text)
}

// want checks the status of a response, and that it has the parts in their order.
func (c caller) want(request, body string, status int, parts ...string) string {
	c.t.Helper()
	got, text := c.do(request, body)
	if got != status || !hasInOrder(text, parts...) {
		c.t.Errorf("%s %.200s\n got %d %.1500s\nwant %d %s", request, body, got, text, status, parts)
	}
	return text
}

// await repeats a request until its response has a part.
func (c caller) await(request, body, part string) string {
	c.t.Helper()
	var text string
	await.Until(c.t, request+" answers "+part, func() (bool, string) {
		_, text = c.do(request, body)
		return strings.Contains(text, part), text
	})
	return text
}

func hasInOrder(text string, parts ...string) bool {
	for _, part := range parts {
		var found bool
		_, text, found = strings.Cut(text, part)
		if !found {
			return false
		}
	}
	return true
}

// stored returns key=value of all records in partition 0.
func stored(t *testing.T, b *brokertest.Broker, topic string) (records []string) {
	t.Helper()
	start := map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().At(0)}}
	cl, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ConsumePartitions(start))
	assert.NoError(t, err)
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	ends, err := kadm.NewClient(cl).ListEndOffsets(ctx, topic)
	assert.NoError(t, err)
	for int64(len(records)) < ends[topic][0].Offset {
		fetches := cl.PollFetches(ctx)
		assert.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { records = append(records, string(r.Key)+"="+string(r.Value)) })
	}
	return records
}

func wantStored(t *testing.T, b *brokertest.Broker, topic string, count int, parts ...string) {
	t.Helper()
	records := stored(t, b, topic)
	if all := strings.Join(records, "\n"); len(records) != count || !hasInOrder(all, parts...) {
		t.Errorf("%s has %d records:\n%.3000s\nwant %d: %s", topic, len(records), all, count, parts)
	}
}

func utf16(ascii string) string {
	return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00"
}
