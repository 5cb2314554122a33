// SPDX-License-Identifier: Apache-2.0

// Package vnet simulates a TCP/IP network for tests in synctest bubbles: hosts with
// addresses, connections with buffers and delays, and failures of links and hosts.
//
//	n := vnet.New(seed)
//	a, b := n.Host("10.0.0.1"), n.Host("10.0.0.2")
//	l, err := a.Listen(ctx, "10.0.0.1:9092")
//	c, err := b.Dial(ctx, "10.0.0.1:9092")
//	n.Cut("10.0.0.1", "10.0.0.2") // one direction: what a sends does not reach b
//	n.HealAll()
//	a.Kill()                      // resets its connections, closes its ports
//	a.PowerOff(); a.PowerOn()     // peers get no packets until it is back
//
// Connections behave like TCP connections: bytes arrive in order and once, or the connection
// ends. A cut link does not end a connection: bytes are held, because TCP retransmits them,
// until the link is restored, a deadline passes, or the buffer is full and the writer
// blocks. Lost packets cause delays (the time of the retransmission) and, rarely, resets. A
// reset is a packet too: it does not cross a cut link, which leaves the connection half-open.
//
// # Concurrency
//
// One mutex, a leaf, guards the whole network. Goroutines wait for channels and timers only,
// so that the clock of the bubble can advance. The package starts no goroutines.
package vnet
