// SPDX-License-Identifier: Apache-2.0

// Package accept keeps listeners from using up the file descriptors of the process. See package
// descriptors for the shares.
package accept

import (
	"errors"
	"log/slog"
	"net"
	"sync"
	"syscall"
	"time"

	"gregor/internal/base/descriptors"
)

// Share returns the lowest descriptor that a listener's connections may not have:
// descriptors.Limit.Clients or descriptors.Limit.Nodes.
type Share func(descriptors.Limit) int

const (
	// checkInterval is how often the limit is read, to notice that it was lowered.
	checkInterval = time.Second
	// reportInterval is the least time between two warnings of a listener.
	reportInterval = 30 * time.Second
)

// Within returns a listener that closes connections beyond its share of the descriptors, and logs
// that. It returns connections as l does, without a wrapper. A listener that is not one of the
// system's TCP listeners is returned as it is.
func Within(l net.Listener, share Share, log *slog.Logger) net.Listener {
	if _, ok := l.(*net.TCPListener); !ok {
		return l
	}
	b := newBounded(l, share, descriptors.Read, log)
	b.watching.Go(b.watch)
	return b
}

// bounded is a listener with a share.
//
// Invariant: at most checkInterval after a change of the limit, none of its connections has a
// descriptor between the share and the limit.
//
// Concurrency: one goroutine watches the limit until Close. mu is a leaf and guards what follows it.
type bounded struct {
	net.Listener
	share Share
	limit func() descriptors.Limit
	log   *slog.Logger

	closed    chan struct{}
	closeOnce sync.Once
	watching  sync.WaitGroup

	mu sync.Mutex
	// accepted has the last connection with each descriptor. It may be closed already.
	accepted map[int]net.Conn
	checked  descriptors.Limit // all connections were compared with it
	refused  int               // since the last warning
	reported time.Time
}

func newBounded(l net.Listener, share Share, limit func() descriptors.Limit, log *slog.Logger) *bounded {
	return &bounded{
		Listener: l, share: share, limit: limit, log: log,
		closed: make(chan struct{}), accepted: map[int]net.Conn{}, checked: limit(),
	}
}

func (b *bounded) Accept() (net.Conn, error) {
	for {
		conn, err := b.Listener.Accept()
		if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
			b.report(0)
		}
		if err != nil {
			return nil, err
		}
		if b.admit(conn) {
			return conn, nil
		}
		b.report(1)
		_ = conn.Close()
	}
}

func (b *bounded) admit(conn net.Conn) bool {
	fd, open := descriptorOf(conn)
	b.mu.Lock()
	defer b.mu.Unlock()
	limit := b.limit()
	if !open || limit == descriptors.Unlimited {
		return true
	}
	if fd >= b.share(limit) {
		return false
	}
	b.accepted[fd] = conn
	return true
}

func descriptorOf(conn net.Conn) (fd int, open bool) {
	system, ok := conn.(syscall.Conn)
	if !ok {
		return 0, false
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return 0, false
	}
	err = raw.Control(func(number uintptr) { fd = int(number) })
	return fd, err == nil
}

func (b *bounded) watch() {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for {
		select {
		case <-b.closed:
			return
		case <-tick.C:
			b.restoreReserve()
		}
	}
}

// restoreReserve closes the connections that a changed limit has put beyond the share. Those above
// the limit itself stay, because nothing else could use their descriptors.
func (b *bounded) restoreReserve() {
	limit := b.limit()
	closed := 0
	for _, conn := range b.takeExcess(limit) {
		if conn.Close() == nil {
			closed++
		}
	}
	if closed > 0 {
		b.log.Warn("the limit of open files has changed; connections were closed to keep a reserve for storage",
			"address", b.Addr().String(), "limit", int(limit), "closed", closed)
	}
}

func (b *bounded) takeExcess(limit descriptors.Limit) (excess []net.Conn) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if limit == b.checked {
		return nil
	}
	b.checked = limit
	for fd, conn := range b.accepted {
		if fd >= b.share(limit) && fd < int(limit) {
			excess = append(excess, conn)
			delete(b.accepted, fd)
		}
	}
	return excess
}

// report counts refused connections, and logs a warning if one is due.
func (b *bounded) report(refused int) {
	b.mu.Lock()
	b.refused += refused
	refused = b.refused
	due := time.Since(b.reported) >= reportInterval
	if due {
		b.refused, b.reported = 0, time.Now()
	}
	b.mu.Unlock()
	if due {
		b.log.Warn("too many open files: new connections are refused, to keep a reserve for storage; "+
			"raise the limit (ulimit -n, LimitNOFILE), or find the clients that leak connections",
			"address", b.Addr().String(), "limit", int(b.limit()), "refused", refused)
	}
}

func (b *bounded) Close() error {
	b.closeOnce.Do(func() { close(b.closed) })
	b.watching.Wait()
	return b.Listener.Close()
}
