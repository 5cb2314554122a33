// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/testing/sim/vnet"
)

// restartAfter is how long a supervisor waits before it restarts a node that has failed.
const restartAfter = time.Second

// machine is a host with a disk and a supervisor that restarts the node when it fails.
// Only one goroutine may call its methods, except for serving, running and lastError.
type machine struct {
	c     *Cluster
	id    int32
	plain bool // only a broker, not a controller
	host  *vnet.Host
	log   *tail
	clock *clock

	// overrides are properties of this node alone. They may change while the machine is down.
	overrides []string

	// allocations are those since the last start.
	allocations *allocations

	mem     *vfs.Mem
	disk    *vfs.Faulty
	process *process // nil while the machine is down
	wg      sync.WaitGroup
	killed  atomic.Bool // from just before a kill or a power cut until the next start
	// failure is set when the node ends with an error although it was not killed.
	failure atomic.Pointer[error]
	// stopError is the result of the last clean stop. It may be read when stop has returned.
	stopError error

	mu  sync.Mutex // guards what follows; a leaf
	up  *node.Node // not nil while it serves requests
	err error      // why the last start or the node failed
}

// process is the running node of a machine, until it is stopped, killed or loses power.
type process struct {
	cancel context.CancelFunc
	kill   chan struct{} // closed: the process is killed
	done   chan struct{} // closed when the node has ended
}

func newMachine(c *Cluster, id int32) *machine {
	return &machine{c: c, id: id, host: c.net.Host(c.ip(id)), clock: newClock(), mem: vfs.NewMem(), log: &tail{began: c.began}}
}

func (m *machine) around(h wire.Handler) wire.Handler {
	if m.c.cfg.Around != nil {
		h = m.c.cfg.Around(m.id, h)
	}
	return m.c.duplicates.around(h)
}

func (m *machine) addr() string { return m.host.IP() + ":9092" }

// boot starts the node, and restarts it whenever it fails.
func (m *machine) boot() {
	if m.c.cfg.BootIDs && m.mem.CacheID("") == "" { // A power cut leaves a disk without one.
		m.mem.SetCacheID(fmt.Sprint(m.c.random.Uint64()))
	}
	m.disk = vfs.NewFaulty(m.mem)
	m.allocations = trackAllocations(m.disk)
	m.restartOnSameDisk()
}

// restartOnSameDisk starts a node that has stopped cleanly. Unlike restart, it keeps the faults and the limit of the disk.
func (m *machine) restartOnSameDisk() {
	ctx, cancel := context.WithCancel(context.Background())
	l := &process{cancel: cancel, kill: make(chan struct{}), done: make(chan struct{})}
	m.process = l
	m.killed.Store(false)
	var disk vfs.FS = m.disk
	if m.c.cfg.WrapDisk != nil {
		disk = m.c.cfg.WrapDisk(disk)
	}
	m.wg.Go(func() {
		defer close(l.done)
		for ctx.Err() == nil {
			err := m.run(ctx, l, disk)
			if ctx.Err() != nil {
				return
			}
			m.c.Note("node %d failed: %v", m.id, err)
			m.set(nil, err)
			if !m.killed.Load() && err != nil {
				m.failure.Store(&err)
			}
			select {
			case <-time.After(restartAfter):
			case <-ctx.Done():
			}
		}
	})
}

// run runs the node until it ends.
func (m *machine) run(ctx context.Context, l *process, disk vfs.FS) error {
	roles, listeners := "broker,controller", fmt.Sprintf("PLAINTEXT://%s:9092,CONTROLLER://%s:9093", m.host.IP(), m.host.IP())
	switch {
	case m.plain:
		roles, listeners = "broker", fmt.Sprintf("PLAINTEXT://%s:9092", m.host.IP())
	case m.c.cfg.SeparateControllers:
		roles, listeners = "controller", fmt.Sprintf("CONTROLLER://%s:9093", m.host.IP())
	}
	overrides := append([]string{
		fmt.Sprintf("node.id=%d", m.id), "process.roles=" + roles, "log.dirs=/data", "gregor.http.listener=none",
		"listeners=" + listeners, "controller.listener.names=CONTROLLER",
		"offsets.topic.num.partitions=3", "transaction.state.log.num.partitions=3",
	}, slices.Concat(m.c.properties(), m.c.cfg.Overrides, m.overrides)...)
	settings, err := config.Load(config.Options{SingleNode: true, Overrides: overrides})
	if err != nil {
		return err
	}
	var store, backupStore objstore.Store
	if m.c.backupStore != nil {
		backupStore = m.c.backupStore
	}
	if m.c.store != nil {
		store = m.c.store
	}
	cfg := node.Config{
		Settings: settings, FS: disk, Log: slog.NewTextHandler(m.log, &slog.HandlerOptions{Level: slog.LevelDebug, ReplaceAttr: noTime}),
		Listen: func(ctx context.Context, addr string) (net.Listener, error) { return m.host.Listen(ctx, addr) },
		Dial:   func(ctx context.Context, addr string) (net.Conn, error) { return m.host.Dial(ctx, addr) },
		Around: m.around, Now: m.clock.Now, Store: store, BackupStore: backupStore, KeyIndex: m.c.cfg.KeyIndex,
		Published: func(img *meta.Image) {
			select {
			case <-l.kill: // the node was killed, and its disk may have been replaced
			default:
				m.c.checks.published(m.id, img)
			}
		},
	}
	// Simulated logs are small, and simulated processes are short-lived.
	cfg.RecoveryCheckpoints.Interval, cfg.RecoveryCheckpoints.Bytes = 2*time.Second, 256
	n := node.New(cfg)
	if m.c.cfg.LinkSources != nil {
		n.Services().SetLinkSources(m.c.cfg.LinkSources(m.host))
	}
	if err := n.Start(ctx); err != nil {
		return fmt.Errorf("start: %w", err)
	}
	m.set(n, nil)
	defer m.set(nil, nil)
	select {
	case <-l.kill:
		n.Kill()
		return nil
	case <-n.Failed():
		err := n.Err()
		n.Kill()
		return err
	case <-ctx.Done():
	}
	select {
	case <-l.kill:
		n.Kill()
	default:
		closing, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		m.stopError = n.Close(closing)
		if m.stopError != nil {
			m.c.Note("node %d: stop: %v", m.id, m.stopError)
		}
	}
	return nil
}

func (m *machine) set(n *node.Node, err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.up, m.err = n, err
}

// running returns the node if it serves requests, or nil.
func (m *machine) running() *node.Node {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.up
}

func (m *machine) serving() bool { return m.running() != nil }

func (m *machine) lastError() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.err
}

// stop stops the node cleanly.
func (m *machine) stop() {
	if m.process == nil {
		return
	}
	m.process.cancel()
	<-m.process.done
	m.process = nil
}

// kill ends the process. What it wrote is kept.
func (m *machine) kill() {
	if m.process == nil {
		return
	}
	close(m.process.kill)
	m.killed.Store(true)
	m.host.Kill()
	m.mem.Kill()
	if m.serving() {
		m.end()
		return
	}
	// A node that is just starting may open files after this. They are on a disk that is
	// not used again.
	left := m.mem.CrashClone(func(int64) int64 { return 1 }) // all changes are kept
	m.end()
	m.mem = left
}

// crash cuts the power: a random part of what was not synced is lost or torn, and
// connections are not closed.
func (m *machine) crash() {
	if m.process != nil {
		m.cutPower(m.c.random.Int64N)
	}
}

// cutPower is crash with the numbers that decide what is lost. It also takes the page cache from a machine without a process.
func (m *machine) cutPower(draw func(int64) int64) {
	if m.process == nil {
		m.mem = m.mem.CrashClone(draw)
		return
	}
	close(m.process.kill)
	m.killed.Store(true)
	m.host.PowerOff()
	m.mem.Kill() // before the clone, which would not have what is acknowledged afterwards
	left := m.mem.CrashClone(draw)
	m.end()
	m.mem = left
}

// end waits until a killed process has ended.
func (m *machine) end() {
	m.process.cancel()
	<-m.process.done
	m.process = nil
}

// restart starts the node after stop, kill or crash.
func (m *machine) restart() {
	if m.process != nil {
		return
	}
	m.host.PowerOn()
	m.boot()
}

func noTime(groups []string, a slog.Attr) slog.Attr {
	if len(groups) == 0 && a.Key == slog.TimeKey {
		return slog.Attr{}
	}
	return a
}

// tail keeps the last lines of a node's log.
type tail struct {
	began time.Time
	mu    sync.Mutex // guards lines; a leaf
	lines []string
}

const tailLines = 400

func (t *tail) Write(b []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.lines) >= 2*tailLines {
		t.lines = append(t.lines[:0], t.lines[tailLines:]...)
	}
	t.lines = append(t.lines, fmt.Sprintf("%9.3fs %s", time.Since(t.began).Seconds(), strings.TrimSuffix(string(b), "\n")))
	return len(b), nil
}

func (t *tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.Join(t.lines, "\n")
}
