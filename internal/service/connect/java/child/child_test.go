// SPDX-License-Identifier: Apache-2.0

//go:build unix

package child

import (
	"bufio"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestStopEndsAStubbornProcessAndItsOwnChildren(t *testing.T) {
	output, input, err := os.Pipe()
	assert.NoError(t, err)
	defer output.Close()
	p := assert.Must(Start([]string{"/bin/sh", "-c", `trap "" TERM; sleep 600 & echo "home=$HOME"; wait`}, nil, input))
	input.Close()
	assert.Equal(t, "output", assert.Must(bufio.NewReader(output).ReadString('\n')), "home=\n")

	p.Stop(time.Millisecond)
	assert.Equal(t, "exit", p.Exit(), "signal: killed")

	// The pipe ends with the last process that has it.
	assert.NoError(t, output.SetDeadline(time.Now().Add(await.Limit)))
	_, err = io.ReadAll(output)
	assert.NoError(t, err)
}

func TestFilesAreNotWrittenWhereOthersCanReplaceThem(t *testing.T) {
	shared := t.TempDir()
	assert.NoError(t, os.Chmod(shared, 0o777))
	assert.Result(t, "writing", "", WriteFiles(filepath.Join(shared, "w"), nil), "error: not a directory of this user alone")
}

func TestOutput(t *testing.T) {
	var log strings.Builder
	o := &Output{Log: slog.New(slog.NewTextHandler(&log, nil)), Hide: strings.NewReplacer(`s"cret`, "[hidden]").Replace}
	fmt.Fprintln(o, strings.Repeat("x", 2*maxLine))
	fmt.Fprint(o, `{"level":"ERROR","context":"[c|task-0] ",`)
	fmt.Fprint(o, `"message":"wrong s\"cret"}`+"\r\n")
	fmt.Fprintln(o, `{"level":"ERROR","message":"Stopping","trace":"Outer\n\tat a\nCaused by: Inner s\"cret\n\tat b"}`)

	assert.Equal(t, "errors of c", o.Errors("c"), []string{"wrong [hidden]"})
	assert.Equal(t, "last words", o.LastWords(), "Stopping: Inner [hidden]")
	assert.Equal(t, "entries", strings.Count(log.String(), "\n"), 3)
	assert.Equal(t, "the log has the secret", strings.Contains(log.String(), "cret"), false)
}
