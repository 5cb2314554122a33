// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package capped

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/cgroup"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

// patience is longer than any step at size takes on a busy machine.
const patience = 10 * time.Minute

// A node is a server with all services under a memory limit. Only the test's goroutine starts and stops it.
type node struct {
	t      *testing.T
	id     int
	limit  int64
	folder string
	group  *cgroup.Group // It is nil where none can be made.

	program         string
	withoutServices bool
	mayBeKilled     bool // It is set for the baseline of a benchmark.

	broker, controller, admin, registry, gateway, connect, collector string

	process localgregor.Node
	peak    int64         // the largest resident size of all its processes so far
	spent   time.Duration // the CPU time of its former processes
}

func newNode(t *testing.T, id int, limit int64) *node {
	if os.Getenv("GREGOR") == "" {
		t.Fatal("set GREGOR to the absolute path of the program")
	}

	n := &node{t: t, id: id, limit: limit, folder: t.TempDir()}
	n.program = os.Getenv("GREGOR")
	for _, addr := range []*string{&n.broker, &n.controller, &n.admin, &n.registry, &n.gateway, &n.connect, &n.collector} {
		*addr = assert.Must(freeport.Addr())
	}
	n.process = localgregor.Node{
		Addr: n.broker, DataDir: n.data(), LogFile: filepath.Join(t.ArtifactDir(), fmt.Sprintf("node%d.log", id)),
		Settings: localgregor.Quorum{id: n.controller}.Settings(id, n.broker), Spawn: n.spawn,
	}
	n.set(
		"gregor.http.listener="+n.admin, "gregor.http.pprof.enable=true",
		"registry.listeners=http://"+n.registry, "gateway.listeners=http://"+n.gateway, "connect.listeners=http://"+n.connect,
		"gregor.events.listener="+n.collector, "gregor.events.topics=pageview:pageviews",
		"group.initial.rebalance.delay.ms=0", "auto.create.topics.enable=false",
	)

	var err error
	n.group, err = cgroup.New(limit)
	if err != nil {
		t.Logf("node %d has no cgroup (%v), so its peak resident size is judged", id, err)
		n.set(fmt.Sprint("gregor.memory.bytes=", limit))
	}
	t.Cleanup(n.finish)
	return n
}

func (n *node) data() string { return filepath.Join(n.folder, "data") }

// set adds properties, or replaces those of the same names.
func (n *node) set(properties ...string) {
	n.process.Settings = append(n.process.Settings, properties...)
}

func (n *node) launch() {
	n.process.Program, n.process.Flags = n.program, nil
	if !n.withoutServices {
		n.process.Flags = []string{"--with", "all"}
	}
	if n.group != nil {
		n.process.Prefix = n.group.Enter(nil)
	}
	assert.NoError(n.t, n.process.Launch())
}

func (n *node) spawn(cmd *exec.Cmd) (*process.Process, error) {
	cmd.Dir = n.folder
	cmd.Env = slices.DeleteFunc(cmd.Env, func(v string) bool {
		return strings.HasPrefix(v, "GOGC=") || strings.HasPrefix(v, "GOMEMLIMIT=")
	})
	cmd.SysProcAttr = &unix.SysProcAttr{Pdeathsig: unix.SIGKILL} // A test that times out runs no cleanup.
	return process.Start(cmd)
}

func (n *node) awaitServices() {
	n.t.Helper()
	urls := []string{n.admin + "/health/ready", n.registry + "/subjects", n.gateway + "/v3/clusters", n.connect + "/connectors"}
	if n.withoutServices {
		urls = urls[:1]
	}
	for _, url := range urls {
		n.until("an answer at "+url, func() error {
			_, err := call(n.t.Context(), http.MethodGet, url, "")
			return err
		})
	}
}

func (n *node) start() {
	n.t.Helper()
	n.launch()
	n.awaitServices()
}

func (n *node) stop() {
	n.t.Helper()
	n.checkAlive()
	n.spent += n.cpu()
	if err := n.process.Stop(patience); err != nil {
		n.t.Fatalf("node %d: %v", n.id, err)
	}
}

func (n *node) kill() {
	n.t.Helper()
	n.checkAlive()
	n.spent += n.cpu()
	n.process.Kill()
}

// checkAlive fails if the node has been killed, or would have been.
func (n *node) checkAlive() {
	n.t.Helper()
	if n.process.Ended() {
		n.t.Fatalf("node %d has ended by itself (%v), want it to stay alive in %d MiB", n.id, n.process.Wait(), n.limit/mib)
	}

	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.process.Pid())) // The next check sees an end.
	n.peak = max(n.peak, numberAfter(string(status), "VmHWM:")<<10)
	if n.group == nil && n.peak > n.limit {
		n.t.Fatalf("node %d has had %d MiB, want at most its limit of %d MiB", n.id, n.peak/mib, n.limit/mib)
	}
}

// until repeats an attempt until it succeeds, while the node lives.
func (n *node) until(what string, attempt func() error) {
	n.t.Helper()
	err := await.Success(patience, func() error {
		n.checkAlive()
		err := attempt()
		if err != nil {
			time.Sleep(200 * time.Millisecond)
		}
		return err
	})
	if err != nil {
		n.t.Fatalf("%s: %v", what, err)
	}
}

func (n *node) finish() {
	n.process.Kill()
	if n.group != nil {
		if kills := n.group.Kills(); kills > 0 && !n.mayBeKilled {
			n.t.Errorf("node %d was KILLED for its limit of %d MiB", n.id, n.limit/mib)
		}
		if err := await.Success(time.Minute, n.group.Remove); err != nil {
			n.t.Errorf("removing the cgroup: %v", err)
		}
	}

	if n.t.Failed() {
		n.t.Logf("the log of node %d ends with:\n%s", n.id, n.process.LogTail(1000))
	}
}

// cpu returns the CPU time of the present process, or 0 after its end.
func (n *node) cpu() time.Duration {
	const ofProcess = 2 // See clock_getcpuclockid(3).
	var ts unix.Timespec
	_ = unix.ClockGettime(int32(^n.process.Pid()<<3|ofProcess), &ts)
	return time.Duration(ts.Nano())
}

// scheduling tells how long the threads of a process have run, and how long they have waited for a processor.
type scheduling struct{ ran, waited time.Duration }

// shareSince returns which part of both times the threads have run, or 1 if that is unknown.
func (s scheduling) shareSince(before scheduling) float64 {
	ran, waited := s.ran-before.ran, s.waited-before.waited
	if ran <= 0 || waited < 0 {
		return 1
	}
	return ran.Seconds() / (ran + waited).Seconds()
}

// scheduling leaves out what it cannot read, such as a thread that has just ended.
func (n *node) scheduling() (sum scheduling) {
	for _, file := range assert.Must(filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", n.process.Pid()))) {
		var thread scheduling
		text, _ := os.ReadFile(file)
		_, _ = fmt.Sscan(string(text), &thread.ran, &thread.waited)
		sum.ran, sum.waited = sum.ran+thread.ran, sum.waited+thread.waited
	}
	return sum
}

// liveMemory returns the heap and the stacks after two collections, of which the first only ages what is in a sync.Pool.
func (n *node) liveMemory(profileName string) (int64, error) {
	var profile string
	for range 2 {
		var err error
		profile, err = call(n.t.Context(), http.MethodGet, n.admin+"/debug/pprof/heap?gc=1&debug=1", "")
		if err != nil {
			return 0, err
		}
	}

	heap := numberAfter(profile, "# HeapAlloc = ")
	if heap == 0 {
		return 0, errors.New("the heap profile lacks HeapAlloc")
	}
	file := filepath.Join(n.t.ArtifactDir(), fmt.Sprintf("node%d-%s.heap", n.id, strings.ReplaceAll(profileName, " ", "-")))
	return heap + numberAfter(profile, "# Stack = "), os.WriteFile(file, []byte(profile), 0o600)
}

// command runs one of the program's commands against the node, outside its limit.
func (n *node) command(args ...string) error {
	out, err := exec.CommandContext(n.t.Context(), os.Getenv("GREGOR"), append(args, "-b", n.broker)...).CombinedOutput()
	if err != nil {
		return fmt.Errorf("gregor %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return nil
}

var web = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}

// open sends a request with a body of JSON to HOST:PORT/PATH.
func open(ctx context.Context, method, url, body string) (io.ReadCloser, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+url, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Content-Type", "application/json")
	resp, err := web.Do(req)
	if err != nil {
		return nil, err
	}

	if resp.StatusCode >= http.StatusMultipleChoices {
		defer resp.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 500)) // The status says enough.
		return nil, fmt.Errorf("%s %s: status %d: %s", method, url, resp.StatusCode, text)
	}
	return resp.Body, nil
}

func call(ctx context.Context, method, url, body string) (string, error) {
	answer, err := open(ctx, method, url, body)
	if err != nil {
		return "", err
	}
	defer answer.Close()
	text, err := io.ReadAll(answer)
	return string(text), err
}

// numberAfter returns the number that follows the first line's beginning that is prefix, or 0.
func numberAfter(text, prefix string) int64 {
	_, rest, _ := strings.Cut("\n"+text, "\n"+prefix)
	line, _, _ := strings.Cut(rest, "\n")
	word, _, _ := strings.Cut(strings.TrimSpace(line), " ")
	n, _ := strconv.ParseFloat(word, 64)
	return int64(n)
}
