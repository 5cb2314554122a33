// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/access/audit"
	"gregor/internal/broker/access/custom"
	"gregor/internal/broker/api"
	"gregor/internal/broker/controllerapi"
	"gregor/internal/broker/coord"
	"gregor/internal/broker/coord/group"
	"gregor/internal/broker/coord/markers"
	"gregor/internal/broker/coord/txn"
	"gregor/internal/broker/membership"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/controller"
	"gregor/internal/broker/node/admin"
	"gregor/internal/broker/node/cleaner"
	"gregor/internal/broker/node/coordinators"
	"gregor/internal/broker/node/logdirs"
	"gregor/internal/broker/node/loggers"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/node/shutdown"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/observer"
	"gregor/internal/broker/quorum/transport"
	"gregor/internal/broker/quorum/voting"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/protocol/wire/peer"
	"gregor/internal/security/sasl"
)

// Config is the configuration of a Node.
type Config struct {
	Settings *config.Settings
	// Rules replace built-in ones. Settings must have their RuleOverrides.
	Rules custom.Rules
	// FS is the file system of the log directories; nil is the operating system's.
	FS vfs.FS
	// Log gets the log lines of all levels; nil drops them.
	Log slog.Handler
	// Listen and Dial are the network; nil is TCP. Simulations replace them.
	Listen func(ctx context.Context, addr string) (net.Listener, error)
	Dial   func(ctx context.Context, addr string) (net.Conn, error)
	// Around wraps the handler of all requests; may be nil. Tests inject faults with it.
	Around func(wire.Handler) wire.Handler
	// Now is the clock; nil is time.Now. Timestamps and the age of stored data depend on its
	// wall time, durations on its monotonic reading. Simulations replace it.
	Now func() time.Time
	// Features are the supported features; nil: SupportedFeatures. Tests of upgrades replace
	// them.
	Features []meta.FeatureRange
	// Published is called with each image after it was applied, in order, and must not block.
	// It is for tests and may be nil.
	Published func(*meta.Image)
}

// Node is one broker and controller. Start it once; Close or Kill it once.
type Node struct {
	cfg  Config
	live *config.Live
	fs   vfs.FS
	logs *loggers.Set
	log  *slog.Logger

	inventory atomic.Pointer[inventory] // nil unless a console is open

	listeners    listeners
	certificates *certificates
	mechanisms   *mechanisms
	dirs         *logdirs.Set
	entry        clusterEntry
	front        *startupHandler
	raftSender   *transport.Sender
	observer     *observer.Observer
	voters       *voting.Changes
	voterUpdater *voting.Updater // nil: this node is no controller
	// controllers are connections for requests about the quorum, by node id.
	controllers *peer.Pool
	receiver    atomic.Pointer[transport.Receiver]

	controller        *controller.Controller
	quorum            *quorum.Node
	members           *controller.Members
	controllerService *controllerapi.Service
	controllerClient  *controllerapi.Client
	ids               *controllerapi.ProducerIDs
	// membership and requests exist on a controller that is no broker too, but are not started.
	membership *membership.Membership
	requests   *membership.Requests // of partitions, to the controller
	balancer   *balancer
	// formerLeader is the last active controller other than this node, -1: unknown.
	formerLeader atomic.Int32

	table  *replica.Table
	groups *coord.Runtime[*group.Shard]
	txns   *coord.Runtime[*txn.Shard]
	// coordinators start and stop the shards of groups and txns with the leadership.
	coordinators *coordinators.Set
	shareCoordination
	topics      *creator
	image       atomic.Pointer[meta.Image]
	access      authorization
	tokenLogins sasl.TokenCredentials

	publishing chan struct{} // capacity 1: one image at a time
	caughtUp   bool          // guarded by publishing; see publish

	// markers sends transaction markers to markerAPI on this node, or over peers to other
	// brokers.
	markers   *markers.Loop
	txnLoads  metrics.Loads
	markerAPI *api.Markers
	peers     *peer.Pool

	sharePartitions sharePartitions

	memory *api.Memory
	quotas *quotas
	custom *customRules

	services *Services

	audit      *audit.Log    // nil: there is none
	auditPeers *peer.Pool    // to the leader of the audit topic; nil: there is none
	started    chan struct{} // closed when Start has succeeded

	api    *api.API
	server *wire.Server
	ticker *ticker

	// For metrics and health checks, which use no other fields before up is set.
	metrics  *metrics.Metrics
	registry *prometheus.Registry
	sessions *api.Sessions
	groupAPI *api.Groups
	admin    *admin.Server

	cleaner   *cleaner.Cleaner
	stopping  *shutdown.Quorum
	telemetry atomic.Pointer[api.TelemetrySubscriptions]
	up        atomic.Bool // Start is done, Close has not begun

	failOnce sync.Once
	failed   chan struct{}
	failure  error // written before failed is closed
}

// Names of the components' loggers.
const (
	logNode       = "node"
	logController = "controller"
	logStorage    = "storage"
	logQuorum     = "quorum"
	logWire       = "network"
	logCoord      = "coordinator"
	logAPI        = "api"
	logCleaner    = "cleaner"
	logClients    = "clients"
	logReplica    = "replica"
)

// New makes a Node. It opens no files or connections.
func New(cfg Config) *Node {
	n := &Node{cfg: cfg, live: config.NewLive(cfg.Settings), fs: cfg.FS, failed: make(chan struct{}), publishing: make(chan struct{}, 1)}
	if n.fs == nil {
		n.fs = vfs.OS()
	}
	if n.cfg.Now == nil {
		n.cfg.Now = time.Now
	}
	h := cfg.Log
	if h == nil {
		h = slog.DiscardHandler
	}
	n.logs = loggers.New(h, level(n.live.Broker().LogLevel), logNode, logController, logStorage, logQuorum, logWire, logCoord, logAPI, logCleaner, logClients, logReplica)
	n.log = n.logs.Logger(logNode)
	n.listeners.closing = make(chan struct{})
	n.listeners.share = n.descriptorShare
	// Log directories wait in shortages by themselves. This is for the other files of the node.
	disk := n.fs
	shortage := &storage.Shortage{Stopping: n.listeners.closing, Report: func(err error) { logShortage(n.logs.Logger(logStorage), err) }}
	n.fs = shortage.FS(disk)
	n.listeners.listen, n.listeners.fail, n.listeners.log = cfg.Listen, n.fail, n.log
	if cfg.Listen == nil {
		n.listeners.listen = func(ctx context.Context, addr string) (net.Listener, error) {
			var lc net.ListenConfig
			return lc.Listen(ctx, "tcp", addr)
		}
	}
	n.certificates = newCertificates(n.live, n.log)
	n.mechanisms = newMechanisms(n.live, n.log)
	n.entry.live, n.entry.fs, n.entry.log = n.live, n.fs, n.logs.Logger(logQuorum)
	n.entry.endpoints, n.entry.peer, n.entry.initialRecords = n.controllerEndpoints, n.peerConfig, n.initialRecords
	n.image.Store(meta.Empty())
	n.started = make(chan struct{})
	n.custom = &customRules{Rules: cfg.Rules, auditTopic: cfg.Settings.Audit().Topic, log: n.log}
	n.access.custom = n.custom
	n.access.start(n.live.Broker().Security)
	n.quotas = newQuotas(n.live.Broker(), n.cfg.Now, n.custom.quotaOverride)
	n.formerLeader.Store(-1)
	n.dirs = logdirs.New(logdirs.Config{FS: disk, Settings: n.live, Now: n.cfg.Now, NewID: newID})
	n.cleaner = cleaner.New(cleaner.Config{FS: n.fs, Settings: n.live, Now: n.cfg.Now, Logger: n.logs.Logger(logCleaner)})
	n.stopping = shutdown.New(shutdown.Config{
		NodeID: n.live.Broker().NodeID, Voters: func() []quorum.Voter { return n.quorum.Membership().Voters },
		Address: n.voterAddr, Probe: n.probePort, Image: n.Image,
	})
	n.newMetrics()
	n.services = &Services{n: n, key: []byte(rand.Text()), peers: sync.OnceValue(n.newPeers)}
	return n
}

func level(name string) slog.Level {
	var l slog.Level
	if err := l.UnmarshalText([]byte(name)); err != nil {
		return slog.LevelInfo
	}
	return l
}

// Start starts the node. When it returns nil, requests are served. On an error it stops
// everything again.
func (n *Node) Start(ctx context.Context) error {
	for _, w := range n.cfg.Settings.Warnings() {
		n.log.Warn("configuration", "warning", w)
	}
	if err := checkNodeRights(n.live.Broker()); err != nil {
		return err
	}
	for _, name := range openListeners(n.live.Broker()) {
		n.log.Warn("access control does not restrict the clients of a listener: they are User:ANONYMOUS, who is in super.users", "listener", name)
	}
	for _, name := range exposedListeners(n.live.Broker()) {
		n.log.Warn("everybody who reaches a listener may read and change everything: it needs no login, and there is no access control", "listener", name)
	}
	ctx, done := context.WithCancel(ctx)
	defer done()
	go func() { // ends with the start
		select {
		case <-n.failed:
			done()
		case <-ctx.Done():
		}
	}()
	for _, p := range n.phases() {
		if err := n.runPhase(ctx, p); err != nil {
			select {
			case <-n.failed:
				err = n.failure
			default:
			}
			err = fmt.Errorf("%s: %w", p.name, err)
			closeCtx, cancel := context.WithCancel(context.Background())
			cancel() // there are no requests yet
			return errors.Join(err, n.Close(closeCtx))
		}
	}
	n.up.Store(true)
	close(n.started)
	return nil
}

// phase is one step of the start.
type phase struct {
	name string
	run  func(context.Context) error
}

func (n *Node) phases() []phase {
	return []phase{
		{"open the audit log", n.startAudit},
		{"read certificates", n.certificates.open}, {"read the keys for logins", n.mechanisms.open},
		{"listen", n.bind}, {"serve metrics", n.startAdmin}, {"open log directories", n.openDirs},
		{"serve other nodes", n.startServer}, {"find the cluster", n.entry.findCluster}, {"read metadata", n.startControl},
		{"register with the controller", n.register}, {"serve", n.serve}, {"be let in", n.unfence},
	}
}

// Failed is closed when the node has failed. Err then returns the reason, and Close must still be
// called.
func (n *Node) Failed() <-chan struct{} { return n.failed }

// Err is the reason why Failed was closed.
func (n *Node) Err() error { return n.failure }

func (n *Node) fail(err error) {
	n.failOnce.Do(func() {
		n.failure = err
		close(n.failed)
	})
}

// Close stops the node cleanly: requests in progress may finish until ctx ends, and all state is
// written.
func (n *Node) Close(ctx context.Context) error {
	n.flushAudit(ctx) // while this node still leads its partitions
	if n.membership != nil {
		n.membership.ControlledShutdown(ctx)
	}
	if n.quorum != nil {
		n.stopping.TransferLeadership(ctx, n.quorum.TransferLeadership)
	}
	n.stopServing(ctx)
	var errs []error
	if n.table != nil {
		n.table.Close()
	}
	n.disconnectQuorum()
	if n.quorum != nil {
		errs = append(errs, n.quorum.Close())
	}
	n.stopController()
	return errors.Join(append(errs, n.dirs.Close())...)
}

// Kill stops the node like a killed process: nothing more is written.
func (n *Node) Kill() {
	n.dirs.Abandon()
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if n.membership != nil {
		n.membership.Close()
	}
	n.stopServing(ctx)
	if n.table != nil {
		n.table.Close()
	}
	n.disconnectQuorum()
	if n.quorum != nil {
		_ = n.quorum.Close() // it fails, because its log is closed
	}
	n.stopController()
}

// stopController stops the controller and its clients.
func (n *Node) stopController() {
	if n.access.stopAwaiting != nil {
		n.access.stopAwaiting()
	}
	if n.balancer != nil {
		n.balancer.close()
	}
	if n.controller != nil {
		n.controller.Close()
	}
	if n.members != nil {
		n.members.Close()
	}
	if n.controllerClient != nil {
		n.controllerClient.Close()
	}
}

// stopServing stops all components that use the partitions.
func (n *Node) stopServing(ctx context.Context) {
	n.closeAdmin(ctx)
	if n.front != nil {
		n.front.close()
	}
	n.listeners.close()
	if n.server != nil {
		_ = n.server.Close(ctx) // an error means that requests were cancelled
	}
	n.listeners.serving.Wait()
	n.sharePartitions.close()
	n.closeAudit(ctx)
	if n.ticker != nil {
		n.ticker.close()
	}
	n.cleaner.Close()
	if n.topics != nil {
		n.topics.close()
	}
	if n.markers != nil {
		n.markers.Close()
		n.txns.Close()
	}
	if n.groups != nil {
		n.groups.Close()
	}
	n.stopShareCoordination()
	if n.peers != nil {
		n.peers.Close()
		n.services.peers().Close()
	}
	if n.requests != nil {
		n.requests.Close()
	}
	n.certificates.close()
	n.mechanisms.close()
}

// Image is the newest metadata that this node has published.
func (n *Node) Image() *meta.Image { return n.image.Load() }

// newID returns a random id like Kafka's tools.
func newID() meta.UUID {
	return meta.NewUUID(func(b []byte) { _, _ = rand.Read(b) }) // crypto/rand never fails
}

// Dirs are the paths of the log directories.
func (n *Node) Dirs() []string { return n.live.Broker().LogDirs }
