// SPDX-License-Identifier: Apache-2.0

package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/protocol/nonblocking"
)

var (
	// ErrUnreachable means that the request was not sent, because there is no connection.
	ErrUnreachable = errors.New("peer: unreachable")
	// ErrLost means that the connection ended before the response. The node may have carried out
	// the request.
	ErrLost = errors.New("peer: connection lost")
	// ErrClosed means that the Peer is closed.
	ErrClosed = errors.New("peer: closed")
)

// Config configures a Peer. Zero values mean the defaults.
type Config struct {
	// Dial opens a connection; nil: TCP.
	Dial     func(ctx context.Context, addr string) (net.Conn, error)
	ClientID string
	// MaxFrame is the largest response; default 100 MiB, as for socket.request.max.bytes.
	MaxFrame int
	// InFlight is the largest number of requests without a response; default 128.
	InFlight int
	// Timeout is the timeout of a request, including the time to connect; default 30 s.
	Timeout time.Duration
	// StallTimeout is how long a connection must have been without a response to be closed after a
	// request timeout; default 0.
	StallTimeout time.Duration
	// BackOff is the time after a failed connection attempt in which requests fail at once; default
	// 50 ms. It doubles with each failure up to MaxBackOff, default 1 s.
	BackOff, MaxBackOff time.Duration
	// Buffers has the memory of responses (*[]byte), for short-lived peers to share; default: its own.
	Buffers *sync.Pool
	// FollowAddress replaces the connection when the address changes, because another node may have the
	// former one. The address is then looked up for each request.
	FollowAddress bool
	// Check checks whom each connection has reached; nil: any node will do.
	Check Check
	// CheckNode returns the Check for a node, which To and a Pool use. May be nil.
	CheckNode func(node int32) Check
	// Ended is called when a connection has ended, except by Close. It must not block. May be nil.
	Ended func(why error)
}

func (c Config) withDefaults() Config {
	if c.Dial == nil {
		c.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
			var d net.Dialer
			return d.DialContext(ctx, "tcp", addr)
		}
	}
	if c.MaxFrame <= 0 {
		c.MaxFrame = 100 << 20
	}
	if c.InFlight <= 0 {
		c.InFlight = 128
	}
	if c.Timeout <= 0 {
		c.Timeout = 30 * time.Second
	}
	if c.BackOff <= 0 {
		c.BackOff = 50 * time.Millisecond
	}
	if c.MaxBackOff <= 0 {
		c.MaxBackOff = time.Second
	}
	return c
}

// Request is a request with its encoded body, which must not change until Do returns.
type Request struct {
	Key, Version int16
	// Flexible: the headers have tagged fields (request header v2, response header v1).
	Flexible bool
	Body     []byte
}

// Answer is the body of a response. After Release it must not be used.
type Answer struct {
	Body []byte
	buf  *[]byte
	pool *sync.Pool
}

// Release releases the response's memory. It need not be called.
func (a *Answer) Release() {
	if a.buf != nil {
		a.pool.Put(a.buf)
		*a = Answer{}
	}
}

// Peer sends requests to one node.
type Peer struct {
	cfg      Config
	addr     func() (string, error)
	answered sync.Pool // of *pendingRequest

	// lock has capacity 1. Whoever has sent to it holds it, while connecting and writing. It guards
	// the following fields.
	lock      chan struct{}
	conn      *conn
	dialed    string // the address of conn
	failures  int
	dialAfter time.Time // earliest next connection attempt
	lastErr   error

	closing   chan struct{}
	closeOnce sync.Once
	readers   sync.WaitGroup // Add only with lock held, before closing is closed
}

// New returns a Peer, which connects at the first request. addr returns host:port. It is called for
// each connection, because the address of a node may change.
func New(cfg Config, addr func() (string, error)) *Peer {
	if cfg.Buffers == nil {
		cfg.Buffers = new(sync.Pool)
	}
	return &Peer{cfg: cfg.withDefaults(), addr: addr, lock: make(chan struct{}, 1), closing: make(chan struct{})}
}

// Do sends a request and waits for the response. The error wraps ErrUnreachable, ErrLost, ErrClosed
// or the context's.
func (p *Peer) Do(ctx context.Context, q Request) (Answer, error) {
	w := p.newPendingRequest(ctx)
	c, err := p.send(ctx, q, w)
	if err != nil {
		return Answer{}, err
	}
	return p.await(ctx, q, c, w)
}

// await waits for the response to a request. After it w must not be used.
func (p *Peer) await(ctx context.Context, q Request, c *conn, w *pendingRequest) (Answer, error) {
	err := context.DeadlineExceeded
	select {
	case a := <-w.response:
		p.release(w)
		return a, nil
	case <-c.closed:
		select {
		case a := <-w.response: // it arrived just before the end
			return a, nil
		default:
			return Answer{}, fmt.Errorf("%w: %w", ErrLost, c.closeErr)
		}
	case <-ctx.Done():
		err = ctx.Err()
	case <-w.timeout.C:
	}
	if errors.Is(err, context.DeadlineExceeded) && c.sinceProgress() >= p.cfg.StallTimeout {
		c.close(fmt.Errorf("no response to api key %d in time", q.Key))
	}
	return Answer{}, fmt.Errorf("peer: api key %d: %w", q.Key, err)
}

// Ask sends a kmsg request, whose version must be set, and decodes the response.
func Ask[R kmsg.Response](ctx context.Context, p *Peer, req kmsg.Request) (resp R, err error) {
	a, err := p.Do(ctx, Request{Key: req.Key(), Version: req.GetVersion(), Flexible: req.IsFlexible(), Body: req.AppendTo(nil)})
	if err != nil {
		return resp, err
	}
	// Not released: kmsg's byte fields point into the body.
	r := req.ResponseKind()
	r.SetVersion(req.GetVersion())
	if err := r.ReadFrom(a.Body); err != nil {
		return resp, fmt.Errorf("peer: decode the response to %s: %w", kmsg.NameForKey(req.Key()), err)
	}
	resp, ok := r.(R)
	if !ok {
		return resp, fmt.Errorf("peer: %T is not the response to %T", resp, req)
	}
	return resp, nil
}

// Drop closes the connection, if there is one. The next request opens another.
func (p *Peer) Drop() {
	p.lock <- struct{}{}
	if p.conn != nil {
		p.conn.close(errors.New("dropped"))
	}
	<-p.lock
}

// Close closes the connection and waits for its reader goroutine. Requests without a response fail.
func (p *Peer) Close() {
	p.closeOnce.Do(func() { close(p.closing) })
	p.lock <- struct{}{}
	if p.conn != nil {
		p.conn.close(ErrClosed)
	}
	<-p.lock
	p.readers.Wait()
}

// send writes a request. It connects first if there is no connection.
func (p *Peer) send(ctx context.Context, q Request, w *pendingRequest) (*conn, error) {
	select {
	case p.lock <- struct{}{}:
		defer func() { <-p.lock }()
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: waited for earlier requests to be sent: %w", ErrUnreachable, ctx.Err())
	case <-w.timeout.C:
		return nil, fmt.Errorf("%w: waited for earlier requests to be sent: %w", ErrUnreachable, context.DeadlineExceeded)
	case <-p.closing:
		return nil, ErrClosed
	}
	select {
	case <-p.closing:
		return nil, ErrClosed
	default:
	}
	p.closeIfMoved()
	c := p.conn
	if c == nil || !c.ready() {
		connecting, cancel := context.WithDeadline(ctx, w.deadline)
		defer cancel()
		var err error
		if c, err = p.connected(connecting); err != nil {
			return nil, err
		}
	}
	return c, p.write(ctx, q, c, w)
}

var errMoved = errors.New("the node has another address")

// closeIfMoved implements Config.FollowAddress. lock is held.
func (p *Peer) closeIfMoved() {
	if !p.cfg.FollowAddress || p.conn == nil {
		return
	}
	if addr, err := p.addr(); err == nil && addr != p.dialed {
		p.conn.close(errMoved)
	}
}

// write writes a request. lock is held.
func (p *Peer) write(ctx context.Context, q Request, c *conn, w *pendingRequest) error {
	c.correlation++
	w.correlation, w.flexible = c.correlation, q.Flexible && q.Key != int16(kmsg.ApiVersions)
	if len(c.waiting) == 0 {
		c.noteProgress()
	}
	select {
	case c.waiting <- w:
	case <-c.closed:
		return fmt.Errorf("%w: %w", ErrLost, c.closeErr)
	case <-ctx.Done():
		return fmt.Errorf("%w: too many requests in flight: %w", ErrUnreachable, ctx.Err())
	case <-w.timeout.C:
		return fmt.Errorf("%w: too many requests in flight: %w", ErrUnreachable, context.DeadlineExceeded)
	}
	c.header = p.appendHeader(c.header[:0], q, c.correlation)
	if err := c.write(w.deadline, q.Body); err != nil {
		c.close(err)
		return fmt.Errorf("%w: %w", ErrLost, err)
	}
	return nil
}

// connected returns the open connection, or opens one. lock is held.
func (p *Peer) connected(ctx context.Context) (*conn, error) {
	if p.conn != nil {
		select {
		case <-p.conn.closed:
			p.conn = nil
		default:
			if err := p.login(ctx, p.conn); err != nil {
				return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
			}
			if p.check(ctx, p.conn) == nil {
				return p.conn, nil
			}
			p.conn = nil // The address may lead to the right node by now.
		}
	}
	if left := time.Until(p.dialAfter); left > 0 {
		return nil, fmt.Errorf("%w: %w (next attempt in %v)", ErrUnreachable, p.lastErr, left.Round(time.Millisecond))
	}
	c, err := p.open(ctx)
	if err != nil {
		p.failures++
		p.dialAfter = time.Now().Add(wait.Backoff{First: p.cfg.BackOff, Longest: p.cfg.MaxBackOff}.Delay(p.failures))
		p.lastErr = err
		return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
	}
	p.failures = 0
	return c, nil
}

// open opens a connection, logs in if it needs that, and checks it. lock is held.
func (p *Peer) open(ctx context.Context) (*conn, error) {
	nc, err := p.dial(ctx)
	if err != nil {
		return nil, err
	}
	c := &conn{nc: nc, waiting: make(chan *pendingRequest, p.cfg.InFlight), closed: make(chan struct{}), created: time.Now()}
	if s, ok := nc.(Session); ok {
		c.session = s
		c.nc = s.Inner()
		c.loginAt = c.created
	}
	if p.cfg.Check != nil {
		c.checkAt = c.created
	}
	c.nc = nonblocking.Conn(c.nc)
	p.conn = c
	p.readers.Go(func() {
		c.close(c.read(p))
		if p.cfg.Ended != nil && !errors.Is(c.closeErr, ErrClosed) {
			p.cfg.Ended(c.closeErr)
		}
	})
	if err := p.login(ctx, c); err != nil {
		return nil, err
	}
	return c, p.check(ctx, c)
}

func (p *Peer) dial(ctx context.Context) (net.Conn, error) {
	addr, err := p.addr()
	if err != nil {
		return nil, err
	}
	p.dialed = addr
	// Close must not wait for the connection attempt.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stop := make(chan struct{})
	defer close(stop)
	go func() { // ends with this call
		select {
		case <-p.closing:
			cancel()
		case <-stop:
		}
	}()
	return p.cfg.Dial(ctx, addr)
}

// appendHeader writes the length field and header of a request to an empty slice; package wire describes
// the format.
func (p *Peer) appendHeader(b []byte, q Request, correlation int32) []byte {
	b = append(b, 0, 0, 0, 0)
	b = binary.BigEndian.AppendUint16(b, uint16(q.Key))
	b = binary.BigEndian.AppendUint16(b, uint16(q.Version))
	b = binary.BigEndian.AppendUint32(b, uint32(correlation))
	b = binary.BigEndian.AppendUint16(b, uint16(len(p.cfg.ClientID)))
	b = append(b, p.cfg.ClientID...)
	if q.Flexible {
		b = append(b, 0) // no tags
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4+len(q.Body)))
	return b
}
