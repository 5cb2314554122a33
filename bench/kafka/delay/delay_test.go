// SPDX-License-Identifier: Apache-2.0

package delay

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"
)

// joined returns the two ends of a link in a synctest bubble.
func joined(t *testing.T, l Link) (client, server net.Conn) {
	client, a := net.Pipe()
	b, server := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		l.join(t.Context(), a, b, func(due time.Time) { time.Sleep(time.Until(due)) })
	}()
	t.Cleanup(func() { <-done })
	return client, server
}

func TestRoundTripsOverlap(t *testing.T) {
	for _, roundTrip := range []time.Duration{time.Millisecond, 40 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			client, server := joined(t, Link{RoundTrip: roundTrip})
			go io.Copy(server, server)

			const pause = 100 * time.Microsecond
			start := time.Now()
			go func() {
				for i := range byte(20) {
					client.Write([]byte{i})
					time.Sleep(pause)
				}
			}()
			for i := range byte(20) {
				var got [1]byte
				_, err := client.Read(got[:])
				if want := roundTrip + time.Duration(i)*pause; err != nil || got[0] != i || time.Since(start) != want {
					t.Errorf("echo %d is %d after %v (%v), want it after %v", i, got[0], time.Since(start), err, want)
				}
			}
		})
	}
}

func TestRateAndDeliveryBeforeTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := joined(t, Link{RoundTrip: 40 * time.Millisecond, BytesPerSecond: 250_000})
		sent := bytes.Repeat([]byte("0123456789"), 100_000)
		start := time.Now()
		go func() {
			client.Write(sent)
			client.Close()
		}()

		got, err := io.ReadAll(server)
		if want := 4020 * time.Millisecond; err != nil || !bytes.Equal(got, sent) || time.Since(start) != want {
			t.Errorf("%d bytes have arrived after %v (%v), want the 1 MB after %v", len(got), time.Since(start), err, want)
		}
	})
}

func TestSenderWaitsForAServerThatDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, _ := joined(t, Link{RoundTrip: 40 * time.Millisecond, BytesPerSecond: 250_000})
		client.SetWriteDeadline(time.Now().Add(time.Hour))
		if taken, err := client.Write(make([]byte, 1e6)); err == nil || taken > 64<<10 {
			t.Errorf("the link has taken %d bytes (%v), want at most 64 KiB", taken, err)
		}
	})
}

func TestProxyOverTCP(t *testing.T) {
	target, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer target.Close()
	go func() {
		if conn, err := target.Accept(); err == nil {
			io.Copy(conn, conn)
			conn.Close()
		}
	}()
	p, err := Start("127.0.0.1:0", target.Addr().String(), Link{RoundTrip: 5 * time.Millisecond})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	client, err := net.Dial("tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()

	start := time.Now()
	client.Write([]byte("x"))
	var got [1]byte
	if _, err := client.Read(got[:]); err != nil || got[0] != 'x' || time.Since(start) < 5*time.Millisecond {
		t.Errorf("the echo is %q after %v (%v), want x after 5 ms or more", got, time.Since(start), err)
	}

	p.Close()
	if _, err := client.Read(got[:]); !errors.Is(err, io.EOF) {
		t.Errorf("read after Close: %v, want EOF", err)
	}
}
