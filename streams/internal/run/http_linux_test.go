// SPDX-License-Identifier: Apache-2.0

package run

import (
	"bufio"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/streams/internal/plan"
	"gregor/streams/internal/task"
)

const (
	listenerChild   = "GREGOR_TEST_LISTENER"
	descriptorLimit = 64
)

// The listener runs in a child, because the limit of descriptors belongs to the whole process.
func TestConnectionsLeaveDescriptorsForState(t *testing.T) {
	if os.Getenv(listenerChild) != "" {
		serveWithFewDescriptors(t)
		return
	}
	t.Parallel()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = append(os.Environ(), listenerChild+"=1")
	in, err := child.StdinPipe()
	assert.NoError(t, err)
	out, err := child.StdoutPipe()
	assert.NoError(t, err)
	assert.NoError(t, child.Start())
	t.Cleanup(func() { _ = child.Wait() }) // The end of the context has killed it.
	lines := bufio.NewScanner(out)
	lines.Scan()
	served := 0
	for range 2 * descriptorLimit {
		if connectAndAsk(t, lines.Text()) {
			served++
		}
	}
	if served == 0 || served >= descriptorLimit*3/4 {
		t.Errorf("%d connections are served, want some, and less than three quarters of %d", served, descriptorLimit)
	}
	assert.NoError(t, in.Close())
	lines.Scan()
	if lines.Text() != "PASS" {
		t.Errorf("the child says %q, want it to open files beside the connections", lines.Text())
	}
}

// connectAndAsk reports whether a new connection gets an answer, and leaves it open.
func connectAndAsk(t *testing.T, addr string) bool {
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	assert.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, _ = fmt.Fprint(conn, "GET /topology HTTP/1.1\r\nHost: test\r\n\r\n") // A closed connection shows when it is read.
	status, err := bufio.NewReader(conn).ReadString('\n')
	if os.IsTimeout(err) {
		t.Fatal("a connection is neither served nor closed")
	}
	return strings.Contains(status, http.StatusText(http.StatusOK))
}

func serveWithFewDescriptors(t *testing.T) {
	assert.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: descriptorLimit, Max: descriptorLimit}))
	in := &Instance{
		config:  Config{Listen: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler)},
		program: &task.Program{Plan: &plan.Plan{App: "app"}},
	}
	assert.NoError(t, in.listen(t.Context()))
	fmt.Println(in.config.Advertise)
	bufio.NewScanner(os.Stdin).Scan()
	for range descriptorLimit / 8 {
		file, err := os.Open(os.DevNull)
		assert.NoError(t, err)
		t.Cleanup(func() { _ = file.Close() })
	}
}
