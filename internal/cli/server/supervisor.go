// SPDX-License-Identifier: Apache-2.0

package server

import (
	"log/slog"
	"net"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"gregor/internal/config"
)

const (
	// peerWait is how long `systemctl start` waits for a node that may need other nodes. Scripts start the nodes of a cluster
	// one after another, and the first node cannot serve before the second has started.
	peerWait = 15 * time.Second
	// notifyTimeout keeps a supervisor that does not read from holding up the server.
	notifyTimeout = 5 * time.Second
)

// supervisor tells systemd the state of a server, as sd_notify(3) describes. Without systemd it does nothing.
// It is safe for concurrent use.
type supervisor struct {
	socket string
	log    *slog.Logger

	mu      sync.Mutex
	started bool // It is set when the server serves, so that a late timer cannot replace that status.
}

// supervised prepares the process for running as a service.
func supervised(log *slog.Logger) *supervisor {
	// Differs from Kafka, which stops at SIGHUP. Without a terminal, that signal comes from somebody who expects a reload or a
	// rotation of the log, and systemd would take the end for an intended one.
	if terminal, err := os.Open("/dev/tty"); err == nil {
		_ = terminal.Close()
	} else {
		signal.Ignore(syscall.SIGHUP)
	}
	return &supervisor{socket: os.Getenv("NOTIFY_SOCKET"), log: log}
}

// reportServing lets `systemctl start` succeed.
func (s *supervisor) reportServing() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.started = true
	s.send("READY=1\nSTATUS=started")
}

// reportWaiting lets `systemctl start` return although the node does not serve yet.
func (s *supervisor) reportWaiting() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started {
		s.send("READY=1\nSTATUS=not serving yet: waiting for other nodes, or recovering logs")
	}
}

func (s *supervisor) send(state string) {
	if s.socket == "" {
		return
	}

	conn, err := net.Dial("unixgram", s.socket)
	if err == nil {
		defer conn.Close()
		_ = conn.SetDeadline(time.Now().Add(notifyTimeout))
		_, err = conn.Write([]byte(state))
	}
	if err != nil {
		s.log.Warn("cannot report the start to systemd", "error", err)
	}
}

// mayNeedPeers tells whether the start of a node can depend on other nodes.
func mayNeedPeers(b *config.Broker) bool {
	return !b.IsController || len(b.QuorumVoters) > 1 || len(b.QuorumBootstrap) > 0
}
