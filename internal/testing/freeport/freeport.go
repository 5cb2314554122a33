// SPDX-License-Identifier: Apache-2.0

// Package freeport finds addresses for the nodes of tests, which keep them while
// they are down.
package freeport

import (
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
)

// Ports below those that systems give to connections and to whoever asks for
// any (from 32768 on): so nobody else takes one between its being found and its
// use, nor while a node is down.
const (
	lowest = 10_000
	number = 20_000
	// each is the number of ports in a block, which belongs to one process.
	each = 100
)

var (
	given  atomic.Int64
	blocks reservations
)

// reservations are the blocks of a process. It holds each by a UDP socket at the block's first port, until it ends.
// Otherwise a test program beside it could take the port of a node that is down.
type reservations struct {
	mu   sync.Mutex
	held map[int64]net.PacketConn
}

// reserve reports whether the block of a port belongs to r, and takes it if it is free.
func (r *reservations) reserve(port int64) bool {
	r.mu.Lock()
	defer r.mu.Unlock()

	first := port - port%each
	if r.held[first] != nil {
		return true
	}
	socket, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", first))
	if err != nil {
		return false
	}

	if r.held == nil {
		r.held = map[int64]net.PacketConn{}
	}
	r.held[first] = socket
	return true
}

// Addr returns a loopback address that nobody listens at, and that no other call
// in this or another running process returns.
func Addr() (string, error) {
	for range number {
		port := nthPort(os.Getpid(), given.Add(1))
		addr := fmt.Sprintf("127.0.0.1:%d", port)
		if port%each != 0 && blocks.reserve(port) && canListen(addr) && !acceptsConnections(addr) {
			return addr, nil
		}
	}
	return "", errors.New("freeport: every port is in use")
}

// nthPort returns a port for a process to try. Processes with consecutive ids begin in different blocks, and no two of 20,000 such
// processes begin at the same port. So a client that is left over from one test does not reach the broker of a later one.
func nthPort(pid int, n int64) int64 { return lowest + (int64(pid)*(each+1)+n)%number }

func canListen(addr string) bool {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return false
	}
	return listener.Close() == nil
}

// acceptsConnections detects a socket that outlives canListen. A child process that another
// goroutine starts at that moment has a copy of the descriptor until it executes its program.
func acceptsConnections(addr string) bool {
	if runtime.GOOS == "windows" {
		return false // Windows does not fork, and takes seconds to refuse a connection.
	}
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return false
	}
	_ = conn.Close() // Nothing was written.
	return true
}
