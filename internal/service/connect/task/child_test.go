// SPDX-License-Identifier: Apache-2.0

package task_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/service/connect/task"
)

func TestChildUsesTheWorkersConnectionsAndOffsets(t *testing.T) {
	f := newFixture(t)
	var calls list
	f.Worker["bootstrap.servers"] = "in-memory.invalid:1"
	f.options.Dial = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, f.broker.Addr())
	}
	hook := func(name string) func(context.Context) error {
		return func(context.Context) error { calls.add(name); return nil }
	}
	spec := task.Spec{BeforeProducer: hook("before"), AfterProducer: hook("after"), OnTopic: func(topic string) { calls.add(topic) }}
	h := f.startSpec(spec, source, once, "gregor.isolation=process words=a,b")
	f.Await("records", func() bool { return len(f.Values("t")) == 2 })
	h.SetPaused(true)
	f.awaitState(h, task.Paused)
	h.Stop()
	f.equal(&calls, "before,after,t")
	f.equal(h.Status().Records, "2")
	f.finish(source, "gregor.isolation=process words=a,b,c")
	f.equal(f.Values("t"), "[a b c]")
	f.equal(f.offsets(source), "[map[next:3]]")
}

func TestTheStatusHasTheNeedAndCountsPlainText(t *testing.T) {
	f := newFixture(t)
	for _, isolation := range []string{"none", "process"} {
		h := f.start(source, "words=a,b need=repair transforms=e transforms.e.type=gregor.transforms.Expr transforms.e.keep=value.a==null",
			"name="+isolation, "gregor.isolation="+isolation)
		f.Await("two records of plain text", func() bool { return h.Status().PlainText == 2 })
		h.SetPaused(true)
		f.awaitState(h, task.Paused)
		f.Await("the need of the paused task", func() bool { return h.Status().Need == "repair" })
	}
}

func TestFailuresAreContained(t *testing.T) {
	f := newFixture(t)
	f.start(source, "gregor.restart=never name=a words=panic")
	f.start(source, "gregor.restart=never name=b words=crash gregor.isolation=process")
	f.start(source, "gregor.restart=never name=c words=leak gregor.isolation=process gregor.task.memory=1024")
	f.awaitText(&f.traces, "FAILED panic: in Read")
	f.awaitText(&f.traces, "exit status 2\npanic: in a driver")
	f.awaitText(&f.traces, "out of memory")
}

func TestSecretsStayHidden(t *testing.T) {
	f := newFixture(t, "config.providers=dir config.providers.dir.class=DirectoryConfigProvider")
	dir := t.TempDir()
	f.check(os.WriteFile(filepath.Join(dir, "key"), []byte("s3cr3t"), 0o600))
	reference := "${dir:" + dir + ":key}"
	var plans list
	defer f.rt().StartConnector(task.ConnectorSpec{Name: "c", Config: properties(source, "token="+reference),
		OnPlan: func(_ context.Context, tasks []map[string]string) error { plans.add(fmt.Sprint(tasks)); return nil }}).Stop()
	f.awaitText(&plans, "derived:<"+reference+">")
	f.awaitText(&plans, "task.class:org.example.WordsTask")
	for _, isolation := range []string{"none", "process"} {
		f.awaitState(f.start(source, "token="+reference, "gregor.isolation="+isolation), task.Failed)
	}
	f.awaitText(&f.traces, "refused [hidden]")
	f.equal(strings.Count(f.log.String(), "logging in with [hidden]"), "2")
	f.equal(strings.Contains(fmt.Sprint(&plans, &f.traces, &f.log), "s3cr3t"), "false")
}

// stringRegistry is an in-memory schema registry in which every schema is Avro's string, with id 7.
type stringRegistry struct{}

func (stringRegistry) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{
		StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(strings.NewReader(`{"id":7,"schema":"\"string\""}`)),
	}, nil
}

func TestChildUsesTheWorkersRegistry(t *testing.T) {
	f := newFixture(t)
	f.options.RegistryURL, f.options.RegistryHTTP = "http://in-memory.invalid", &http.Client{Transport: stringRegistry{}}
	f.Produce("t", "\x00\x00\x00\x00\x07\x02a")
	h := f.start(sink, "gregor.isolation=process value.converter=AvroConverter")
	f.Await("a commit", func() bool { return fmt.Sprint(f.offsets(sink)) == "[map[kafka_offset:1]]" })
	f.equal(h.Status().Restarts, "0")
}
