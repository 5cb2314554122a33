// SPDX-License-Identifier: Apache-2.0

// Package delay is a TCP proxy that makes loopback behave like a longer or a slower link. It loses no packets, and a connection is
// established without delay.
package delay

import (
	"context"
	"net"
	"sync"
	"time"

	"gregor/bench/internal/precise"
)

// Link is what each connection gets.
type Link struct {
	RoundTrip      time.Duration
	BytesPerSecond float64 // This limits each direction. Zero is no limit.
}

// Proxy forwards connections until Close.
type Proxy struct {
	listener net.Listener
	stop     context.CancelFunc
	running  sync.WaitGroup
}

// Start listens at one address, and forwards to another. A connection is closed if nobody listens there.
func Start(listen, target string, link Link) (*Proxy, error) {
	listener, err := net.Listen("tcp", listen)
	if err != nil {
		return nil, err
	}

	ctx, stop := context.WithCancel(context.Background())
	p := &Proxy{listener: listener, stop: stop}
	p.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				listener.Close() // Clients must fail instead of waiting.
				return
			}
			p.running.Go(func() { link.connect(ctx, client, target) })
		}
	})
	return p, nil
}

// Addr returns the address at which the proxy listens.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Close closes all connections.
func (p *Proxy) Close() {
	p.listener.Close()
	p.stop()
	p.running.Wait()
}

func (l Link) connect(ctx context.Context, client net.Conn, target string) {
	server, err := new(net.Dialer).DialContext(ctx, "tcp", target)
	if err != nil {
		client.Close()
		return
	}
	if l.BytesPerSecond > 0 {
		// Loopback's own buffer would take megabytes while the server does not read, and then deliver them at once.
		_ = server.(*net.TCPConn).SetWriteBuffer(32 << 10) // It fails only for a closed connection.
	}
	l.join(ctx, client, server, precise.SleepUntil)
}

// join closes both connections when either has ended and its bytes are delivered. Kafka's protocol has no half-closed connections.
func (l Link) join(ctx context.Context, a, b net.Conn, sleepUntil func(time.Time)) {
	closeBoth := func() {
		a.Close()
		b.Close()
	}
	defer context.AfterFunc(ctx, closeBoth)()

	var directions sync.WaitGroup
	for _, ends := range [][2]net.Conn{{a, b}, {b, a}} {
		underWay := make(chan *packet, l.window())
		directions.Go(func() { l.receive(ends[0], underWay, sleepUntil) })
		directions.Go(func() {
			deliver(underWay, ends[1], sleepUntil)
			closeBoth()
			for range underWay { // The receiver may be waiting for room.
			}
		})
	}
	directions.Wait()
}

// packet is the result of one read.
type packet struct {
	buffer [64 << 10]byte
	length int
	due    time.Time
}

var packets = sync.Pool{New: func() any { return new(packet) }}

// slowPacketBytes bounds a read on a link with a limited rate, so that bytes arrive evenly.
const slowPacketBytes = 16 << 10

// window returns how many packets may be under way in one direction. Beyond that the sender waits, as for TCP's window.
func (l Link) window() int {
	if l.BytesPerSecond > 0 {
		return 2 + int(l.BytesPerSecond*l.RoundTrip.Seconds()/slowPacketBytes)
	}
	return 256
}

func (l Link) receive(from net.Conn, underWay chan<- *packet, sleepUntil func(time.Time)) {
	defer close(underWay)
	for {
		p := packets.Get().(*packet)
		buffer := p.buffer[:]
		if l.BytesPerSecond > 0 {
			buffer = buffer[:slowPacketBytes]
		}
		var err error
		p.length, err = from.Read(buffer)
		if err != nil {
			return
		}

		if l.BytesPerSecond > 0 {
			sleepUntil(time.Now().Add(time.Duration(float64(p.length) * float64(time.Second) / l.BytesPerSecond)))
		}
		p.due = time.Now().Add(l.RoundTrip / 2)
		underWay <- p
	}
}

func deliver(underWay <-chan *packet, to net.Conn, sleepUntil func(time.Time)) {
	for p := range underWay {
		sleepUntil(p.due)
		if _, err := to.Write(p.buffer[:p.length]); err != nil {
			return
		}
		packets.Put(p)
	}
}
