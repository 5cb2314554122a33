// SPDX-License-Identifier: Apache-2.0

package control

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"gregor/broker/registry"
	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestMain(m *testing.M) {
	await.RaiseParallel()
	m.Run()
}

// process is a session as a package of another language sees it.
type process struct {
	t       *testing.T
	session *session
	in      io.WriteCloser
	out     *bufio.Reader
	ended   chan struct{}
}

func launch(t *testing.T) *process {
	commands, in := io.Pipe()
	out, responses := io.Pipe()
	cfg := Config{In: commands, Out: responses, Log: io.Discard, Version: "1.2.3", Registry: registry.Service()}
	p := &process{t: t, session: &session{cfg: cfg, timeout: await.Limit}, in: in, out: bufio.NewReader(out), ended: make(chan struct{})}
	go func() {
		defer close(p.ended)
		if err := p.session.run(context.Background()); err != nil {
			t.Error(err)
		}
	}()
	t.Cleanup(func() {
		_, _ = in.Close(), out.Close() // Pipes close without errors.
		<-p.ended
	})
	return p
}

func (p *process) send(line string) {
	p.t.Helper()
	_, err := io.WriteString(p.in, strings.TrimSuffix(line, "\n")+"\n")
	assert.NoError(p.t, err)
}

func (p *process) receive() string { return assert.Must(p.out.ReadString('\n')) }

// expect checks that the next response contains a text, in which quotes need no escapes.
func (p *process) expect(want string) {
	p.t.Helper()
	if got := strings.ReplaceAll(p.receive(), `\"`, `"`); !strings.Contains(got, want) {
		p.t.Errorf("the response is %.2000s want one with %s", got, want)
	}
}

func (p *process) start(fields string) startResult {
	p.t.Helper()
	p.send(`{"id":0,"command":"start","default_timeout_ms":180000` + fields + `}`)
	var resp struct {
		Result startResult
		Error  *failure
	}
	assert.NoError(p.t, json.Unmarshal([]byte(p.receive()), &resp))
	assert.Equal(p.t, "the error of start", resp.Error, nil)
	return resp.Result
}

func (p *process) refuses(cases [][2]string) {
	p.t.Helper()
	for _, c := range cases {
		p.send(`{"id":1,"command":` + c[0] + `}`)
		p.expect(`{"id":1,"error":{"kind":"invalid","message":"` + c[1])
	}
}

func TestMistakesGetAClearMessage(t *testing.T) {
	t.Parallel()
	p := launch(t)
	p.refuses([][2]string{
		{`"report"`, `the command start must come first`},
		{`"starts"`, `unknown command "starts"; did you mean "start"?`},
		{`"start","nodes":0`, `the field nodes must be at least 1`},
		{`"start","nodes":"3"`, `start: the field nodes has a JSON string where it needs an integer`},
		{`"start","nodes":3,"port":65534`, `the field port must be at most 65533`},
		{`"start","nodes":3,"secure":true`, `only a single node can be secured`},
		{`"start","settings":{"num.partition":2}`, `unknown broker setting "num.partition"; did you mean "num.partitions"?`},
		{`"start","settings":{"num.partitions":"two"}`, `start node 1: `},
		{`"start","settings":{"num.partitions":[1]}`, `start: the field settings is wrong: num.partitions must be a string`},
		{`"start","settings":{"listeners":"PLAINTEXT://:9092"}`, `the test broker sets listeners itself`},
	})

	p.start("")
	p.refuses([][2]string{
		{`"start"`, `the brokers have already started`},
		{`"createTopic"`, `unknown command "createTopic"; did you mean "create_topic"?`},
		{`"records"`, `records: the field topic is missing`},
		{`"records","Topic":"a"`, `records: unknown field "Topic"; did you mean "topic"?`},
		{`"records","topic":"a b"`, ``},
		{`"records","topic":"a","timeout_ms":0`, `the field timeout_ms is wrong: it must be at least 1`},
		{`"produce","topic":"a","records":[{"value":"2 apples"}]`, `produce: the field records is wrong: the field value must be bytes in base64`},
		{`"produce","topic":"a","records":[{"offset":1}]`, `produce: the field records is wrong: unknown field "offset"`},
		{`"produce","topic":"a","records":[{"partition":1}]`, `topic a has no partition 1`},
		{`"fail","request":"Prodcue","error":"NOT_ENOUGH_REPLICAS"`, `unknown request type "Prodcue"; did you mean "Produce"?`},
		{`"fail","request":"Produce","error":"NOT_ENOUGH_REPLICA"`, `unknown error "NOT_ENOUGH_REPLICA"; did you mean "NOT_ENOUGH_REPLICAS"?`},
		{`"fail","request":"Produce","error":"NONE"`, `unknown error "NONE"`},
		{`"lose_request","request":"Produce","times":0`, `the field times must be at least 1`},
		{`"delay","request":"Produce","delay_ms":1,"node":2`, `there is no node 2`},
		{`"kill","node":0`, `there is no node 0`},
		{`"move_leader","topic":"a"`, `a leader can move only in a cluster`},
		{`"user"`, `only a secured broker has users`},
	})
	p.send(`{"id":2,"command":"records","topic":"b"}`)
	p.expect(`"failed","message":"there is no topic "b"; the topics are ["a"]`)
}

func TestLinesAsOtherSystemsWriteThem(t *testing.T) {
	t.Parallel()
	p := launch(t)
	p.send("\ufeff" + `{"id":1,"command":"start"}` + "\r\n\r\n" + `{"id":2,"command":"clear_faults"}` + "\r\n")
	if both := p.receive() + p.receive(); strings.Count(both, `"result"`) != 2 {
		t.Errorf("the responses are %s, want two results", both)
	}

	p.send(`{"command":"produce","id":3,"topic":"` + strings.Repeat("x", maxLineBytes) + `"}`)
	p.expect(`{"id":3,"error":{"kind":"invalid","message":"a command may have at most 64 MiB`)
	p.send(fmt.Sprintf(`{"id":4,"command":"produce","topic":"a","records":[{"value":"%s"}]}`, strings.Repeat("eHh4", 300_000)))
	p.expect(`{"id":4,"result"`)
}

func TestAWaitBlocksNeitherOtherCommandsNorTheEnd(t *testing.T) {
	t.Parallel()
	p := launch(t)
	addr := p.start("").BootstrapServers
	p.send(`{"id":1,"command":"wait_for_records","topic":"a"}`)
	p.send(`{"id":2,"command":"wait_for_group","group":"never"}`)
	p.send(`{"id":3,"command":"produce","topic":"a","records":[{}]}`)
	p.expect(`"result"`)
	p.expect(`"result"`)

	assert.NoError(t, p.in.Close())
	<-p.ended
	await.True(t, "the port is closed", func() bool {
		conn, err := net.Dial("tcp", addr)
		return err != nil || conn.Close() != nil
	})
}

func TestAPortInUseFailsTheStart(t *testing.T) {
	t.Parallel()
	taken := assert.Must(net.Listen("tcp", "127.0.0.1:0"))
	defer taken.Close()
	p := launch(t)
	p.send(fmt.Sprintf(`{"id":1,"command":"start","port":%d}`, taken.Addr().(*net.TCPAddr).Port))
	p.expect(`"kind":"failed","message":"start node 1: listen`)
}

func TestACrashEndsWaitsAndFailsTheTest(t *testing.T) {
	t.Parallel()
	p := launch(t)
	p.start("")
	p.send(`{"id":1,"command":"wait_for_records","topic":"never"}`)
	cluster, _ := p.session.state()
	cluster.Nodes()[0].Disk().Add(vfs.Rule{Ops: vfs.AnyChange, Err: syscall.EIO})
	go func() { _ = cluster.CreateTopic(t.Context(), cluster.ReplicatedTopic("a", 1, nil)) }() // It only makes the node write.

	p.expect(`{"id":1,"error":{"kind":"crashed","message":"node 1 has failed: `)
	p.send(`{"id":2,"command":"clear_faults"}`)
	p.expect(`The end of the log:\n`)
	p.send(`{"id":3,"command":"report","timeout_ms":500}`)
	p.expect(`node 1: failed by itself`)
	p.send(`{"id":4,"command":"stop"}`)
	p.expect(`"kind":"crashed"`)
	<-p.ended
}

func TestFaultsSpareTheRegistry(t *testing.T) {
	t.Parallel()
	p := launch(t)
	url := *p.start(`,"nodes":3,"registry":true`).RegistryURL
	for _, request := range []string{"ApiVersions", "Metadata", "CreateTopics", "Produce", "Fetch", "InitProducerId", "ListOffsets"} {
		p.send(`{"id":1,"command":"lose_request","times":-1,"request":"` + request + `"}`)
		p.expect(`"result"`)
	}

	resp, err := http.Post(url+"/subjects/orders/versions", "application/json", strings.NewReader(`{"schema":"\"string\""}`))
	assert.NoError(t, err)
	defer resp.Body.Close()
	assert.Equal(t, "the status of a registration", resp.StatusCode, http.StatusOK)
}
