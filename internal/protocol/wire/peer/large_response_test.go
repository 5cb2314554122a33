// SPDX-License-Identifier: Apache-2.0

package peer

import (
	"bytes"
	"math"
	"net"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAVeryLargeResponseArrivesWhole(t *testing.T) {
	body := bytes.Repeat([]byte("0123456"), maxPooledBuffer/7+1)
	addr := serve(t, func(c net.Conn, _ int) {
		if f, err := readFrame(c); err == nil {
			_, _ = c.Write(answer(f.correlation, body...))
		}
	})

	a, err := to(t, Config{MaxFrame: math.MaxInt32}, addr).Do(t.Context(), Request{Key: 1})
	assert.NoError(t, err)
	assert.Equal(t, "the body is unchanged", bytes.Equal(a.Body, body), true)
}

func TestAnotherProtocolGetsNoLargeBuffer(t *testing.T) {
	tlsAlert := []byte{0x15, 3, 3, 0, 2, 2, 0x46}
	addr := serve(t, func(c net.Conn, _ int) {
		if _, err := readFrame(c); err == nil {
			_, _ = c.Write(tlsAlert)
		}
	})

	_, err := to(t, Config{MaxFrame: math.MaxInt32}, addr).Do(t.Context(), Request{Key: 1})
	assert.Result(t, "the request", "", err, "error: invalid response size 352518912")
}
