// SPDX-License-Identifier: Apache-2.0

package sim

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/objstore"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/link"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/wire"
	"gregor/internal/testing/drawn"
	"gregor/internal/testing/sim/vnet"
)

// Config configures a cluster.
type Config struct {
	Seed uint64
	// Nodes is the number of nodes that are brokers and controllers.
	Nodes int
	// Plain is the number of additional nodes that are only brokers. They can be drained
	// and replaced.
	Plain int
	// SeparateControllers takes the role of a broker from the Nodes.
	SeparateControllers bool
	// Replicas is the replication factor. min.insync.replicas is one less.
	Replicas int
	// AllButOne gives the topics of the load gregor.flush.replicas=all-but-one.
	AllButOne bool
	// SwitchesFlush says that the test turns that setting on and off.
	SwitchesFlush bool
	// Overrides are properties of every node, as key=value.
	Overrides []string
	// DrawsSettings lets the seed draw the other properties, and change settings while faults are injected.
	DrawsSettings bool
	// WrapDisk, if not nil, replaces the disk of each node, for example with a faulty one
	// whose faults the checkers must find.
	WrapDisk func(vfs.FS) vfs.FS
	// BootIDs lets nodes tell a kill from a power cut, as on Linux. Only then do their logs get tails.
	BootIDs bool
	// KeyIndex tunes the key indexes of every node.
	KeyIndex keyindex.Tuning
	// Around, if not nil, wraps the request handler of each node.
	Around func(node int32, h wire.Handler) wire.Handler
	// NewStore, if not nil, returns the object store that all nodes share.
	NewStore func() *objstore.Memory
	// NewBackupStore does the same for gregor.backup.url.
	NewBackupStore func() *objstore.Memory
	// Beside, if not nil, is another cluster, whose network this one shares.
	Beside *Cluster
	// LinkSources, if not nil, returns how a node reaches the sources of links from its host.
	LinkSources func(host *vnet.Host) link.Opener
}

// Cluster is a cluster under test. Only the test's goroutine may call its methods, except
// for Client.
type Cluster struct {
	cfg      Config
	net      *vnet.Net
	site     int // the second number of its addresses
	random   *rand.Rand
	machines []*machine
	began    time.Time
	checks   *checks
	store    *objstore.Memory // nil without Config.NewStore

	backupStore *objstore.Memory // nil without Config.NewBackupStore

	examples *drawn.Source // nil without Config.DrawsSettings

	duplicates *duplicates
	diskLost   bool // see lostDisk

	bitsFlipped bool // see flippedBits

	admin         *kgo.Client // for administrative requests
	pending       []pendingChange
	voteRemoved   bool     // a controller is temporarily not a voter
	leaving       *machine // the broker that is being drained
	lostDiskID    int32    // the controller that lost its disk, and its directory id before
	lostDirectory [16]byte

	mu      sync.Mutex // guards the rest; a leaf
	events  []string
	clients int
}

// Start starts every node and waits until all serve requests. The cluster must be closed
// even after an error.
func Start(cfg Config) (*Cluster, error) {
	c := &Cluster{cfg: cfg, net: vnet.New(cfg.Seed), random: rand.New(rand.NewPCG(cfg.Seed, 1)), began: time.Now(), checks: newChecks()}
	if cfg.Beside != nil {
		c.net, c.site = cfg.Beside.net, cfg.Beside.site+1
	}
	c.duplicates = &duplicates{rng: rand.New(rand.NewPCG(cfg.Seed, 2)).Int64N}
	if cfg.NewStore != nil {
		c.store = cfg.NewStore()
	}
	if cfg.NewBackupStore != nil {
		c.backupStore = cfg.NewBackupStore()
	}
	if cfg.DrawsSettings {
		c.drawSettings()
	}
	for i := range cfg.Nodes + cfg.Plain {
		m := newMachine(c, int32(i+1))
		m.plain = i >= cfg.Nodes
		c.machines = append(c.machines, m)
	}
	for _, m := range c.machines {
		m.boot()
	}
	return c, c.AwaitUp(time.Minute)
}

// properties returns the properties that all nodes have.
func (c *Cluster) properties() []string {
	if c.cfg.Nodes == 1 {
		return nil
	}
	var voters []string
	for i := range c.cfg.Nodes {
		voters = append(voters, fmt.Sprintf("%d@%s:9093", i+1, c.ip(int32(i+1))))
	}
	all := []string{"controller.quorum.voters=" + strings.Join(voters, ","), "offsets.topic.replication.factor=3",
		"transaction.state.log.replication.factor=3", "transaction.state.log.min.isr=2"}
	if c.joins() {
		all = append(all, "controller.quorum.auto.join.enable=true")
	}
	if c.cfg.Plain > 0 {
		all = append(all, "gregor.balance.enable=true", "gregor.balance.interval.ms=2000")
	}
	return all
}

// Addrs returns the addresses of the brokers.
func (c *Cluster) Addrs() []string {
	var out []string
	for _, m := range c.brokers() {
		out = append(out, m.addr())
	}
	return out
}

func (c *Cluster) brokers() []*machine {
	if c.cfg.SeparateControllers {
		return c.machines[c.cfg.Nodes:]
	}
	return c.machines
}

// AwaitUp waits until every node serves requests.
func (c *Cluster) AwaitUp(d time.Duration) error {
	limit := time.Now().Add(d)
	for _, m := range c.machines {
		for !m.serving() {
			if time.Now().After(limit) {
				return fmt.Errorf("node %d does not serve after %v: %w", m.id, d, m.lastError())
			}
			time.Sleep(10 * time.Millisecond)
		}
	}
	return nil
}

// Options returns the options of a new franz-go client on a host of its own.
func (c *Cluster) Options() []kgo.Opt {
	c.mu.Lock()
	c.clients++
	host := c.net.Host(fmt.Sprintf("10.%d.%d.%d", c.site, 1+c.clients/250, 1+c.clients%250))
	c.mu.Unlock()
	return c.optionsFrom(host)
}

func (c *Cluster) optionsFrom(host *vnet.Host) []kgo.Opt {
	return []kgo.Opt{
		kgo.SeedBrokers(c.Addrs()...),
		kgo.Dialer(func(ctx context.Context, _, addr string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
			defer cancel()
			return host.Dial(ctx, addr)
		}),
		kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(50 * time.Millisecond), kgo.MetadataMaxAge(5 * time.Second),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return min(time.Duration(tries)*50*time.Millisecond, time.Second) }),
		kgo.RequestRetries(1 << 30), kgo.RequestTimeoutOverhead(3 * time.Second), kgo.RetryTimeout(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.WithDecompressor(decompressor{}),
	}
}

// decompressor replaces that of franz-go, whose finalizer for zstd would close a channel from outside the bubble.
type decompressor struct{}

func (decompressor) Decompress(src []byte, codec kgo.CompressionCodecType) ([]byte, error) {
	if codec == kgo.CodecNone {
		return src, nil
	}
	return batch.Decompress(batch.Codec(codec), nil, src, batch.DefaultMaxInflated)
}

// Client returns a new franz-go client on a host of its own.
func (c *Cluster) Client(opts ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(c.Options(), opts...)...)
	if err != nil {
		panic(err) // a test bug: an invalid option
	}
	return client
}

// Close stops every node cleanly. synctest fails the test if a goroutine is left.
func (c *Cluster) Close() {
	if c.admin != nil {
		c.admin.Close()
	}
	for _, m := range c.machines {
		m.stop()
	}
	for _, m := range c.machines {
		m.wg.Wait()
	}
}

// Note adds a line to the events, which failing tests print.
func (c *Cluster) Note(format string, args ...any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events = append(c.events, fmt.Sprintf("%9.3fs ", time.Since(c.began).Seconds())+fmt.Sprintf(format, args...))
}

// Events returns the lines that were added by Note.
func (c *Cluster) Events() []string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.events)
}

func (c *Cluster) ip(id int32) string { return fmt.Sprintf("10.%d.0.%d", c.site, id) }
