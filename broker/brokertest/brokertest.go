// SPDX-License-Identifier: Apache-2.0

// Package brokertest starts a real broker for a Go test. The broker listens on a real socket, keeps
// its data in memory by default, and can simulate faults.
//
//	func TestOrders(t *testing.T) {
//		b := brokertest.Start(t)
//		client, err := kgo.NewClient(kgo.SeedBrokers(b.Addr()))
//		...
//		b.Fail(kmsg.Produce, kerr.NotEnoughReplicas, 2) // the next two
//		b.CutPower()                                    // unsynced writes may be lost
//		b.Restart()
//	}
//
// [StartCluster] starts a cluster of several brokers.
//
// A broker stops when the test ends, and keeps its address across restarts. Methods fail the test
// instead of returning errors. Any goroutine may call the methods, except that Stop, Kill, CutPower
// and Restart must all be called from one goroutine.
package brokertest

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/broker"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/node"
	"gregor/internal/broker/node/attached"
	"gregor/internal/testing/freeport"
)

// Option changes how [Start] or [StartCluster] starts brokers.
type Option func(*options)

type options struct {
	disk      string
	overrides []string
	seed      uint64
	log       io.Writer
	secure    bool
	rules     broker.Rules
	services  broker.Services
}

// Rules gives custom rules, such as an authorizer, to the broker or to every broker of a cluster.
func Rules(r broker.Rules) Option { return func(o *options) { o.rules = r } }

// OnDisk makes a broker keep its data in a temporary directory of the test, instead of in memory.
// [Broker.CutPower] does not work with this option.
func OnDisk(t testing.TB) Option { return func(o *options) { o.disk = t.TempDir() } }

// Override sets one broker property, given as key=value. Repeat the option to set several
// properties.
func Override(kv string) Option { return func(o *options) { o.overrides = append(o.overrides, kv) } }

// Seed sets the seed that decides which unsynced writes survive [Broker.CutPower]. By default, the
// seed is random. The test's log shows the seed in use.
func Seed(seed uint64) Option { return func(o *options) { o.seed = seed } }

// Log writes the broker's log messages to w instead of the test's output.
func Log(w io.Writer) Option { return func(o *options) { o.log = w } }

// Broker is a broker that runs inside a test, alone or in a [Cluster]. [Start] creates a single
// broker.
type Broker struct {
	t      testing.TB
	o      options
	id     int32
	member []string // the properties of a cluster's member
	gate   *gate    // nil outside of clusters
	addr   string
	mem    *vfs.Mem // nil on disk
	disk   *vfs.Faulty
	node   runner // nil while it is down
	faults *faults
	random *rand.Rand

	liftFullDiskRule atomic.Pointer[func()] // It is nil unless FillDisk is in effect.

	services     attached.Set      // of the latest start
	serviceAddrs map[string]string // by name; a service keeps its address across restarts

	security *security // nil without the option Secure
	founded  bool      // the first user was written
}

// runner is a *node.Node. The interface keeps importers from compiling the node's generic types again.
type runner interface {
	Close(context.Context) error
	Kill()
	Failed() <-chan struct{}
	Err() error
	Services() *node.Services
}

// Start starts a single broker, and returns once clients can connect to [Broker.Addr]. The broker
// stops when the test ends.
func Start(t testing.TB, opts ...Option) *Broker {
	t.Helper()
	o := options{seed: rand.Uint64(), log: t.Output()}
	for _, f := range opts {
		f(&o)
	}
	b := newBroker(t, o, 1)
	if o.secure {
		b.security = newSecurity(t, b.addr)
	}
	t.Logf("brokertest: seed %d", o.seed)
	b.start()
	t.Cleanup(func() {
		if b.node != nil {
			b.Stop()
		}
	})
	return b
}

func newBroker(t testing.TB, o options, id int32) *Broker {
	b := &Broker{t: t, o: o, id: id, faults: newFaults(), random: rand.New(rand.NewPCG(o.seed, uint64(id-1))), addr: freeAddr(t)}
	b.serviceAddrs = map[string]string{}
	if o.disk == "" {
		b.mem = vfs.NewMem()
	}
	t.Cleanup(b.releaseDisk)
	return b
}

// releaseDisk frees the files in memory, which take megabytes. Package testing keeps the cleanup functions of a parallel
// test, and with them the broker, until the parent test has ended.
func (b *Broker) releaseDisk() {
	b.mem, b.disk = nil, nil
	b.services = nil
}

// freeAddr finds a port that the broker keeps across restarts.
func freeAddr(t testing.TB) string {
	addr, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	return addr
}

func (b *Broker) start() {
	b.t.Helper()
	if err := b.boot(); err != nil {
		b.t.Fatalf("start broker %d: %v", b.id, err)
	}
}

// startWithin bounds a start that waits for others who do not come.
const startWithin = 30 * time.Second

func (b *Broker) boot() error {
	below := vfs.OS()
	dir := filepath.Join(b.o.disk, "data")
	if b.member != nil {
		dir = filepath.Join(b.o.disk, fmt.Sprintf("data-%d", b.id))
	}
	if b.mem != nil {
		below, dir = b.mem, "/data"
	}
	b.disk = vfs.NewFaulty(below)
	overrides := append([]string{"listeners=PLAINTEXT://" + b.addr, "log.dirs=" + dir, "gregor.http.listener=none"}, b.member...)
	if b.security != nil {
		overrides = append(overrides, b.security.overrides...)
		if !b.founded {
			if err := b.found(dir); err != nil {
				return err
			}
			b.founded = true
		}
	}
	linked := attached.OrNone(b.o.services)
	s, err := b.loadSettings(linked, slices.Concat(overrides, linked.Overrides(), b.o.overrides, node.RuleOverrides(b.o.rules)))
	if err != nil {
		return err
	}
	c := node.Config{
		Settings: s,
		Rules:    b.o.rules,
		FS:       b.disk,
		Log:      slog.NewTextHandler(b.o.log, &slog.HandlerOptions{Level: slog.LevelDebug}),
		Around:   b.faults.around,
	}
	if b.gate != nil {
		c.Listen, c.Dial = b.gate.listen, b.gate.dial
	}
	n := node.New(c)
	b.services = linked.Attach(n.Services())
	ctx, cancel := context.WithTimeout(context.Background(), startWithin)
	defer cancel()
	if err := n.Start(ctx); err != nil {
		b.abortServices()
		return err
	}
	if err := attached.Start(ctx, linked, b.services, n.Services()); err != nil {
		n.Kill()
		b.abortServices()
		return err
	}
	b.node = n
	return nil
}

// ID returns the broker's node.id.
func (b *Broker) ID() int32 { return b.id }

// Addr returns the address to which clients connect, as host:port. The address stays the same
// across restarts.
func (b *Broker) Addr() string { return b.addr }

// Stop shuts the running broker down cleanly. [Broker.Restart] starts the broker again.
func (b *Broker) Stop() {
	b.t.Helper()
	if err := b.services.Stop(context.Background()); err != nil {
		b.t.Errorf("stop the services: %v", err)
	}

	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	n := b.node
	b.node = nil
	if err := n.Close(ctx); err != nil {
		b.t.Errorf("stop the broker: %v", err)
	}
}

// Restart starts the broker again with its data and its address. A broker that is still running is
// first stopped cleanly.
func (b *Broker) Restart() {
	b.t.Helper()
	if b.node != nil {
		b.Stop()
	}
	b.start()
}

// Kill ends the running broker as kill -9 would. All written data survives, even if the data was
// not synced.
func (b *Broker) Kill() {
	n := b.node
	b.node = nil
	if b.mem != nil {
		b.mem.Kill()
	}
	n.Kill()
	b.abortServices()
}

// CutPower ends the running broker as a power cut would: a random part of the unsynced writes is
// lost or torn. CutPower fails the test if the broker has the option [OnDisk].
func (b *Broker) CutPower() {
	b.t.Helper()
	if b.mem == nil {
		b.t.Fatal("brokertest: power can be cut in memory only")
	}
	b.Kill() // first: a running node could reopen a file and acknowledge what is not in the clone
	b.mem = b.mem.CrashClone(b.random.Int64N)
}

// FillDisk simulates a full disk, until [Broker.FreeDisk] is called or the broker restarts.
func (b *Broker) FillDisk() {
	// The journal grows in the background. A file of it that cannot be completed is truncated, which would make room.
	lift := b.disk.Add(vfs.Rule{Ops: vfs.OpTruncate, Path: journalFiles, Err: syscall.ENOSPC})
	b.replaceFullDiskRule(&lift)
	b.disk.Limit(0)
}

const journalFiles = "commits.*"

func (b *Broker) replaceFullDiskRule(lift *func()) {
	previous := b.liftFullDiskRule.Swap(lift)
	if previous != nil {
		(*previous)()
	}
}

// FreeDisk makes disk space available again after [Broker.FillDisk].
func (b *Broker) FreeDisk() {
	b.disk.Limit(-1)
	b.replaceFullDiskRule(nil)
}

// Disk returns the running broker's file system, to which a test can add faults such as failed or
// slow calls. Each restart creates a new value without these faults.
func (b *Broker) Disk() *vfs.Faulty { return b.disk }

// Failed returns a channel that is closed when the running broker cannot continue. Read the reason
// from [Broker.Err], and then call [Broker.Kill].
func (b *Broker) Failed() <-chan struct{} { return b.node.Failed() }

// Err returns the reason why the running broker cannot continue, or nil if the broker has not
// failed.
func (b *Broker) Err() error { return b.node.Err() }

// Delay makes the broker wait for d before serving each request with the given API key. A duration
// of 0 removes the delay.
func (b *Broker) Delay(key kmsg.Key, d time.Duration) { b.faults.delay(int16(key), d) }

// Fail makes the broker answer the next requests with the given API key with err, instead of
// serving them. Every error code in the response is set. The argument times is the number of
// affected requests. A negative number affects all requests, and 0 ends the fault. Each call
// replaces any earlier Fail or Drop for the API key.
//
// Some responses have error codes only for the items that the request names. If such a request
// names none, such as Metadata for all topics before version 13, the response has no error code.
func (b *Broker) Fail(key kmsg.Key, err *kerr.Error, times int) {
	b.faults.fail(int16(key), err, times)
}

// Drop makes the broker close the connection instead of serving the next requests with the given
// API key. The argument times is the number of affected requests. A negative number affects all
// requests, and 0 ends the fault. Each call replaces any earlier Fail or Drop for the API key.
func (b *Broker) Drop(key kmsg.Key, times int) { b.faults.fail(int16(key), nil, times) }

// Topic creates a topic with one replica of each partition. configs are topic settings, given as
// key=value.
func (b *Broker) Topic(name string, partitions int32, configs ...string) {
	b.t.Helper()
	if err := createTopic([]string{b.addr}, b.security.adminOptions(), name, partitions, 1, configs); err != nil {
		b.t.Fatalf("create topic %s: %v", name, err)
	}
}
