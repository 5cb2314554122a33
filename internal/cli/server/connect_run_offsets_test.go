// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/internal/cli/command"
	"gregor/internal/service/connect/herder"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// brokenSink never gets a task.
type brokenSink struct{ connect.Sink }

func (brokenSink) Plan(context.Context, connect.Config, int) ([]connect.Config, error) {
	return nil, errors.New("the target is gone")
}

func TestConnectRunAsksToKeepTheOffsetsOfAFailedSink(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Fail(kmsg.Heartbeat, kerr.GroupAuthorizationFailed, math.MaxInt32)
	file := filepath.Join(t.TempDir(), "archive.properties")
	assert.NoError(t, os.WriteFile(file, []byte("connector.class=broken\ntopics=t\n"), 0o600))
	log := assert.Must(os.Create(file + ".log"))
	t.Cleanup(func() { _ = log.Close() })

	cmd := newConnectRun(&command.Env{Out: io.Discard, Err: log, Plugins: func() []connect.Plugin {
		return []connect.Plugin{{Name: "broken", Sink: func() connect.Sink { return brokenSink{} }}}
	}})
	cmd.SetArgs([]string{file, "-b", b.Addr()})
	var running sync.WaitGroup
	running.Go(func() { assert.Equal(t, "the command's error", cmd.ExecuteContext(t.Context()), nil) })
	t.Cleanup(running.Wait)

	await.Until(t, "a warning with the broker's answer", func() (bool, string) {
		logged := string(assert.Must(os.ReadFile(log.Name())))
		return strings.Contains(logged, herder.ExpiryWarning+` error="group connect-archive: GROUP_AUTHORIZATION_FAILED`), logged
	})
}
