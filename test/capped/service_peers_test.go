// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// This file has the kinds of peers of the services: how each is slow, stalled or idle, and what a healthy one does.

// serviceKinds divides the size of each crowd, for the rows that have all crowds at once.
func serviceKinds(divisor int) []peerKind {
	counts := func(slowOnes, stalledOnes, idlers int) map[manner]int {
		return map[manner]int{slow: slowOnes / divisor, stalled: stalledOnes / divisor, idle: idlers / divisor}
	}
	return []peerKind{
		{name: "sinks", count: counts(20, 40, 20), arrive: crowdSink, healthy: healthySink},
		{name: "mirrors", count: counts(0, 12, 6), arrive: crowdMirror, healthy: healthyMirror},
		{name: "sources", count: counts(0, 12, 12), arrive: crowdSource, healthy: healthySource},
		{name: "gateway-consumers", count: counts(20, 20, 30), peer: crowdInstance, healthy: healthyInstance},
		{name: "gateway-followers", count: counts(20, 20, 20), peer: crowdEventReader, healthy: healthyEventReader},
		{name: "gateway-uploaders", count: counts(30, 30, 60), peer: crowdUploader, healthy: healthyUploader},
		// Their topic is blocked. The healthy uploader shares its producer with them.
		{name: "gateway-producers", count: counts(0, 30, 0), peer: crowdBlockedUploader},
		{name: "collector-senders", count: counts(20, 20, 0), peer: crowdSender, healthy: healthySender},
		{name: "registry-clients", count: counts(30, 30, 60), peer: crowdRegistryClient, healthy: healthyRegistryClient},
		// The console runs eight searches at a time, and a search keeps its place for as long as its client reads.
		{name: "console-readers", count: counts(7, 8, 7), peer: crowdConsoleReader, healthy: healthyConsoleReader},
	}
}

// topicOf returns the topic that a peer of the crowd reads.
func topicOf(m manner) string {
	if m == idle {
		return quietTopic
	}
	return backlogTopic
}

// request sends a request over a line of its own, and reads the response. A stalled peer returns only when ctx ends.
func (s *scene) request(ctx context.Context, m manner, method, url string, body io.Reader, length int) error {
	connection, end := context.WithCancel(ctx)
	defer end()
	transport := &http.Transport{DisableKeepAlives: true, DialContext: func(_ context.Context, _, addr string) (net.Conn, error) {
		return s.dialLine(connection, addr, m)
	}}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+url, body)
	if err != nil {
		return err
	}
	req.ContentLength = int64(length)
	req.Header.Set("Content-Type", "application/json")

	resp, err := transport.RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

// keepAsking repeats a request until ctx ends. An error only ends the request, as it does for a client.
func (s *scene) keepAsking(ctx context.Context, m manner, method, url, body string) {
	for pause(ctx, 200*time.Millisecond) {
		_ = s.request(ctx, m, method, url, strings.NewReader(body), len(body))
	}
}

// keepUploading announces a body of 7 MiB again and again. A stalled peer stops after 5 MiB, and comes again when it is cut off.
func (s *scene) keepUploading(ctx context.Context, m manner, url string) {
	const announced, beforeStall = 7 * mib, 5 * mib
	addr, path, _ := strings.Cut(url, "/")
	head := fmt.Sprintf("POST /%s HTTP/1.1\r\nHost: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n", path, addr, announced)
	piece := bytes.Repeat([]byte(" "), slowRate/10)

	for pause(ctx, time.Second) {
		connection, end := context.WithCancel(ctx)
		l, err := s.dialLine(connection, addr, m)
		if err == nil {
			_, err = io.WriteString(l, head)
		}
		for sent := 0; err == nil && sent < beforeStall; sent += len(piece) {
			_, err = l.Write(piece)
			s.crowdBytes.Add(int64(len(piece)))
			if m == slow {
				pause(ctx, time.Second/10)
			}
		}
		if err == nil {
			_, _ = l.Read(make([]byte, 1)) // It returns with a refusal, or when the connection is closed.
		}
		end()
	}
}

// A marker writes batches that end with a new mark, and waits for a healthy reader to deliver the mark.
type marker struct {
	topic     string
	records   int         // of a batch
	delivered chan []byte // It gets all texts that may have a mark.
}

const (
	markPrefix = "mark-"
	// markedRecords take 300 KB when they are decoded, which is too much to pass without memory of the pool.
	markedRecords = 1000
)

func newMarker(topic string) marker { return marker{topic, markedRecords, make(chan []byte, 1)} }

func (m marker) deliver(ctx context.Context, text []byte) {
	if bytes.Contains(text, []byte(markPrefix)) {
		select {
		case m.delivered <- bytes.Clone(text):
		case <-ctx.Done():
		}
	}
}

func (m marker) operation(ctx context.Context, s *scene) (operation, error) {
	count := 0
	write, err := s.overOneConnection(ctx, func(c conn) error {
		_, err := c.produce(m.topic, 0, clicks(m.records, fmt.Sprint(markPrefix, count, ".")))
		return err
	})
	return func(limit time.Duration) error {
		count++
		if err := write(limit); err != nil {
			return err
		}
		for timeout := time.After(limit); ; {
			select {
			case text := <-m.delivered:
				if bytes.Contains(text, fmt.Append(nil, markPrefix, count, ".")) {
					return nil
				}
			case <-ctx.Done():
				return ctx.Err()
			case <-timeout:
				return fmt.Errorf("no record in %v", limit)
			}
		}
	}, err
}

// sink creates an HTTP sink and its target.
func (s *scene) sink(ctx context.Context, name, topic string, target http.HandlerFunc) error {
	server := httptest.NewServer(target)
	context.AfterFunc(ctx, server.Close)
	return s.connector(ctx, name, map[string]string{
		"connector.class": "http-sink", "topics": topic, "http.url": server.URL, "batching.enabled": "true", "max.retries": "1000",
	})
}

// crowdSink has a target that takes its time. Of the stalled sinks, half have a target that refuses and half one that hangs.
func crowdSink(ctx context.Context, s *scene, m manner, number int) error {
	if m == idle {
		s.crowdBytes.Add(1)
	}
	return s.sink(ctx, fmt.Sprint("sink", number), topicOf(m), func(w http.ResponseWriter, r *http.Request) {
		n, _ := io.Copy(io.Discard, r.Body) // A sink that has gone needs no answer.
		s.crowdBytes.Add(n)
		switch {
		case m == slow:
			pause(ctx, time.Duration(n)*time.Second/slowRate)
		case number%2 == 0:
			w.WriteHeader(http.StatusServiceUnavailable)
		default:
			<-ctx.Done()
		}
	})
}

func healthySink(ctx context.Context, s *scene) (operation, error) {
	m := newMarker("for-sink")
	m.records = backlogRecords // A smaller batch would fit into the gap that the batches of the crowd leave.
	if err := s.sink(ctx, "healthy-sink", m.topic, func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // The operation notices a missing mark.
		m.deliver(ctx, body)
	}); err != nil {
		return nil, err
	}
	return m.operation(ctx, s)
}

// mirror copies a topic of the node to ALIAS.TOPIC on the same node.
func (s *scene) mirror(ctx context.Context, name, alias, topic string) error {
	const raw = "org.apache.kafka.connect.converters.ByteArrayConverter"
	return s.connector(ctx, name, map[string]string{
		"connector.class": "mirror-source", "source.cluster.alias": alias, "topics": topic, "key.converter": raw, "value.converter": raw,
		"source.cluster.bootstrap.servers": s.leader.broker, "replication.factor": "1", "offset-syncs.topic.replication.factor": "1",
		"sync.topic.configs.enabled": "false", "sync.topic.acls.enabled": "false",
	})
}

func crowdMirror(ctx context.Context, s *scene, m manner, number int) error {
	s.crowdBytes.Add(1)
	return s.mirror(ctx, fmt.Sprint("mirror", number), "blocked", topicOf(m))
}

// untilStored returns an operation that sends some records, and waits until a topic has them.
func (s *scene) untilStored(ctx context.Context, topic string, records int64, send func(conn) error) (operation, error) {
	var want int64
	return s.overOneConnection(ctx, func(c conn) error {
		if err := send(c); err != nil {
			return err
		}
		for want += records; ; time.Sleep(2 * time.Millisecond) {
			ends, err := c.offsets(topic, 1, latest)
			if err != nil || ends[0] >= want {
				return err
			}
		}
	})
}

func healthyMirror(ctx context.Context, s *scene) (operation, error) {
	if err := s.mirror(ctx, "healthy-mirror", "copy", "for-mirror"); err != nil {
		return nil, err
	}
	return s.untilStored(ctx, "copy.for-mirror", markedRecords, func(c conn) error {
		_, err := c.produce("for-mirror", 0, clicks(markedRecords, ""))
		return err
	})
}

// source creates a syslog source, and returns a connection to it.
func (s *scene) source(ctx context.Context, name, topic string) (net.Conn, error) {
	addr, err := freeport.Addr()
	if err != nil {
		return nil, err
	}
	_, port, _ := strings.Cut(addr, ":")
	config := map[string]string{"connector.class": "syslog-source", "topic": topic, "syslog.listener": "TCP", "syslog.port": port}
	if err := s.connector(ctx, name, config); err != nil {
		return nil, err
	}
	if err := await.Listener(patience, addr); err != nil {
		return nil, err
	}
	return s.dialLine(ctx, addr, idle)
}

func syslogLines(n int) []byte {
	return bytes.Repeat([]byte("<13>1 - host app - - - "+strings.Repeat("x", 2000)+"\n"), n)
}

// crowdSource has a blocked topic. Unless it is idle, it gets messages for as long as it takes them.
func crowdSource(ctx context.Context, s *scene, m manner, number int) error {
	c, err := s.source(ctx, fmt.Sprint("source", number), blockedTopic)
	s.crowdBytes.Add(1)
	if err != nil || m == idle {
		return err
	}

	go func() {
		for lines := syslogLines(100); ; {
			if _, err := c.Write(lines); err != nil {
				return
			}
		}
	}()
	return nil
}

func healthySource(ctx context.Context, s *scene) (operation, error) {
	const messages = 50
	sender, err := s.source(ctx, "healthy-source", "from-source")
	if err != nil {
		return nil, err
	}
	return s.untilStored(ctx, "from-source", messages, func(conn) error {
		_, err := sender.Write(syslogLines(messages))
		return err
	})
}

// instance creates a consumer of the gateway that reads a topic from its start, and returns the URL of its records.
func (s *scene) instance(ctx context.Context, group, topic string) (url string, err error) {
	url = s.leader.gateway + "/consumers/" + group
	if _, err := call(ctx, http.MethodPost, url, `{"name":"one","format":"json","auto.offset.reset":"earliest"}`); err != nil {
		return "", err
	}
	_, err = call(ctx, http.MethodPost, url+"/instances/one/subscription", fmt.Sprintf(`{"topics":[%q]}`, topic))
	return url + "/instances/one/records", err
}

// crowdInstance reads the backlog. An idle one asks for a few records once, and leaves the rest in the gateway.
func crowdInstance(ctx context.Context, s *scene, m manner, number int) {
	url, err := s.instance(ctx, fmt.Sprint("crowd", number), backlogTopic)
	switch {
	case err != nil: // A full node may refuse it.
	case m == idle:
		_ = s.request(ctx, m, http.MethodGet, url+"?max_bytes=1000&timeout=10000", nil, 0)
	default:
		s.keepAsking(ctx, m, http.MethodGet, url, "")
	}
}

func healthyInstance(ctx context.Context, s *scene) (operation, error) {
	m := newMarker("for-consumer")
	url, err := s.instance(ctx, "healthy", m.topic)
	if err != nil {
		return nil, err
	}

	go func() {
		for ctx.Err() == nil {
			text, err := call(ctx, http.MethodGet, url, "")
			if err != nil {
				pause(ctx, 100*time.Millisecond) // The operation notices a missing mark.
			}
			m.deliver(ctx, []byte(text))
		}
	}()
	return m.operation(ctx, s)
}

func (s *scene) eventsOf(topic string) string {
	return s.leader.gateway + "/v3/clusters/-/topics/" + topic + "/records?from=earliest"
}

func crowdEventReader(ctx context.Context, s *scene, m manner, _ int) {
	s.keepAsking(ctx, m, http.MethodGet, s.eventsOf(topicOf(m)), "")
}

func healthyEventReader(ctx context.Context, s *scene) (operation, error) {
	m := newMarker("for-follower")
	events, err := open(ctx, http.MethodGet, s.eventsOf(m.topic), "")
	if err != nil {
		return nil, err
	}

	go func() {
		defer events.Close()
		for lines := bufio.NewScanner(events); lines.Scan(); {
			m.deliver(ctx, lines.Bytes())
		}
	}()
	return m.operation(ctx, s)
}

func (s *scene) recordsOf(topic string) string {
	return s.leader.gateway + "/v3/clusters/-/topics/" + topic + "/records"
}

func recordOf(bytes int) string {
	return fmt.Sprintf(`{"value":{"type":"STRING","data":%q}}`, strings.Repeat("x", bytes))
}

// crowdUploader sends a body or a stream of records. An idle one keeps its stream open after one large record.
func crowdUploader(ctx context.Context, s *scene, m manner, _ int) {
	if m != idle {
		s.keepUploading(ctx, m, s.recordsOf(dumpTopic.name))
		return
	}

	silence, end := io.Pipe()
	defer context.AfterFunc(ctx, func() { end.Close() })()
	_ = s.request(ctx, m, http.MethodPost, s.recordsOf(dumpTopic.name), io.MultiReader(strings.NewReader(recordOf(900_000)), silence), -1)
}

func crowdBlockedUploader(ctx context.Context, s *scene, _ manner, _ int) {
	s.crowdBytes.Add(1)
	s.keepAsking(ctx, idle, http.MethodPost, s.recordsOf(blockedTopic), recordOf(900_000))
}

var errUnexpected = errors.New("unexpected response")

// posting returns an operation that sends a request, whose response must have a text.
func posting(ctx context.Context, url, body, want string) operation {
	return func(limit time.Duration) error {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		got, err := call(ctx, http.MethodPost, url, body)
		if err == nil && !strings.Contains(got, want) {
			return fmt.Errorf("%w: %.300s, want %s in it", errUnexpected, got, want)
		}
		return err
	}
}

func healthyUploader(ctx context.Context, s *scene) (operation, error) {
	return posting(ctx, s.recordsOf(dumpTopic.name), recordOf(200_000), `"error_code":200`), nil
}

func crowdSender(ctx context.Context, s *scene, m manner, _ int) {
	s.keepUploading(ctx, m, s.leader.collector+"/v1/logs")
}

func healthySender(ctx context.Context, s *scene) (operation, error) {
	return posting(ctx, s.leader.collector+"/events/pageview", fmt.Sprintf(`{"page":%q}`, strings.Repeat("x", 30_000)), ""), nil
}

// crowdRegistryClient either uploads a schema or lists all schemas. An idle one keeps its connection open after one small request.
func crowdRegistryClient(ctx context.Context, s *scene, m manner, number int) {
	switch {
	case m == idle:
		l, err := s.dialLine(ctx, s.leader.registry, m)
		if err == nil {
			fmt.Fprintf(l, "GET /subjects HTTP/1.1\r\nHost: %s\r\n\r\n", s.leader.registry)
			_, _ = io.Copy(io.Discard, l) // It ends with ctx.
		}
	case number%2 == 0:
		s.keepUploading(ctx, m, s.leader.registry+"/subjects/crowd/versions")
	default:
		s.keepAsking(ctx, m, http.MethodGet, s.leader.registry+"/schemas", "")
	}
}

// healthyRegistryClient looks up a schema that is too large to pass without a reservation, in either direction.
func healthyRegistryClient(ctx context.Context, s *scene) (operation, error) {
	url, schema := s.leader.registry+"/subjects/healthy", schemaOf(largeSchemas, 100_000)
	_, err := call(ctx, http.MethodPost, url+"/versions", schema)
	return posting(ctx, url, schema, `"version":1`), err
}

// crowdConsoleReader exports the backlog, and an idle one follows a quiet topic. The export begins with the oldest records. An export
// of the newest reads them all before it sends one, which can take the whole test at the console's rate for a busy machine.
func crowdConsoleReader(ctx context.Context, s *scene, m manner, _ int) {
	route, body := "export", `{"topic":%q,"format":"jsonl","oldest":true}`
	if m == idle {
		route, body = "follow", `{"topic":%q}`
	}
	s.keepAsking(ctx, m, http.MethodPost, s.leader.admin+"/console/api/records/"+route, fmt.Sprintf(body, topicOf(m)))
}

// healthyConsoleReader searches again after the console has said that all its places are taken, as a user would.
func healthyConsoleReader(ctx context.Context, s *scene) (operation, error) {
	search := posting(ctx, s.leader.admin+"/console/api/records/search", `{"topic":"searched","limit":1}`, `"ended":true`)
	return func(limit time.Duration) error {
		for deadline := time.Now().Add(limit); ; {
			err := search(time.Until(deadline))
			if err == nil || !strings.Contains(err.Error(), "searches already") {
				return err
			}
		}
	}, nil
}
