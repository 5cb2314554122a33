// SPDX-License-Identifier: Apache-2.0

package scribe

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
	"gregor/connect/tasktest"
	"gregor/internal/testing/freeport"
)

// The frames of a call with the sequence number 7, and of its responses, are written out so that they do not depend on the encoder.
const (
	strictLog = "\x80\x01\x00\x01\x00\x00\x00\x03Log\x00\x00\x00\x07"
	oldLog    = "\x00\x00\x00\x03Log\x01\x00\x00\x00\x07"

	strictOK = "\x80\x01\x00\x02\x00\x00\x00\x03Log\x00\x00\x00\x07\x08\x00\x00\x00\x00\x00\x00\x00"
	oldOK    = "\x00\x00\x00\x03Log\x02\x00\x00\x00\x07\x08\x00\x00\x00\x00\x00\x00\x00"
	tryLater = "\x80\x01\x00\x02\x00\x00\x00\x03Log\x00\x00\x00\x07\x08\x00\x00\x00\x00\x00\x01\x00"
)

func int32Of(n int) string { return string(binary.BigEndian.AppendUint32(nil, uint32(n))) }

func sized(s string) string { return int32Of(len(s)) + s }

func logEntry(category, message string) string {
	return "\x0b\x00\x01" + sized(category) + "\x0b\x00\x02" + sized(message) + "\x00"
}

func arguments(entries ...string) string {
	return "\x0f\x00\x01\x0c" + int32Of(len(entries)) + strings.Join(entries, "") + "\x00"
}

func logCall(messages ...string) string {
	var entries []string
	for _, m := range messages {
		entries = append(entries, logEntry("web", m))
	}
	return sized(strictLog + arguments(entries...))
}

// server is a task whose connections are pipes. It runs in a synctest bubble.
type server struct {
	*receiver
	*tasktest.Task
	t *testing.T
}

func newServer(t *testing.T, memory int, properties connect.Config) server {
	c, err := Source().Configure(properties)
	if err != nil {
		t.Fatal(err)
	}
	task := tasktest.New(t)
	task.Memory = memory
	return server{newReceiver(c, task), task, t}
}

// peer is a sender's end of a connection.
type peer struct {
	net.Conn
	t         *testing.T
	responses chan string // closed with the connection
}

func (s server) dial() peer {
	near, far := net.Pipe()
	s.Go("connection", func(ctx context.Context) error {
		s.serve(ctx, far, "10.0.0.1")
		return nil
	})
	p := peer{near, s.t, make(chan string, 100)}
	go func() {
		defer close(p.responses)
		for size := uint32(0); binary.Read(near, binary.BigEndian, &size) == nil; {
			frame := make([]byte, size)
			io.ReadFull(near, frame)
			p.responses <- string(frame)
		}
	}()
	return p
}

func (p peer) send(frames ...string) {
	io.WriteString(p, strings.Join(frames, ""))
	synctest.Wait()
}

// want compares the responses that have arrived, without letting time pass.
func (p peer) want(when string, want ...string) {
	p.t.Helper()
	synctest.Wait()
	var got []string
	for len(p.responses) > 0 {
		got = append(got, <-p.responses)
	}
	if !slices.Equal(got, want) {
		p.t.Fatalf("%s: responses %q, want %q", when, got, want)
	}
}

// read returns the next records, or none if there are none now.
func (s server) read() []connect.Record {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	records, _ := s.Read(ctx)
	return records
}

func (s server) wantRead(when string, want ...string) []connect.Record {
	s.t.Helper()
	records := s.read()
	var got []string
	for _, r := range records {
		got = append(got, r.Value.Value.(string))
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("%s: read %q, want %q", when, got, want)
	}
	return records
}

func (s server) ack(records []connect.Record) { s.Acked(s.t.Context(), records) }

func (s server) wantNothingReserved() {
	s.t.Helper()
	if !s.queue.reserve(s.queue.limit) {
		s.t.Errorf("the queue is not empty, want all its %d bytes free", s.queue.limit)
	}
}

func TestOKFollowsTheAcknowledgementOfTheLastMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1<<20, nil)
		p := s.dial()
		p.send(logCall("a", "b"), sized(oldLog+arguments(logEntry("web", "c"))), logCall())
		records := s.wantRead("three pipelined calls", "a", "b", "c")
		s.ack(records[:1])
		p.want("after half of the first call")
		s.ack(records[1:2])
		p.want("after the first call", strictOK)
		s.ack(records[2:])
		p.want("after the second call", oldOK, strictOK)
		s.wantNothingReserved()
	})
}

func TestALargeCallIsReadInParts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 4<<20, nil)
		p := s.dial()
		p.send(logCall(slices.Repeat([]string{strings.Repeat("x", 1000)}, 600)...))
		reads, n := 0, 0
		for records := s.read(); len(records) > 0; records = s.read() {
			p.want(fmt.Sprint("after ", n, " records"))
			s.ack(records)
			reads++
			n += len(records)
		}
		p.want("after all records", strictOK)
		if reads != 3 || n != 600 {
			t.Errorf("%d records in %d reads, want 600 in 3", n, reads)
		}
	})
}

func TestAnOutageAddsOneCopyOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1<<20, nil)
		p := s.dial()
		p.send(logCall("a"))
		inFlight := s.wantRead("the first attempt", "a")
		time.Sleep(4 * time.Second)
		p.want("after the timeout", tryLater)
		p.send(logCall("a"))
		p.want("while the first attempt is under way", tryLater)
		s.wantRead("the second attempt")
		s.ack(inFlight)
		p.send(logCall("a"))
		s.ack(s.wantRead("the third attempt", "a"))
		p.want("after the outage", strictOK)
		if n := s.Counter("calls_deferred"); n != 2 {
			t.Errorf("calls_deferred is %d, want 2", n)
		}
		s.wantNothingReserved()
	})
}

func TestACallThatWasNotReadIsWithdrawn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1<<20, nil)
		p := s.dial()
		p.send(logCall("a"))
		time.Sleep(4 * time.Second)
		p.want("while the task is paused", tryLater)
		s.wantRead("after the pause")
		s.wantNothingReserved()
	})
}

func TestAStoppingTaskAnswersAllCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1<<20, nil)
		p := s.dial()
		p.send(logCall("a"), logCall("b"), logCall("c"))
		s.ack(s.read()[:1])
		s.Stop()
		p.want("after the stop", strictOK, tryLater, tryLater)
	})
}

func TestTheQueueIsLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 2000, nil)
		first, second := s.dial(), s.dial()
		large := strings.Repeat("x", 600)
		first.send(logCall(large))
		second.send(logCall("fits", large))
		second.want("a call beside another", tryLater)
		s.ack(s.wantRead("a full queue", large))
		first.want("the first call", strictOK)

		second.send(logCall(large, large))
		response := <-second.responses
		if response[3] != kindException || !strings.Contains(response, "gregor.task.memory") {
			t.Errorf("a call above the limit gets %q, want an exception that names the setting", response)
		}
		second.send(logCall("next"))
		s.wantRead("after the refusals", "next")
		s.wantNothingReserved()
	})
}

func TestStatusAndOtherMethods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1<<20, nil)
		p := s.dial()
		message := func(kind, method, body string) string {
			return "\x80\x01\x00" + kind + sized(method) + int32Of(9) + body
		}
		getStatus := sized(message("\x01", "getStatus", "\x00"))
		p.send(sized(message("\x04", "shutdown", "\x00")), getStatus, sized(message("\x01", "getName", "\x00")))
		unknown := "\x0b\x00\x01" + sized("scribe-source has only the methods Log and getStatus") + "\x08\x00\x02" + int32Of(1) + "\x00"
		p.want("three methods", message("\x02", "getStatus", "\x08\x00\x00"+int32Of(2)+"\x00"), message("\x03", "getName", unknown))

		p.send(logCall("a"))
		s.read()
		time.Sleep(4 * time.Second)
		p.want("after the timeout", tryLater)
		p.send(getStatus)
		p.want("during an outage", message("\x02", "getStatus", "\x08\x00\x00"+int32Of(5)+"\x00"))
	})
}

const unknownFields = "\x02\x00\x03\x01" + "\x06\x00\x04ab" + "\x08\x00\x05abcd" + "\x0a\x00\x06abcdefgh" + "\x10\x00\x070123456789abcdef" +
	"\x0d\x00\x08\x0b\x0f\x00\x00\x00\x01\x00\x00\x00\x01k\x0c\x00\x00\x00\x01\x03\x00\x01x\x00"

func TestUnknownFieldsAreSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newServer(t, 1<<20, nil)
		s.dial().send(sized(strictLog + unknownFields + arguments(unknownFields+logEntry("web", "a"), "\x00")))
		s.wantRead("an entry with more fields, and one with none", "a", "")
	})
}

func badFrames() map[string]string {
	good := logEntry("web", "b")
	return map[string]string{
		"no framing":          strictLog + arguments(good),
		"HTTP":                "GET / HTTP/1.1\r\n\r\n",
		"compact encoding":    sized("\x82\x21\x07\x03Log\x19\x0c\x00"),
		"empty":               sized(""),
		"a reply":             sized(strictOK),
		"no arguments":        sized(strictLog + "\x00"),
		"a list of strings":   sized(strictLog + "\x0f\x00\x01\x0b" + int32Of(1) + sized("b") + "\x00"),
		"a number as message": sized(strictLog + arguments(good, "\x08\x00\x02abcd\x00")),
		"negative count":      sized(strictLog + "\x0f\x00\x01\x0c" + int32Of(-1) + "\x00"),
		"count above frame":   sized(strictLog + "\x0f\x00\x01\x0c" + int32Of(1<<30) + good + "\x00"),
		"negative length":     sized(strictLog + arguments(good, "\x0b\x00\x02"+int32Of(-1)+"\x00")),
		"length above frame":  sized(strictLog + arguments(good, "\x0b\x00\x02"+int32Of(1<<30)+"\x00")),
		"unknown type":        sized(strictLog + arguments(good, "\x63\x00\x03\x00")),
		"deep nesting":        sized(strictLog + arguments(strings.Repeat("\x0c\x00\x03", 99)+strings.Repeat("\x00", 99)+good)),
		"two calls in one":    sized(strictLog + arguments(good) + strictLog + arguments(good)),
		"silence within":      logCall("b", "c")[:50],
	}
}

func TestABadFrameEndsItsConnectionOnly(t *testing.T) {
	for name, frame := range badFrames() {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newServer(t, 1<<20, connect.Config{"scribe.timeout.ms": "3600000"})
				p := s.dial()
				p.send(logCall("a"), frame)
				time.Sleep(frameTimeout)
				s.ack(s.wantRead("a good frame and a bad one", "a"))
				p.want("the good frame", strictOK)
				if _, open := <-p.responses; open || s.Counter("frames_invalid") != 1 || s.Err() != nil {
					t.Errorf("open %v, frames_invalid %d, error %v; want a closed connection, 1 and none",
						open, s.Counter("frames_invalid"), s.Err())
				}
				s.wantNothingReserved()
			})
		})
	}
}

func TestFormats(t *testing.T) {
	for format, want := range map[string]string{
		"line":  `["größe" "0123456789"]`,
		"bytes": `["gr\xf6\xdfe\r\n" "0123456789"]`,
		"event": `["größe 10.0.0.1 web" "0123456789 10.0.0.1 web"]`,
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newServer(t, 1<<20, connect.Config{"format": format, "scribe.max.message.bytes": "10"})
			s.dial().send(logCall("gr\xf6\xdfe\r\n", "0123456789abc"))
			var values, headers []string
			for _, r := range s.read() {
				if event, ok := r.Value.Value.(connect.Struct); ok {
					r.Value.Value = fmt.Sprintf("%s %s %s", event.Get("message"), event.Get("host"), event.Get("app"))
				}
				values = append(values, fmt.Sprintf("%s", r.Value.Value))
				for _, h := range r.Headers {
					headers = append(headers, fmt.Sprintf("%s %s %s=%s", r.Topic, r.Key.Value, h.Key, h.Data.Value))
				}
			}
			if got := fmt.Sprintf("%q", values); got != want {
				t.Errorf("%s: values %s, want %s", format, got, want)
			}
			const category = "scribe.web 10.0.0.1 scribe.category=web"
			wantHeaders := []string{category, category, "scribe.web 10.0.0.1 gregor.truncated=true"}
			if !slices.Equal(headers, wantHeaders) || s.Counter("messages_truncated") != 1 {
				t.Errorf("%s: headers %q and %d truncated, want %q and 1", format, headers, s.Counter("messages_truncated"), wantHeaders)
			}
		})
	}
}

func TestRouting(t *testing.T) {
	categories := []string{"web", "a.b", "", "a b", strings.Repeat("x", 249), "mail", "web"}
	for _, c := range []struct {
		config connect.Config
		want   string
	}{
		{nil, "scribe.web scribe.a_b scribe scribe scribe scribe.mail scribe.web"},
		{connect.Config{"scribe.max.topics": "1"}, "scribe.web scribe scribe scribe scribe scribe scribe.web"},
		{connect.Config{"topic": "logs", "scribe.max.topics": "1"}, "logs logs logs logs logs logs logs"},
		{connect.Config{"topic": "logs", "scribe.categories": "a.b", "scribe.default.topic": "o"}, "o logs o o o o o"},
		{connect.Config{"topic": "${category}", "scribe.categories": "web,mail", "scribe.default.topic": "o"}, "web o o o o mail web"},
	} {
		s := newServer(t, 1<<20, c.config)
		var topics []string
		for _, category := range categories {
			topics = append(topics, s.record(&call{}, entry{category: category}).Topic)
		}
		if got := strings.Join(topics, " "); got != c.want {
			t.Errorf("%v: topics %s, want %s", c.config, got, c.want)
		}
	}
}

func TestWrongSettings(t *testing.T) {
	for _, setting := range []string{
		"topic=${category}", "topic=logs.${topic}", "scribe.default.topic=${category}", "scribe.categories=web,a/b", "scribe.timeout.ms=0",
	} {
		name, value, _ := strings.Cut(setting, "=")
		_, err := Source().Configure(connect.Config{name: value})
		if refusal, ok := errors.AsType[*connect.SettingError](err); !ok || refusal.Name != name {
			t.Errorf("%s: error %v, want a refusal of that setting", setting, err)
		}
	}
}

func TestOverTCP(t *testing.T) {
	task := tasktest.New(t)
	addr, _ := freeport.Addr()
	_, port, _ := net.SplitHostPort(addr)
	config := connect.Config{"scribe.port": port, "scribe.max.connections": "1", "scribe.timeout.ms": "600000"}
	source, err := task.OpenSource(Source(), config)
	if err != nil {
		t.Fatal(err)
	}
	defer source.Close()
	if _, err := task.OpenSource(Source(), config); err == nil || !strings.Contains(err.Error(), "scribe.port") {
		t.Errorf("a second task on the port: error %v, want one that names the setting", err)
	}
	exchange := func(request string, meanwhile func()) string {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		io.WriteString(conn, request)
		conn.(*net.TCPConn).CloseWrite()
		meanwhile()
		response, _ := io.ReadAll(conn)
		return string(response)
	}
	got := exchange(logCall("a"), func() {
		records, err := source.Read(t.Context())
		if err != nil || records[0].Key.Value != "127.0.0.1" {
			t.Fatalf("records %v and error %v, want one from 127.0.0.1", records, err)
		}
		exchange("", func() {})
		source.(connect.Acknowledger).Acked(t.Context(), records)
	})
	if got != sized(strictOK) || task.Counter("connections_refused") != 1 {
		t.Errorf("response %q and %d refused connections, want OK and 1", got, task.Counter("connections_refused"))
	}
}

func FuzzRequest(f *testing.F) {
	f.Add([]byte(logCall("a", "b")))
	f.Add([]byte(sized(oldLog + unknownFields + arguments(logEntry("", "")))))
	for _, frame := range badFrames() {
		f.Add([]byte(frame))
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		s := newServer(t, 2000, nil)
		req, err := s.readRequest(bufio.NewReader(bytes.NewReader(frame)), "10.0.0.1")
		if records := s.read(); (len(records) > 0) != (req.call != nil) || (err != nil && req.call != nil) {
			t.Errorf("%d records of the call %v with the error %v, want records only of a call without an error", len(records), req.call, err)
		}
		s.wantNothingReserved()
	})
}
