// SPDX-License-Identifier: Apache-2.0

//go:build unix

package services

import (
	"net"
	"os"
	"syscall"
)

// connectionPair returns the two ends of a connection without an address. Unlike net.Pipe it has buffers,
// which pipelined requests need.
func connectionPair() (client, server net.Conn, err error) {
	syscall.ForkLock.RLock() // child processes must not inherit it
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fds[0])
		syscall.CloseOnExec(fds[1])
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, nil, os.NewSyscallError("socketpair", err)
	}
	a, b := os.NewFile(uintptr(fds[0]), "client"), os.NewFile(uintptr(fds[1]), "server")
	defer func() { _, _ = a.Close(), b.Close() }() // FileConn makes copies
	if client, err = net.FileConn(a); err != nil {
		return nil, nil, err
	}
	if server, err = net.FileConn(b); err != nil {
		_ = client.Close()
		return nil, nil, err
	}
	return client, server, nil
}
