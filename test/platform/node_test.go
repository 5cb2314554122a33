// SPDX-License-Identifier: Apache-2.0

//go:build cluster

package platform

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
)

func underWine() bool { return os.Getenv("WINE_ROOT") != "" }

// node is a server, and the directory in which the server and all commands run. The program gets only relative paths,
// because Wine has another root directory.
type node struct {
	t         *testing.T
	dir, addr string
	server    *process.Process
	log       *process.Output
}

func startNode(t *testing.T) *node {
	if os.Getenv("GREGOR") == "" {
		t.Fatal("set GREGOR to the path of the program")
	}
	t.Parallel()

	n := &node{t: t, dir: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the server's log:\n%s", n.log)
		}
	})
	n.start()
	return n
}

func (n *node) command(ctx context.Context, line string) *exec.Cmd {
	args := append([]string{assert.Must(filepath.Abs(os.Getenv("GREGOR")))}, strings.Fields(line)...)
	if underWine() {
		args = append([]string{assert.Must(filepath.Abs("wine"))}, args...)
	}

	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = n.dir
	cmd.Env = append(cmd.Environ(), "KAFKA_PROFILE_DIR=profiles")
	return cmd
}

// background starts a command, and kills it when the test ends.
func (n *node) background(line string) (*process.Process, *process.Output) {
	cmd, output := n.command(n.t.Context(), line), &process.Output{}
	cmd.Stdout, cmd.Stderr = output, output
	return process.StartInTest(n.t, cmd), output
}

func (n *node) start() {
	n.t.Helper()
	n.server, n.log = n.background("server --port 0 -o gregor.http.listener=127.0.0.1:0 -o offsets.topic.num.partitions=1 " +
		"-o group.initial.rebalance.delay.ms=0 -o log.retention.check.interval.ms=200 -o log.initial.task.delay.ms=0 " +
		"-o log.segment.delete.delay.ms=0 -o log.cleaner.backoff.ms=200")

	listens := regexp.MustCompile(`listens on .*?(127\.0\.0\.1:\d+)`)
	await.Until(n.t, "the start", func() (bool, string) { return listens.MatchString(n.log.String()) || n.server.Ended(), "no banner" })
	if n.server.Ended() {
		n.t.Fatalf("the server has ended: %v", n.server.Wait())
	}
	n.addr = listens.FindStringSubmatch(n.log.String())[1]
}

func (n *node) killAndStart() {
	n.t.Helper()
	if n.server.Ended() || strings.Contains(n.log.String(), `"level":"ERROR"`) {
		n.t.Fatal("the server has ended or logged an error")
	}
	n.server.Kill()
	n.start()
}

// try runs a command of a client, and returns its standard output. An error contains the other output.
func (n *node) try(line, input string) (string, error) {
	ctx, cancel := context.WithTimeout(n.t.Context(), await.Limit)
	defer cancel()

	var diagnostics strings.Builder
	cmd := n.command(ctx, line+" --brokers "+n.addr)
	cmd.Stdin, cmd.Stderr = strings.NewReader(input), &diagnostics
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("gregor %s: %w\n%.2000s%s", line, err, out, &diagnostics)
	}
	return string(out), err
}

func (n *node) run(line string) string {
	n.t.Helper()
	out, err := n.try(line, "")
	assert.NoError(n.t, err)
	return out
}

func (n *node) produce(topic, lines string) {
	n.t.Helper()
	_, err := n.try("produce "+topic, lines)
	assert.NoError(n.t, err)
}

func (n *node) expect(topic, want string) {
	n.t.Helper()
	if got := n.run("consume " + topic); got != want {
		n.t.Errorf("%s has %d bytes, %.60q; want %d bytes, %.60q", topic, len(got), got, len(want), want)
	}
}

func (n *node) files(pattern string) []string {
	return assert.Must(filepath.Glob(filepath.Join(n.dir, pattern)))
}

func (n *node) awaitRemoval(pattern string) {
	n.t.Helper()
	await.Until(n.t, "the removal of "+pattern, func() (bool, string) { return len(n.files(pattern)) == 0, fmt.Sprint(n.files(pattern)) })
}
