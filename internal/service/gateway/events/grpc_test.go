// SPDX-License-Identifier: Apache-2.0

package events

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/klauspost/compress/gzip"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/internal/service"
	"gregor/internal/service/httpd"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
)

const (
	logsCall    = "/opentelemetry.proto.collector.logs.v1.LogsService/Export"
	metricsCall = "/opentelemetry.proto.collector.metrics.v1.MetricsService/Export"
	tracesCall  = "/opentelemetry.proto.collector.trace.v1.TraceService/Export"
)

func framed(flag byte, message string) string {
	return string(binary.BigEndian.AppendUint32([]byte{flag}, uint32(len(message)))) + message
}

func gzipped(message string) string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	assert.Must(w.Write([]byte(message)))
	_ = w.Close()
	return packed.String()
}

func plainHTTP2() *http.Protocols {
	p := new(http.Protocols)
	p.SetUnencryptedHTTP2(true)
	return p
}

// A grpcClient calls a collector that listens on a port, and that writes everything to the topic t.
type grpcClient struct {
	http.Client
	url     string
	metrics *prometheus.Registry
}

func startGRPC(t *testing.T, b *brokertest.Broker, settings service.Settings) *grpcClient {
	all := service.Settings{Prefix + "listener": "127.0.0.1:0", Prefix + "metrics.topic": "t", Prefix + "logs.topic": "t"}
	for name, value := range settings {
		all[Prefix+name] = value
	}
	env := assert.Must(service.Standalone("events", all, map[string]string{"bootstrap.servers": b.Addr()}, nil))
	metrics := prometheus.NewRegistry()
	env.Metrics = metrics
	running := assert.Must(Start(t.Context(), env))
	t.Cleanup(func() { _ = running.Stop(t.Context()) })
	return &grpcClient{http.Client{Transport: &http.Transport{Protocols: plainHTTP2()}}, running.URLs[0], metrics}
}

// call takes a further header as "NAME: VALUE". It returns the status code, and the response or the error's message.
func (c *grpcClient) call(path, header, body string) (code, text string) {
	r := assert.Must(http.NewRequest(http.MethodPost, c.url+path, strings.NewReader(body)))
	r.ContentLength = -1
	r.Header = http.Header{"Content-Type": {"application/grpc"}, "Authorization": {"Bearer secret"}}
	if name, value, ok := strings.Cut(header, ": "); ok {
		r.Header.Set(name, value)
	}
	response, err := c.Do(r)
	if err != nil {
		return "no response", err.Error()
	}
	defer response.Body.Close()

	text = string(assert.Must(io.ReadAll(response.Body)))
	switch {
	case response.StatusCode != http.StatusOK:
		return response.Status, text
	case text == "":
		return response.Header.Get("Grpc-Status"), assert.Must(url.PathUnescape(response.Header.Get("Grpc-Message")))
	}
	return response.Trailer.Get("Grpc-Status"), text
}

func TestStatusesOfGRPC(t *testing.T) {
	b := brokertest.Start(t)
	b.Topic("t", 1)
	client := startGRPC(t, b, service.Settings{"push.token": "secret", "push.max.bytes": "30000", "producer.max.request.size": "20000"})
	const withGzip = "Grpc-Encoding: gzip"
	two, success := logs(2, 1+seeds.Random(t).IntN(10_000)), framed(0, "")
	gauge := nest(nest("up", 1)+nest("\x31\x01\x00\x00\x00\x00\x00\x00\x00", 1, 5), 2, 2, 1)
	total := 0
	for _, c := range []struct {
		name, path, header, body, code, text string
		stored                               int
	}{
		{"logs", logsCall, "", framed(0, two), "0", success, 2},
		{"metrics", metricsCall, "Content-Type: application/grpc+proto", framed(0, gauge), "0", success, 1},
		{"an empty message", logsCall, "", framed(0, ""), "0", success, 0},
		{"gzip", logsCall, withGzip, framed(1, gzipped(two)), "0", success, 2},
		{"a plain message in a call with gzip", logsCall, withGzip, framed(0, two), "0", success, 2},
		{"a refused record", logsCall, "", framed(0, logs(1, 21_000)+logs(1, 1)), "0", "\x08\x01\x12", 1},
		{"no message", logsCall, "", "", "3", "cannot be read", 0},
		{"a message that is cut between two resources", logsCall, "", framed(0, two+two)[:5+len(two)], "3", "unexpected EOF", 0},
		{"two messages", logsCall, "", framed(0, two) + framed(0, two), "3", "more than one", 0},
		{"invalid Protobuf", logsCall, "", framed(0, "\x0a\x7f"), "3", "", 0},
		{"invalid gzip", logsCall, withGzip, framed(1, two), "3", "gzip", 0},
		{"a compression without a name", logsCall, "", framed(1, gzipped(two)), "3", "grpc-encoding", 0},
		{"another compression", logsCall, "Grpc-Encoding: zstd", framed(1, two), "12", "gzip or none", 0},
		{"too large", logsCall, "", "\x00\xff\xff\xff\xff", "8", "30000", 0},
		{"too large after decompression", logsCall, withGzip, framed(1, gzipped(logs(1, 480_000))), "8", "480000", 0},
		{"a wrong token", logsCall, "Authorization: Bearer other", framed(0, two), "16", "token", 0},
		{"traces", tracesCall, "", framed(0, ""), "12", "not collected", 0},
		{"no gRPC", logsCall, "Content-Type: application/json", "{}", "415 Unsupported Media Type", "application/grpc", 0},
	} {
		code, text := client.call(c.path, c.header, c.body)
		stored := storedRecords(t, b) - total
		total += stored
		if code != c.code || !strings.Contains(text, c.text) || stored != c.stored {
			t.Errorf("%s: %s %q with %d records, want %s %q with %d", c.name, code, text, stored, c.code, c.text, c.stored)
		}
	}
}

func TestGRPCAsksForARetryWithoutAnAcknowledgement(t *testing.T) {
	b := brokertest.Start(t)
	b.Topic("t", 1)
	client := startGRPC(t, b, service.Settings{"producer.delivery.timeout.ms": "200"})
	b.Fail(kmsg.Produce, kerr.NotEnoughReplicas, 1000)
	code, _ := client.call(logsCall, "", framed(0, logs(1, 1)))
	assert.Equal(t, "code", code, "14")
	assert.Equal(t, "code beyond the rate limit", grpcCode(errRate.Status), "14")

	var counted string
	for _, family := range assert.Must(client.metrics.Gather()) {
		if family.GetName() == "gregor_http_request_duration_seconds" {
			counted = family.Metric[0].Label[0].GetValue()
		}
	}
	assert.Equal(t, "status in the metrics", counted, "503")
}

func TestGRPCStoresTheSameRecordAsHTTP(t *testing.T) {
	b := brokertest.Start(t)
	b.Topic("t", 1)
	client := startGRPC(t, b, nil)
	resource := nest(nest("service.name", 1)+nest("shop", 1, 2), 1, 1)
	message := nest(resource+nest("\x09\x00\x00\x00\x01\x00\x00\x00\x00"+nest("Zürich", 1, 5), 2, 2), 1)
	client.call(logsCall, "", framed(0, message))
	overHTTP1, err := http.Post(client.url+"/v1/logs", protobufType, strings.NewReader(message))
	assert.NoError(t, err)
	assert.NoError(t, overHTTP1.Body.Close())

	cl := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.ConsumeTopics("t")))
	defer cl.Close()
	ctx, cancel := context.WithTimeout(t.Context(), await.Limit)
	defer cancel()
	var records [2]string
	for i := range records {
		fetches := cl.PollRecords(ctx, 1)
		assert.NoError(t, fetches.Err())
		records[i] = string(fetches.Records()[0].Key) + "=" + string(fetches.Records()[0].Value)
	}
	assert.Equal(t, "record of gRPC", records[0], records[1])
}

// A pipeListener accepts the connections that are sent to it.
type pipeListener chan net.Conn

func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

func (l pipeListener) Accept() (net.Conn, error) {
	c, open := <-l
	if !open {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l pipeListener) Close() error {
	close(l)
	return nil
}

func (l pipeListener) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	l <- server
	return client, nil
}

func TestInHTTP2OnlyTheSendersTimeCountsForTheBody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &collector{settings: settings{bufferBytes: 64 * mib}, pool: httpd.NewPool(processUsing(256*mib), mib, mib)}
		server := &http.Server{Protocols: plainHTTP2(), ReadTimeout: bodyTimeout, Handler: c.handler(func(r *request) error {
			_, err := r.body(8 * mib)
			return err
		}, writeJSONError)}
		listener := make(pipeListener)
		var serving sync.WaitGroup
		serving.Go(func() { _ = server.Serve(listener) })
		client := http.Client{Transport: &http.Transport{Protocols: plainHTTP2(), DialContext: listener.dial}}
		post := func(body io.Reader) int {
			response, err := client.Post("http://localhost/", protobufType, body)
			assert.NoError(t, err)
			defer response.Body.Close()
			return response.StatusCode
		}

		other := newRequest(t, c.pool)
		assert.NoError(t, other.memory.grow(2*mib))
		time.AfterFunc(2*bodyTimeout, other.memory.hold.Release)
		assert.Equal(t, "status after a long wait for memory", post(bytes.NewReader(make([]byte, 2*mib))), http.StatusOK)

		silent, _ := io.Pipe()
		assert.Equal(t, "status of a silent sender", post(silent), http.StatusRequestTimeout)
		assert.NoError(t, server.Close())
		serving.Wait()
	})
}
