// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"crypto/tls"
	"encoding/binary"
	"net"
	"sync/atomic"
	"testing"
	"time"
)

// A thousand oversized, partial and silent handshakes stay within the memory for clients without a login,
// do not disturb a client that has logged in, and leave nothing behind.
func TestLoginFlood(t *testing.T) {
	announce := func(size, sent int) []byte {
		return append(binary.BigEndian.AppendUint32(nil, uint32(size)), make([]byte, sent)...)
	}
	for protocol, beginnings := range map[string][][]byte{
		// The partial frames add up to twice guestBytes.
		"SASL": {nil, {0, 0}, announce(100<<20, 10), announce(500<<10, 32<<10)},
		"TLS":  {nil, {22, 3}, {22, 3, 1, 255, 255}, append([]byte{22, 3, 1, 64, 0}, make([]byte, 8<<10)...)},
	} {
		t.Run(protocol, func(t *testing.T) {
			var useTLS atomic.Bool
			var accepted atomic.Int32
			s, addr := startKind(t, Config{
				Handler: &loginHandler{}, NeedsLogin: func(string) bool { return true }, LoginTimeout: time.Minute, IdleAfter: time.Hour,
				Secure: func(nc net.Conn, _ string) (net.Conn, string, error) {
					secure := useTLS.Load()
					accepted.Add(1)
					if !secure {
						return nc, "", nil
					}
					c := tls.Server(nc, &tls.Config{MinVersion: tls.VersionTLS12})
					return c, "", c.Handshake()
				},
			}, loginKind)
			member := dial(t, addr)
			ask(t, member, 36, "alice", "User:alice")
			useTLS.Store(protocol == "TLS")
			for i := range 1000 {
				_, _ = dial(t, addr).Write(beginnings[i%len(beginnings)]) // the server may have closed it
				if i%50 != 49 {
					continue
				}
				until(t, "all are accepted", func() bool { return int(accepted.Load()) == i+2 })
				ask(t, member, 0, "", "User:alice")
				if n := s.BufferedBytes(); n > guestBytes+1<<20 {
					t.Fatalf("%d connections hold %d bytes", i, n)
				}
			}
			until(t, "the member is idle", func() bool { return s.inPhase(phaseIdle) == 1 })
			until(t, "only the member is left", func() bool {
				s.sweepOnce(time.Now().Add(2 * time.Minute))
				return s.Connections() == 1 && s.BufferedBytes() == 0
			})
			useTLS.Store(false)
			ask(t, member, 0, "", "User:alice")
			ask(t, dial(t, addr), 36, "bob", "User:bob")
		})
	}
}
