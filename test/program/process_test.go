// SPDX-License-Identifier: Apache-2.0

// The tests of this package run `gregor server` as a separate process: the test binary is
// started again and behaves as the gregor command.
package program_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect/file"
	"gregor/internal/cli"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	child "gregor/internal/testing/process"
)

// asGregor is the environment variable that makes this binary behave as the gregor command.
const asGregor = "BROKER_TEST_AS_GREGOR"

// notPermitted is the exit status of a process that could not be prepared.
const notPermitted = 77

func TestMain(m *testing.M) {
	if os.Getenv(asGregor) == "" {
		await.RaiseParallel()
		os.Exit(m.Run())
	}
	if err := prepareProcess(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(notPermitted)
	}
	// The test holds the other end of stdin: this process ends when the test does. The test broker sees to that itself.
	if !slices.Contains(os.Args, "test-broker") {
		go func() {
			_, _ = io.Copy(io.Discard, os.Stdin)
			os.Exit(3)
		}()
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	env := cli.OSEnv()
	env.Plugins = file.Plugins
	status := cli.Main(ctx, os.Args, env)
	stop()
	os.Exit(status)
}

// process is a gregor server under test. One goroutine may use it.
type process struct {
	t         testing.TB
	dir, addr string
	program   string // path of another gregor binary, "" for this test's binary
	overrides []string
	env       []string
	prepare   func(*exec.Cmd)  // nil: nothing
	server    localgregor.Node // Its output is only stdout.
	log       *lines           // stderr
}

func newProcess(t testing.TB, overrides ...string) *process {
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	p := &process{t: t, dir: t.TempDir(), addr: addr, overrides: overrides}
	t.Cleanup(p.kill) // registered after TempDir: runs before its removal
	return p
}

// launch starts the process and does not wait for anything.
func (p *process) launch() {
	p.t.Helper()
	p.server = localgregor.Node{
		Program: cmp.Or(p.program, os.Args[0]), Addr: p.addr, DataDir: p.dir, Settings: p.overrides,
		Env: append([]string{asGregor + "=1"}, p.env...), Spawn: p.spawn,
	}
	assert.NoError(p.t, p.server.Launch())
}

func (p *process) spawn(c *exec.Cmd) (*child.Process, error) {
	if p.prepare != nil {
		p.prepare(c)
	}
	if _, err := c.StdinPipe(); err != nil {
		return nil, err
	}
	p.log = &lines{}
	c.Stderr = p.log
	return child.Start(c)
}

// start launches the process and waits until it serves.
func (p *process) start() {
	p.t.Helper()
	if status := p.tryStart(); status != 0 {
		p.t.Fatalf("the server did not start, status %d:\n%s", status, p.log)
	}
}

// tryStart is start, or the status with which the process ended.
func (p *process) tryStart() int {
	p.t.Helper()
	p.launch()
	err := p.server.AwaitStart(p.t.Context())
	if err == nil {
		return 0
	}
	if !p.server.Ended() {
		p.t.Fatalf("%v\n%s", err, p.log)
	}
	return p.server.Status()
}

// kill ends the process with SIGKILL.
func (p *process) kill() { p.server.Kill() }

// stop ends the process with SIGTERM, and fails the test if its exit status is not 0.
func (p *process) stop() {
	p.t.Helper()
	if err := p.server.Stop(await.Limit); err != nil {
		p.t.Fatalf("%v\n%s", err, p.log)
	}
}

// lines keeps the last lines that a process has written.
type lines struct {
	mu  sync.Mutex // leaf
	buf bytes.Buffer
}

const linesMax = 256 << 10

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.buf.Len() > linesMax {
		l.buf.Next(linesMax / 2)
	}
	return l.buf.Write(b)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.buf.String()
}

// client is a franz-go client with short back-offs.
func client(t testing.TB, addr string, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(append([]kgo.Opt{
		kgo.SeedBrokers(addr), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(20 * time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 20 * time.Millisecond }),
	}, opts...)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// within bounds a test that would hang.
func within(t testing.TB, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	t.Cleanup(cancel)
	return ctx
}

// fromEnv returns a number that an environment variable can replace, as make soak does.
func fromEnv(name string, otherwise int) int {
	if n, err := strconv.Atoi(os.Getenv(name)); err == nil {
		return n
	}
	return otherwise
}
