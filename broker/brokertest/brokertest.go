// SPDX-License-Identifier: Apache-2.0

// Package brokertest starts a real broker for a Go test. The broker listens on a real socket, keeps
// its data in memory by default, and can simulate faults.
//
//	func TestOrders(t *testing.T) {
//		b := brokertest.Start(t, brokertest.ForApplication())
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
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"gregor/broker"
	"gregor/internal/base/vfs"
	"gregor/internal/testbroker"
)

// Option changes how [Start] or [StartCluster] starts brokers.
type Option func(*options)

type options struct {
	testbroker.Config
	log             io.Writer
	reportOnFailure bool
}

// Rules gives custom rules, such as an authorizer, to the broker or to every broker of a cluster.
func Rules(r broker.Rules) Option { return func(o *options) { o.Rules = r } }

// OnDisk makes a broker keep its data in a temporary directory of the test, instead of in memory.
// [Broker.CutPower] does not work with this option.
func OnDisk(t testing.TB) Option { return func(o *options) { o.Dir = t.TempDir() } }

// Override sets one broker property, given as key=value. Repeat the option to set several
// properties.
func Override(kv string) Option { return func(o *options) { o.Overrides = append(o.Overrides, kv) } }

// Seed sets the seed that decides which unsynced writes survive [Broker.CutPower]. By default, the
// seed is random. The test's log shows the seed in use.
func Seed(seed uint64) Option { return func(o *options) { o.Seed = seed } }

// Log writes the broker's log messages to w instead of the test's output.
func Log(w io.Writer) Option { return func(o *options) { o.log = w } }

// Port sets the clients' port on 127.0.0.1, instead of a free one. The other brokers of a cluster take the following ports.
func Port(port int) Option { return func(o *options) { o.Port = port } }

// RegistryPort sets the port of the first broker's schema registry on 127.0.0.1, instead of a free one. [With] runs the registry.
func RegistryPort(port int) Option { return func(o *options) { o.RegistryPort = port } }

// DiskSize limits each broker's disk in memory to so many bytes. By default, the disk has no limit.
func DiskSize(bytes int64) Option { return func(o *options) { o.DiskBytes = bytes } }

// ForApplication makes brokers behave as they do in the packages for other languages. It is the option for testing an application,
// and stands for [FastDefaults], [ApplicationOnly] and [ReportOnFailure].
func ForApplication() Option {
	return func(o *options) { o.Fast, o.ApplicationOnly, o.reportOnFailure = true, true, true }
}

// FastDefaults gives brokers the defaults of `gregor test-broker`: groups, transactions and share groups work at the first
// request, internal topics have one partition, and the broker's own waits are short. A cluster also starts faster, and
// replicates the topics that it creates automatically.
func FastDefaults() Option { return func(o *options) { o.Fast = true } }

// ApplicationOnly makes the faults of requests hit only your own clients. By default, they also hit the requests of other
// brokers, of services, and of this package's methods.
func ApplicationOnly() Option { return func(o *options) { o.ApplicationOnly = true } }

// ReportOnFailure logs [Broker.Report] at the end of a test that has failed.
func ReportOnFailure() Option { return func(o *options) { o.reportOnFailure = true } }

// Broker is a broker that runs inside a test, alone or in a [Cluster]. [Start] creates a single
// broker. In a cluster, the methods for records and groups, and those for all faults, apply to the whole cluster.
type Broker struct {
	fixture
	node *testbroker.Node
}

// Start starts a single broker, and returns once clients can connect to [Broker.Addr]. The broker
// stops when the test ends.
func Start(t testing.TB, opts ...Option) *Broker {
	t.Helper()
	f := start(t, 0, opts)
	return &Broker{f, f.core.Nodes()[0]}
}

// start starts the members of a cluster, or with 0 a single broker.
func start(t testing.TB, members int, opts []Option) fixture {
	t.Helper()
	o := options{Config: testbroker.Config{Members: members, Seed: rand.Uint64()}, log: t.Output()}
	for _, f := range opts {
		f(&o)
	}
	o.Log = func(_ int32, line []byte) { _, _ = o.log.Write(line) } // A log has nowhere to report an error.
	core, err := testbroker.New(o.Config)
	if err != nil {
		t.Fatalf("brokertest: %v", err)
	}
	t.Logf("brokertest: seed %d", o.Seed)

	f := fixture{t, core}
	t.Cleanup(func() {
		f.checkFaults()
		if o.reportOnFailure && t.Failed() {
			t.Log(f.Report())
		}
		if members == 0 {
			(&Broker{f, core.Nodes()[0]}).Stop()
		}
		core.Close()
	})
	f.must(core.Start)
	return f
}

// ID returns the broker's node.id.
func (b *Broker) ID() int32 { return b.node.ID() }

// Addr returns the address to which clients connect, as host:port. The address stays the same
// across restarts.
func (b *Broker) Addr() string { return b.node.Addr() }

// Stop shuts the running broker down cleanly. [Broker.Restart] starts the broker again.
func (b *Broker) Stop() {
	b.t.Helper()
	if err := b.node.Stop(); err != nil {
		b.t.Errorf("brokertest: %v", err)
	}
}

// Restart starts the broker again with its data and its address. A broker that is still running is
// first stopped cleanly.
func (b *Broker) Restart() {
	b.t.Helper()
	b.Stop()
	b.must(b.node.Start)
}

// Kill ends the running broker as kill -9 would. All written data survives, even if the data was
// not synced.
func (b *Broker) Kill() { b.node.Kill() }

// CutPower ends the running broker as a power cut would: a random part of the unsynced writes is
// lost or torn. CutPower fails the test if the broker has the option [OnDisk].
func (b *Broker) CutPower() {
	b.t.Helper()
	b.check(b.node.CutPower())
}

// FillDisk simulates a full disk, until [Broker.FreeDisk] is called or the broker restarts. The broker can use the space
// that it frees, which it may do by itself after some seconds. With [FastDefaults], the disk stays full.
func (b *Broker) FillDisk() { b.node.FillDisk() }

// FreeDisk makes disk space available again after [Broker.FillDisk].
func (b *Broker) FreeDisk() { b.node.FreeDisk() }

// Disk returns the running broker's file system, to which a test can add faults such as failed or
// slow calls. Each restart creates a new value without these faults.
func (b *Broker) Disk() *vfs.Faulty { return b.node.Disk() }

// Failed returns a channel that is closed when the running broker cannot continue. Read the reason
// from [Broker.Err], and then call [Broker.Kill].
func (b *Broker) Failed() <-chan struct{} { return b.node.Runner().Failed() }

// Err returns the reason why the running broker cannot continue, or nil if the broker has not
// failed.
func (b *Broker) Err() error { return b.node.Runner().Err() }

// Topic creates a topic with one replica of each partition. configs are topic settings, given as
// key=value.
func (b *Broker) Topic(name string, partitions int32, configs ...string) {
	b.t.Helper()
	topic := testbroker.Topic{Name: name, Partitions: partitions, Replicas: 1, Settings: settingsOf(configs)}
	b.must(func(ctx context.Context) error { return b.core.CreateTopic(ctx, topic) })
}

func settingsOf(configs []string) map[string]string {
	settings := map[string]string{}
	for _, kv := range configs {
		name, value, _ := strings.Cut(kv, "=")
		settings[name] = value
	}
	return settings
}
