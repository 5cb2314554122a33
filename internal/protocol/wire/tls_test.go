// SPDX-License-Identifier: Apache-2.0

package wire

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/binary"
	"io"
	"math/big"
	"net"
	"os"
	"runtime"
	"slices"
	"testing"
	"time"
)

// testCertificate makes a certificate that has signed itself.
func testCertificate(t testing.TB) tls.Certificate {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "server"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, &template, &template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
}

// startTLS serves e on a listener with TLS and returns a client.
func startTLS(t testing.TB, cfg Config) (*Server, *tls.Conn) {
	t.Helper()
	conf := &tls.Config{
		Certificates:                []tls.Certificate{testCertificate(t)},
		DynamicRecordSizingDisabled: true,
		MinVersion:                  tls.VersionTLS12,
	}
	cfg.Secure = func(nc net.Conn, _ string) (net.Conn, string, error) {
		c := tls.Server(nc, conf)
		return c, "", c.HandshakeContext(t.Context())
	}
	s, addr := start(t, cfg)
	c := tls.Client(dial(t, addr), &tls.Config{InsecureSkipVerify: true})
	t.Cleanup(func() { _ = c.Close() })
	return s, c
}

// Requests and responses of all sizes pass through TLS, pipelined and with parts of files, also when
// there is little memory.
func TestTLSSizes(t *testing.T) {
	t.Parallel()
	content := make([]byte, 3<<20)
	for i := range content {
		content[i] = byte(i * 7 >> 3)
	}
	for name, budget := range map[string]int64{"enough memory": 0, "little memory": 1 << 20} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e := newEcho()
			e.file = memFile{bytes.NewReader(content)}
			_, c := startTLS(t, Config{Handler: e, BufferBytes: budget})
			sizes := []int{0, 1, 4000, 16_384, 16_385, 65_536, 200_000, 1_100_000, 0, 5}
			go func() {
				for i, n := range sizes {
					_, _ = c.Write(frame(0, 0, int32(i), bytes.Repeat([]byte{byte(i)}, n)))
					var part [8]byte
					binary.BigEndian.PutUint32(part[:], uint32(i))
					binary.BigEndian.PutUint32(part[4:], uint32(2*n))
					_, _ = c.Write(frame(3, 0, int32(i), part[:]))
				}
			}()
			for i, n := range sizes {
				if id, got := receive(t, c); id != int32(i) || !bytes.Equal(got, bytes.Repeat([]byte{byte(i)}, n)) {
					t.Fatalf("response %d: id %d, %d bytes, want %d", i, id, len(got), n)
				}
				if id, got := receive(t, c); id != int32(i) || string(got) != "before"+string(content[i:i+2*n])+"after" {
					t.Fatalf("file part %d: id %d, %d bytes, want %d", i, id, len(got), 2*n)
				}
			}
		})
	}
}

// An idle connection with TLS holds no memory of the budget.
func TestTLSIdleHoldsNothing(t *testing.T) {
	t.Parallel()
	s, c := startTLS(t, Config{Handler: newEcho()})
	send(t, c, frame(0, 0, 1, make([]byte, 1<<20)))
	receive(t, c)
	until(t, "no buffers", func() bool { return s.BufferedBytes() == 0 })
}

// Records that were received together with a large request do not keep a large buffer while a request
// waits.
func TestTLSParkedHoldsLittle(t *testing.T) {
	t.Parallel()
	e := newEcho()
	s, c := startTLS(t, Config{Handler: e})
	send(t, c, slices.Concat(frame(0, 0, 1, make([]byte, 100_000)), frame(2, 0, 2, nil), frame(0, 0, 3, make([]byte, 20_000))[:3000]))
	receive(t, c)
	p := <-e.came
	until(t, "a small buffer", func() bool { return s.BufferedBytes() <= 2*recordSize })
	close(p.done)
	receive(t, c)
}

// The sweeper notices that a client with TLS has left while its request waits.
func TestTLSParkedClientLeaves(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("only on Linux")
	}
	e := newEcho()
	s, c := startTLS(t, Config{Handler: e})
	send(t, c, frame(2, 0, 1, nil))
	p := <-e.came
	s.sweepOnce(time.Now().Add(parkedCheck + time.Second))
	if n := s.Connections(); n != 1 {
		t.Fatalf("%d connections", n)
	}
	_ = c.Close()
	until(t, "the request is cancelled", func() bool {
		s.sweepOnce(time.Now().Add(parkedCheck + time.Second))
		select {
		case <-p.cancel:
			return true
		default:
			return false
		}
	})
}

// discard drops requests with key 4 without a copy, and leaves the others to echo.
type discard struct{ *echo }

func (d discard) Serve(ctx context.Context, r *Request) (Reply, Pending) {
	if r.Key == 4 {
		return Reply{None: true}, nil
	}
	return d.echo.Serve(ctx, r)
}

// BenchmarkTLS compares requests of 16 KiB and 1 MiB, and responses of 1 MiB, with the cost of crypto/tls for the same
// bytes ("bare"), with the client's cost in both.
func BenchmarkTLS(b *testing.B) {
	const size = 1 << 20
	path := b.TempDir() + "/records"
	if err := os.WriteFile(path, make([]byte, size), 0o600); err != nil {
		b.Fatal(err)
	}
	f, err := os.Open(path)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	var part [8]byte
	binary.BigEndian.PutUint32(part[4:], size)
	small := frame(3, 0, 1, part[:])
	large := frame(4, 0, 1, make([]byte, size))
	answer := make([]byte, 4+4+len("before")+size+len("after"))
	exchange := func(b *testing.B, c net.Conn, request, response []byte) {
		b.SetBytes(int64(max(len(request), len(response))))
		for b.Loop() {
			if _, err := c.Write(request); err != nil {
				b.Fatal(err)
			}
			if _, err := io.ReadFull(c, response); err != nil {
				b.Fatal(err)
			}
		}
	}
	bare := func(b *testing.B, request, response int) net.Conn {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			b.Fatal(err)
		}
		b.Cleanup(func() { _ = l.Close() })
		conf := &tls.Config{Certificates: []tls.Certificate{testCertificate(b)}, DynamicRecordSizingDisabled: true}
		go func() {
			nc, err := l.Accept()
			if err != nil {
				return
			}
			c := tls.Server(nc, conf)
			in, out := make([]byte, request), make([]byte, response)
			for {
				if _, err := io.ReadFull(c, in); err != nil {
					return
				}
				if _, err := c.Write(out); err != nil {
					return
				}
			}
		}()
		return tls.Client(dial(b, l.Addr().String()), &tls.Config{InsecureSkipVerify: true})
	}
	e := newEcho()
	e.file = fdFile{f}
	last := frame(0, 0, 1, nil) // key 4 has no response
	b.Run("response", func(b *testing.B) {
		_, c := startTLS(b, Config{Handler: discard{e}})
		exchange(b, c, small, answer)
	})
	b.Run("response/bare", func(b *testing.B) { exchange(b, bare(b, len(small), len(answer)), small, answer) })
	medium := append(frame(4, 0, 1, make([]byte, 16<<10)), last...)
	b.Run("request16k", func(b *testing.B) {
		_, c := startTLS(b, Config{Handler: discard{e}})
		exchange(b, c, medium, answer[:8])
	})
	b.Run("request16k/bare", func(b *testing.B) { exchange(b, bare(b, len(medium), 8), medium, answer[:8]) })
	request := slices.Concat(large, last)
	b.Run("request", func(b *testing.B) {
		_, c := startTLS(b, Config{Handler: discard{e}})
		exchange(b, c, request, answer[:8])
	})
	b.Run("request/bare", func(b *testing.B) { exchange(b, bare(b, len(request), 8), request, answer[:8]) })
}
