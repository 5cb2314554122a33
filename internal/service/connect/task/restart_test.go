// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/service/connect/task"
)

// serve starts a server that answers with the status that answer gives for a request's body, and returns its URL.
func (f *fixture) serve(answer func(body string) (int, string)) string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status, text := answer(string(body))
		w.WriteHeader(status)
		fmt.Fprint(w, text)
	}))
	f.t.Cleanup(server.Close)
	return server.URL
}

// hook returns the settings of an HTTP sink whose endpoint refuses "bad", and answers "gone" with 404 while it is down.
func (f *fixture) hook() string {
	return sink + " connector.class=http-sink http.url=" + f.serve(func(body string) (int, string) {
		switch {
		case body == "bad":
			return http.StatusBadRequest, ""
		case body == "gone" && f.down.Load():
			return http.StatusNotFound, ""
		}
		f.out.add(body)
		return http.StatusOK, ""
	})
}

func TestBadRecordIsNotMetAgain(t *testing.T) {
	f := newFixture(t)
	f.Produce("t", "a", "b", "bad", "c")
	f.broker.Topic("compacted", 1, "cleanup.policy=compact")
	for name, settings := range map[string]string{
		"a sink":                  f.hook(),
		"a queue":                 source + " name=q topic=u words=1,x ack=true gregor.isolation=process " + numeric,
		"a source in transaction": source + " name=e topic=compacted words=keyless " + once,
	} {
		h := f.start(settings)
		f.awaitState(h, task.Failed)
		if s := h.Status(); !strings.Contains(s.Trace, halted) || s.Restarts != 0 {
			t.Errorf("%s: %d restarts and the trace %q, want none and %q", name, s.Restarts, s.Trace, halted)
		}
	}
	f.equal(f.out, "a,b")
	f.equal(f.offsets(sink), "[map[kafka_offset:2]]")
}

func TestFailureInTheMiddleOfAWriteRepeatsNothing(t *testing.T) {
	for _, isolation := range []string{"none", "process"} {
		t.Run(isolation, func(t *testing.T) {
			f := newFixture(t)
			f.down.Store(true)
			f.Produce("t", "1", "2", `"gone"`, "{", "3")
			h := f.start(f.hook(), tolerant, "value.converter=JsonConverter value.converter.schemas.enable=false gregor.isolation="+isolation)
			f.awaitText(&f.traces, "attempt 4 at")
			f.equal(f.out, "1,2")
			_, afterFailure, _ := strings.Cut(f.traces.String(), "FAILED")
			if strings.Contains(afterFailure, "RUNNING") || !strings.Contains(afterFailure, "RESTARTING 127.0.0.1") {
				t.Errorf("states after the first failure: %s; want RESTARTING with the failure, and never RUNNING", afterFailure)
			}
			f.down.Store(false)
			f.awaitState(h, task.Running)
			f.equal(f.out, "1,2,gone,3")
			f.equal(f.Values("dead"), "[{]")
		})
	}
}

func TestRestartedSinkCommitsEachPoll(t *testing.T) {
	f := newFixture(t, "consumer.max.poll.records=1 offset.flush.interval.ms=600000")
	f.Produce("t", "a", "break")
	f.start(sink)
	f.awaitText(&f.traces, "attempt 4 at")
	f.equal(f.offsets(sink), "[map[kafka_offset:1]]")
}

func TestHarmfulFailureDoesNotRecurWithoutEnd(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("t", 1)
	f.broker.Fail(kmsg.Produce, kerr.TopicAuthorizationFailed, -1)
	f.options.Standalone, f.Worker["offset.storage.file.filename"] = true, t.TempDir()+"/offsets"
	queue := f.start(source, "words=a ack=true")
	f.awaitText(&f.traces, halted)
	f.equal(queue.Status().Restarts, "2")

	// A source that takes nothing from its origin may keep trying.
	file := f.start(source, "words=a")
	f.awaitText(&f.traces, "attempt 5 at")
	f.broker.Fail(kmsg.Produce, kerr.TopicAuthorizationFailed, 0)
	f.awaitRecords(file, 1)
	f.awaitState(file, task.Running)
}

func TestIdleTaskRecovers(t *testing.T) {
	f := newFixture(t)
	f.broker.Topic("t", 1)
	f.broker.Fail(kmsg.OffsetFetch, kerr.GroupAuthorizationFailed, 1)
	h := f.start(sink)
	f.awaitText(&f.traces, "RESTARTING")
	f.awaitState(h, task.Running)
	f.equal(h.Status().Trace, "")
}

func TestEphemeralSourceLosesOnlyTheBadRecord(t *testing.T) {
	f := newFixture(t)
	h := f.start(source, numeric, "ephemeral=true finite=true words=x,1,y,2")
	f.Await("the end of the source", func() bool { return h.Status().Done })
	f.equal(f.Values("t"), "[1 2]")
	f.equal(h.Status().Restarts, "2")
}

func TestOnlyTheRecordsOwnErrorSkipsIt(t *testing.T) {
	f := newFixture(t)
	f.Produce("t", "\x00\x00\x00\x00\x07\x02a")
	for i, c := range []struct {
		status, code int
		skipped      bool
	}{
		{http.StatusServiceUnavailable, 50001, false},
		{http.StatusUnauthorized, 40101, false},
		{http.StatusNotFound, 404, false}, // The URL is not that of a registry.
		{http.StatusNotFound, 40403, true},
	} {
		url := f.serve(func(string) (int, string) { return c.status, fmt.Sprintf(`{"error_code":%d,"message":"no"}`, c.code) })
		name := fmt.Sprint("c", i)
		h := f.start(sink, tolerant, "name="+name, "errors.retry.timeout=0 gregor.restart=never",
			"value.converter=AvroConverter value.converter.schema.registry.url="+url)
		skipped := func() bool { return slices.Contains(f.deadLetterHeaders("connector.name"), name) }
		f.Await("a failure or a dead-letter record", func() bool { return h.Status().State == task.Failed || skipped() })
		if got := skipped(); got != c.skipped {
			t.Errorf("after error %d the record is skipped: %t, want %t", c.code, got, c.skipped)
		}
	}
}

func TestRefusedSchemaSkipsNoRecordOfASource(t *testing.T) {
	f := newFixture(t)
	for code, status := range map[int]int{409: http.StatusConflict, 42201: http.StatusUnprocessableEntity, 40403: http.StatusNotFound} {
		url := f.serve(func(string) (int, string) { return status, fmt.Sprintf(`{"error_code":%d,"message":"no"}`, code) })
		h := f.start(source, fmt.Sprint("name=c", code), "words=a,b finite=true errors.tolerance=all gregor.restart=never",
			"value.converter=AvroConverter value.converter.schema.registry.url="+url)
		f.Await("a failure or the end", func() bool { return h.Status().State == task.Failed || h.Status().Done })
		if trace := h.Status().Trace; !strings.Contains(trace, "is not skipped") {
			t.Errorf("after error %d the trace is %q, want a failure that skips nothing", code, trace)
		}
	}
}
