// SPDX-License-Identifier: Apache-2.0

package program_test

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
	"gregor/streams"
)

// releasedNode is a server with what version 0.2 has added: logins, all kinds of groups, Connect and
// the schema registry. A file source writes the lines of a file to a topic, and wordCount counts them.
type releasedNode struct {
	*process
	saslAddr, connectURL, registryURL string
	// work is the working directory of the server. It has the source's file, the state of the
	// Streams application, and a delegation token.
	work string
}

const releasedLine = "to be or not to be"

func newReleasedNode(t *testing.T) *releasedNode {
	var addrs [3]string
	for i := range addrs {
		addr, err := freeport.Addr()
		assert.NoError(t, err)
		addrs[i] = addr
	}
	n := &releasedNode{saslAddr: addrs[0], connectURL: "http://" + addrs[1], registryURL: "http://" + addrs[2], work: t.TempDir()}
	n.process = newProcess(t)
	n.prepare = func(c *exec.Cmd) { c.Dir = n.work }
	const century = "3153600000000"
	n.overrides = slices.Concat(keepForever, quickGroups, []string{
		"listeners=PLAINTEXT://" + n.addr + ",SASL_PLAINTEXT://" + n.saslAddr, "sasl.enabled.mechanisms=SCRAM-SHA-256",
		"delegation.token.secret.key=released", "delegation.token.expiry.time.ms=" + century, "delegation.token.max.lifetime.ms=" + century,
		"log.retention.ms=-1",
		"log.cleaner.delete.retention.ms=" + century, // Streams discards local state that is older.
		// The members that were killed must expire soon.
		"group.streams.min.session.timeout.ms=3000", "group.streams.session.timeout.ms=3000",
		"connect.session.timeout.ms=6000", "connect.heartbeat.interval.ms=500", "connect.scheduled.rebalance.max.delay.ms=0",
		"connect.enable=true", "connect.listeners=" + n.connectURL, "connect.gregor.login=none", "connect.offset.flush.interval.ms=100",
		"connect.offset.storage.partitions=1", "connect.status.storage.partitions=1",
		"registry.enable=true", "registry.listeners=" + n.registryURL, "registry.gregor.login=none",
	})
	return n
}

func awaitReleased(t *testing.T, what string, holds func() bool) {
	t.Helper()
	ctx := within(t, time.Minute)
	for !holds() {
		if ctx.Err() != nil {
			t.Fatalf("timed out before %s", what)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func createReleasedTopics(t *testing.T, addr string, topics ...string) {
	t.Helper()
	created, err := kadm.NewClient(client(t, addr)).CreateTopics(within(t, time.Minute), 1, 1, nil, topics...)
	assert.NoError(t, err)
	assert.NoError(t, created.Error())
}

// awaitResponse repeats a request until its response is a success that contains want.
func awaitResponse(t *testing.T, method, url, body, want string) {
	t.Helper()
	var last []byte
	succeeded := false
	defer func() {
		if !succeeded {
			t.Logf("the last response: %s", last)
		}
	}()
	ctx := within(t, time.Minute)
	awaitReleased(t, fmt.Sprintf("%s %s returned %s", method, url, want), func() bool {
		req, err := http.NewRequestWithContext(ctx, method, url, strings.NewReader(body))
		assert.NoError(t, err)
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false
		}
		defer func() { _ = resp.Body.Close() }()
		last, err = io.ReadAll(resp.Body)
		return err == nil && resp.StatusCode/100 == 2 && strings.Contains(string(last), want)
	})
	succeeded = true
}

// orderSchema returns the request for a version of an Avro schema. Each adds a field with a default.
func orderSchema(version int) string {
	fields := make([]string, version)
	for i := range fields {
		fields[i] = fmt.Sprintf(`{"name":"f%d","type":"int","default":0}`, i+1)
	}
	return fmt.Sprintf(`{"schema":%q}`, `{"type":"record","name":"Order","fields":[`+strings.Join(fields, ",")+`]}`)
}

func (n *releasedNode) register(t *testing.T, version int) {
	t.Helper()
	awaitResponse(t, "POST", n.registryURL+"/subjects/orders-value/versions", orderSchema(version), fmt.Sprintf(`"id":%d`, version))
}

// appendLine makes the source's file have a number of lines, and waits until Connect has stored its end.
func (n *releasedNode) appendLine(t *testing.T, lines int) {
	t.Helper()
	f, err := os.OpenFile(filepath.Join(n.work, "lines.txt"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	assert.NoError(t, err)
	_, err = fmt.Fprintln(f, releasedLine)
	assert.NoError(t, err)
	assert.NoError(t, f.Close())
	position := fmt.Sprintf(`"position":%d`, lines*(len(releasedLine)+1))
	awaitResponse(t, "GET", n.connectURL+"/connectors/lines/offsets", "", position)
}

// counterEnv has the broker's address for the process that runs wordCount while a release is recorded.
const counterEnv = "RELEASED_COUNTER"

func runCounter(t *testing.T, addr string) {
	ctx, stop := signal.NotifyContext(t.Context(), syscall.SIGTERM)
	defer stop()
	assert.NoError(t, streams.Run(ctx, wordCount(), wordCountConfig(addr, "state")))
}

// fill writes the data. At last it ends the Streams application, which has a process of its own, with a signal.
func (n *releasedNode) fill(t *testing.T, end syscall.Signal) {
	createReleasedTopics(t, n.addr, append([]string{"jobs"}, wordCountTopics...)...)
	n.fillToken(t)
	n.fillGroups(t)
	awaitResponse(t, "PUT", n.registryURL+"/config/orders-value", `{"compatibility":"FULL"}`, "FULL")
	n.register(t, 1)
	n.register(t, 2)
	source := `{"connector.class":"FileStreamSource","file":"lines.txt","topic":"lines",` +
		`"value.converter":"org.apache.kafka.connect.storage.StringConverter"}`
	awaitResponse(t, "PUT", n.connectURL+"/connectors/lines/config", source, "lines.txt")
	n.appendLine(t, 1)

	counter := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestReleasedData$")
	counter.Dir = n.work
	counter.Env = append(os.Environ(), counterEnv+"="+n.addr)
	assert.NoError(t, counter.Start())
	awaitCount(within(t, time.Minute), t, n.addr, "be", 2)
	assert.NoError(t, counter.Process.Signal(end))
	err := counter.Wait()
	if end == syscall.SIGTERM {
		assert.NoError(t, err)
	}
}

// check checks the data after a number of restarts with this version, and adds a schema and a line.
func (n *releasedNode) check(t *testing.T, restarts int) {
	n.checkGroupTypes(t)
	n.checkLogins(t)
	n.checkGroups(t)

	awaitResponse(t, "GET", n.registryURL+"/subjects/orders-value/versions/2", "", "f2")
	awaitResponse(t, "GET", n.registryURL+"/schemas/ids/1", "", "f1")
	awaitResponse(t, "GET", n.registryURL+"/config/orders-value", "", "FULL")
	n.register(t, 3+restarts)

	lines := 2 + restarts
	n.appendLine(t, lines)
	if got := len(readReleased(t, n.addr, "lines", 0)); got != lines {
		t.Errorf("the file source has written %d records, want %d: it must continue at its stored offset", got, lines)
	}
	n.checkStreams(t, lines, restarts > 0)
}

// checkStreams has wordCount continue from the release's local state, or from its changelogs alone.
func (n *releasedNode) checkStreams(t *testing.T, lines int, fromChangelogs bool) {
	ctx := within(t, time.Minute)
	dir := filepath.Join(n.work, "state")
	if fromChangelogs {
		assert.NoError(t, os.RemoveAll(dir))
	}
	app, err := streams.Start(ctx, wordCount(), wordCountConfig(n.addr, dir))
	assert.NoError(t, err)
	awaitCount(ctx, t, n.addr, "be", 2*lines)
	var restored int64
	awaitReleased(t, "the tasks have reported their work", func() bool {
		var processed int64
		restored = 0
		for _, task := range app.Status().Tasks {
			restored += task.Restored
			processed += task.Processed
		}
		return processed > 1
	})
	// After kill -9 the local state may lack the last commits.
	if strings.HasSuffix(t.Name(), "-stopped") && (restored > 0) != fromChangelogs {
		t.Errorf("%d records were restored; want some only without local state (removed: %t)", restored, fromChangelogs)
	}
	assert.NoError(t, app.Close(ctx))
}
