// SPDX-License-Identifier: Apache-2.0

// Package shiftedclock lets days pass at once for the processes of a test, on Linux for x86-64. The
// machine's clock is never changed.
//
// A fake clock that is passed around would miss timers, deadlines, TLS and earlier releases. So
// this package replaces the address through which Go's runtime calls clock_gettime, and adds seconds
// from a file that all processes have mapped. The product does not import the package: the script
// build adds it to a program with an overlay, and no other package is compiled again.
//
// For example, Skip(24 * time.Hour) moves the wall clock and the monotonic clock of each node by a
// day. To the nodes it looks as if all machines had been paused for that day: each timer that
// is due fires once, and each session has timed out. SetError(2, time.Hour) moves only the wall
// clock of machine 2, as a wrong time server would.
//
// The kernel still gives files their real modification times.
package shiftedclock
