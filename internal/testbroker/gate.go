// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"net"
	"sync"
)

// gate stands between a broker and its network. While it is closed nothing
// passes, and nothing ends.
type gate struct {
	mu   sync.Mutex    // guards the rest; a leaf
	shut chan struct{} // nil: open; else closed when the gate opens
	cut  chan struct{} // closed while a node is stopped or killed
}

func newGate() *gate { return &gate{cut: make(chan struct{})} }

func (g *gate) close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut == nil {
		g.shut = make(chan struct{})
	}
}

func (g *gate) open() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.shut != nil {
		close(g.shut)
		g.shut = nil
	}
}

func (g *gate) closed() bool {
	shut, _ := g.channels()
	return shut != nil
}

func (g *gate) channels() (shut, cut chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.shut, g.cut
}

// failHeld makes everything fail that the gate holds back, until restore is called. A node cannot end while its goroutines
// wait here, and opening the gate would let its last bytes out.
func (g *gate) failHeld() (restore func()) {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.cut)
	return func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.cut = make(chan struct{})
	}
}

// pass waits until the gate is open. It fails if done is closed before, or the node is stopped or killed.
func (g *gate) pass(done <-chan struct{}) error {
	for shut, cut := g.channels(); shut != nil; shut, cut = g.channels() {
		select {
		case <-shut:
		case <-cut:
			return net.ErrClosed
		case <-done:
			return net.ErrClosed
		}
	}
	return nil
}

func (g *gate) wrap(c net.Conn) net.Conn { return &gatedConn{Conn: c, g: g, gone: make(chan struct{})} }

type gatedListener struct {
	net.Listener
	g *gate
}

func (l gatedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.g.wrap(c), nil
}

// gatedConn holds bytes at the gate: those to be written before they are, those
// that were read before anybody sees them.
type gatedConn struct {
	net.Conn
	g    *gate
	once sync.Once
	gone chan struct{} // closed by Close
}

// NetConn lets the broker see whether the client has left.
func (c *gatedConn) NetConn() net.Conn { return c.Conn }

func (c *gatedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if held := c.g.pass(c.gone); held != nil {
		return 0, held
	}
	return n, err
}

func (c *gatedConn) Write(b []byte) (int, error) {
	if err := c.g.pass(c.gone); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// Close is not held: the broker's end of a connection ends, and its system
// would tell the peer even if the process slept.
func (c *gatedConn) Close() error {
	c.once.Do(func() { close(c.gone) })
	return c.Conn.Close()
}
