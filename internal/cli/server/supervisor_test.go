// SPDX-License-Identifier: Apache-2.0

//go:build unix

package server

import (
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestALateTimerDoesNotReplaceTheStatusOfAStartedNode(t *testing.T) {
	t.Chdir(t.TempDir()) // The path of a socket must be short.
	systemd := assert.Must(net.ListenPacket("unixgram", "notify"))
	defer systemd.Close()
	assert.NoError(t, systemd.SetDeadline(time.Now().Add(await.Limit)))

	s := &supervisor{socket: "notify", log: slog.New(slog.DiscardHandler)}
	s.reportWaiting()
	s.reportServing()
	s.reportWaiting()
	s.send("end")

	message := make([]byte, 256)
	for _, want := range []string{"READY=1\nSTATUS=not serving yet", "READY=1\nSTATUS=started", "end"} {
		n, _, err := systemd.ReadFrom(message)
		if err != nil || !strings.HasPrefix(string(message[:n]), want) {
			t.Fatalf("systemd gets %q, %v; want %q", message[:n], err, want)
		}
	}
}

func TestOnlyANodeOfAClusterIsReportedBeforeItServes(t *testing.T) {
	packaged := assert.Must(config.Load(config.Options{File: "../../../release/server.properties"}))
	assert.Equal(t, "the packaged node", mayNeedPeers(packaged.Broker()), false)
	assert.Equal(t, "a broker", mayNeedPeers(&config.Broker{}), true)
	assert.Equal(t, "a joining controller", mayNeedPeers(&config.Broker{IsController: true, QuorumBootstrap: []string{"a:9093"}}), true)
}
