// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server

import (
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/internal/cli/command"
	"gregor/internal/testing/assert"
)

func TestConnectRunDoesNotWaitForItsLog(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	file := filepath.Join(t.TempDir(), "numbers.properties")
	assert.NoError(t, os.WriteFile(file, []byte("connector.class=once\n"), 0o600))

	r, w, err := os.Pipe()
	assert.NoError(t, err)
	defer r.Close()
	defer w.Close()
	go w.Write(make([]byte, 4<<20)) // This is more than a pipe holds, and later writes wait for it.
	assert.Must(r.Read(make([]byte, 1)))

	cmd := newConnectRun(&command.Env{Out: io.Discard, Err: w, Plugins: func() []connect.Plugin {
		return []connect.Plugin{{Name: "once", Source: func() connect.Source { return oneShotSource{} }}}
	}})
	cmd.SetArgs([]string{file, "-b", b.Addr()})
	ended := make(chan error, 1)
	go func() { ended <- cmd.ExecuteContext(t.Context()) }()

	select {
	case err := <-ended:
		assert.NoError(t, err)
	case <-time.After(time.Minute):
		t.Fatal("the connector has not finished while nobody reads its log")
	}
}
