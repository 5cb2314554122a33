// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"io"
	"math"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
)

func TestTypedHeadersBecomeText(t *testing.T) {
	got := Fields(map[string]any{
		"bytes": []byte("b"), "list": []any{1, "a"}, "nan": math.NaN(), "null": nil, "number": int16(-5), "text": "t",
		"time": time.UnixMilli(77),
	})
	want := []Field{{"bytes", "b"}, {"list", `[1,"a"]`}, {"nan", "NaN"}, {"null", ""}, {"number", "-5"}, {"text", "t"}, {"time", "77"}}
	if !slices.Equal(got, want) {
		t.Errorf("fields = %v, want %v", got, want)
	}
}

func TestNumberOfAProperty(t *testing.T) {
	for text, valid := range map[string]bool{"7": true, "": false, "-7": false, "high": false} {
		var m Message
		m.Set(Priority, text)
		if n, ok := m.Number(Priority); ok != valid || (ok && n != 7) {
			t.Errorf("%q = %d, %v; want valid = %v", text, n, ok, valid)
		}
	}
}

// pipeServer returns a server, and the broker's end of its one connection.
func pipeServer() (Server, net.Conn) {
	client, broker := net.Pipe()
	dial := func(context.Context, string, string) (net.Conn, error) { return client, nil }
	return Server{Address: "127.0.0.1:1", Timeout: time.Minute, Access: connect.Access{Dial: dial}}, broker
}

func readByte(conn net.Conn) (net.Conn, error) {
	_, err := conn.Read(make([]byte, 1))
	return conn, err
}

func TestSilentBrokerEndsTheHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, broker := pipeServer()
		if _, err := Open(t.Context(), server, readByte); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("error %v, want a timeout", err)
		}
		if _, err := readByte(broker); !errors.Is(err, io.EOF) {
			t.Errorf("the broker reads %v, want the end of the connection", err)
		}
	})
}

func TestReadsAreHeldBackOnlyAfterTheHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server, broker := pipeServer()
		held := 0
		server.BeforeRead = func() { held++ }
		go func() { _, _ = broker.Write([]byte("ab")) }()
		conn, err := Open(t.Context(), server, readByte)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := readByte(conn); err != nil || held != 1 {
			t.Errorf("error %v after %d calls of BeforeRead, want none after 1", err, held)
		}
		start := time.Now()
		Shutdown(conn, func() error {
			_, err := readByte(conn)
			return err
		})
		if waited := time.Since(start); waited != closeTimeout {
			t.Errorf("Shutdown waited %v for a silent broker, want %v", waited, closeTimeout)
		}
	})
}
