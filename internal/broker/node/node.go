// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"log/slog"
	"net"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/objstore"
	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/broker/access/custom"
	"gregor/internal/broker/link"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/admin"
	"gregor/internal/broker/node/auditlog"
	"gregor/internal/broker/node/authn"
	"gregor/internal/broker/node/authz"
	"gregor/internal/broker/node/cleaner"
	"gregor/internal/broker/node/clients"
	"gregor/internal/broker/node/customrules"
	"gregor/internal/broker/node/join"
	"gregor/internal/broker/node/logdirs"
	"gregor/internal/broker/node/loggers"
	"gregor/internal/broker/node/metrics"
	"gregor/internal/broker/node/network"
	"gregor/internal/broker/node/peers"
	"gregor/internal/broker/node/quotas"
	"gregor/internal/broker/node/services"
	"gregor/internal/broker/node/shutdown"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/protocol/wire/peer"
)

// Config is the configuration of a Node.
type Config struct {
	Settings *config.Settings
	// Rules replace built-in ones. Settings must have their RuleOverrides.
	Rules custom.Rules
	// FS is the file system of the log directories; nil is the operating system's.
	FS vfs.FS
	// Store replaces the store that gregor.tier.url names. It is for simulations and may be nil.
	Store objstore.Store
	// BackupStore does the same for gregor.backup.url.
	BackupStore objstore.Store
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
	// CampaignAtOnce shortens the first election of a new cluster; see quorum.Config. It is for tests.
	CampaignAtOnce bool
	// KeyIndex is zero except in simulations.
	KeyIndex keyindex.Tuning
	// RecoveryCheckpoints is zero except in simulations.
	RecoveryCheckpoints logdirs.CheckpointTuning
}

// Node is one broker and controller. Start it once; Close or Kill it once.
//
// New makes all parts, so their pointers never change. The phases of Start then open them, on one goroutine
// (see phases). The HTTP server runs during most of the start: until state.up is set, it reads nothing that
// a phase writes.
//
// The parts stop in the order below. It is not the reverse of the start, because the node must still serve
// other nodes while it hands over its work. Each part skips what a failed start has not opened.
//
//  1. Only in Close: the audit log is flushed, then the leadership of partitions and of the quorum is handed over.
//  2. Requests: the monitor of health, the HTTP server, the listeners and their connections.
//  3. The users of partitions: share partitions, audit log, ticker, cleaner, the store, coordination, the connections of
//     the services, and the requests of partitions to the controller.
//  4. The certificate watcher and the refreshers of keys.
//  5. The partitions.
//  6. The quorum, then the controller and its client.
//  7. Only in Close: the log directories. Kill abandons them before everything else.
type Node struct {
	cfg      Config
	live     *config.Live
	logs     *loggers.Set
	log      *slog.Logger
	image    atomic.Pointer[meta.Image]
	state    *lifecycle
	clock    *steady.Clock
	self     *identity
	metrics  *metrics.Metrics
	registry *prometheus.Registry

	audit         *auditlog.Trail
	authenticator *authn.Authenticator
	access        *authz.Authorization
	quotas        *quotas.Set
	connector     *peers.Connector
	server        *server
	services      *services.Host
	dirs          *logdirs.Set
	quorum        *quorumMember
	control       *controlPlane
	replicas      *replicaHost
	tier          *tierHost
	coordination  *coordination
	publisher     *publisher
	health        *healthHost
}

// env is what the parts in this package share. Its fields never change.
type env struct {
	live     *config.Live
	logs     *loggers.Set
	log      *slog.Logger
	now      func() time.Time
	clock    *steady.Clock
	image    *atomic.Pointer[meta.Image]
	state    *lifecycle
	metrics  *metrics.Metrics
	registry *prometheus.Registry
}

func (n *Node) env() env {
	return env{
		live: n.live, logs: n.logs, log: n.log, now: n.cfg.Now, image: &n.image, state: n.state, metrics: n.metrics, registry: n.registry,
		clock: n.clock,
	}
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
	cfg = cfg.withDefaults()
	n := &Node{cfg: cfg, live: config.NewLive(cfg.Settings), state: newLifecycle()}
	n.logs = loggers.New(cfg.Log, level(n.live.Broker().LogLevel),
		logNode, logController, logStorage, logQuorum, logWire, logCoord, logAPI, logCleaner, logClients, logReplica)
	n.log = n.logs.Logger(logNode)
	n.clock = steady.New(cfg.Now(), n.live.Broker().Log.RetentionCheck)
	n.image.Store(meta.Empty())
	n.metrics = metrics.New()
	n.registry = prometheus.NewRegistry()
	n.server = &server{env: n.env(), listeners: network.NewListeners(n.live, cfg.Listen, n.state.fail, n.log)}
	n.server.account = newMemoryAccount(n.live.Broker().MemoryBytes, n.log)

	rules := customrules.New(cfg.Rules, cfg.Settings.Audit().Topic, n.log)
	n.makeSecurity(rules)
	n.makeConnections()
	n.makeRoles(rules)
	n.registerMetrics()
	return n
}

func (c Config) withDefaults() Config {
	if c.FS == nil {
		c.FS = vfs.OS()
	}
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Log == nil {
		c.Log = slog.DiscardHandler
	}
	if c.Features == nil {
		c.Features = SupportedFeatures()
	}
	return c
}

// makeSecurity makes the parts that decide about clients. Here and below, a function literal reaches what is
// made or opened later.
func (n *Node) makeSecurity(rules *customrules.Rules) {
	n.access = authz.New(n.live.Broker().Security, rules)
	n.health = &healthHost{env: n.env(), served: newServedImage(n.live, n.access), server: n.server, essential: prometheus.NewRegistry()}
	n.quotas = quotas.New(n.live.Broker(), n.cfg.Now, rules.QuotaOverride)
	n.server.clients = clients.New(time.Now())
	n.audit = auditlog.New(auditlog.Config{
		Settings: n.cfg.Settings, Live: n.live, Image: n.Image, Now: n.cfg.Now, Clock: n.clock, Log: n.log, Started: n.state.started,
		CountFailedLogin: n.server.clients.NoteFailedLogin,
		NewPeers:         func() *peer.Pool { return n.connector.NewPool() },
		Controller: func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
			return n.control.client.Do(ctx, req)
		},
		Replica: func(topic string, index int32) *replica.Partition { return n.replicas.table.Named(topic, index) },
	})
	n.authenticator = authn.New(authn.Config{
		Live: n.live, Image: n.health.served.Image, Now: n.cfg.Now, Custom: rules, Metrics: n.metrics,
		Log: n.log, NetworkLog: n.logs.Logger(logWire),
		Cluster:       func() string { return n.self.entry.Cluster },
		AwaitMetadata: n.server.awaitOpen, LoginFailed: n.audit.LoginFailed, Refused: n.loginRefused,
		HTTPLogin: n.server.clients.NoteHTTPLogin,
	})
}

// makeConnections makes the parts that connect to other nodes and to the services.
func (n *Node) makeConnections() {
	n.connector = peers.New(peers.Config{
		Live: n.live, Image: n.Image, Dial: n.cfg.Dial, Authenticator: n.authenticator,
		Voters:    func() []quorum.Voter { return n.quorum.voters() },
		Handshake: func() discovery.Handshake { return n.self.entry.Handshake() },
	})
	n.services = services.NewHost(services.Config{
		Live: n.live, Image: n.Image, Registry: n.registry, Log: n.logs.Logger(loggers.Root), Logins: n.authenticator.HTTPLogins(),
		Access: n.access, Audit: n.audit, Peers: n.connector, Advertised: n.Advertised, ServeLocal: n.server.serveLocal,
		Admin: func() *admin.Server { return n.health.admin },
	})
}

// makeRoles makes the parts of the broker and of the controller.
func (n *Node) makeRoles(rules *customrules.Rules) {
	// Log directories wait in shortages by themselves. This is for the other files of the node.
	shortage := &storage.Shortage{
		Stopping: n.server.listeners.Closing(),
		Report:   func(err error) { logShortage(n.logs.Logger(logStorage), err) },
	}
	files := shortage.FS(n.cfg.FS)
	shared := n.env()

	fromKafka := n.newTakeover()
	n.dirs = logdirs.New(logdirs.Config{
		FS: n.cfg.FS, Settings: n.live, Now: n.cfg.Now, Clock: n.clock, NewID: join.NewID, RecoveryCheckpoints: n.cfg.RecoveryCheckpoints,
		FSOf:               fromKafka.FSOf,
		HoldsOnlyCopy:      func(id meta.UUID) bool { return n.replicas.holdsOnlyCopy(id) },
		HoldsSingleReplica: func(id meta.UUID) bool { return n.replicas.holdsSingleReplica(id) },
		HasAnyTopic:        func(ids []meta.UUID) bool { return n.replicas.hasAnyTopic(ids) },
	})
	entry := join.New(join.Config{
		Live: n.live, FS: files, Log: n.logs.Logger(logQuorum), Peer: n.connector.ToControllers, Takeover: fromKafka,
		OrphanedJournal: func() error { return n.dirs.OrphanedJournal() },
		Endpoints:       func() []meta.Endpoint { return n.self.controllerEndpoints() },
		InitialRecords:  func() []meta.Record { return n.control.initialRecords() },
	})
	n.self = &identity{live: n.live, listeners: n.server.listeners, entry: entry, features: n.cfg.Features}
	n.quorum = &quorumMember{env: shared, fs: files, dirs: n.dirs, entry: entry, self: n.self, connector: n.connector, access: n.access}
	n.quorum.campaignAtOnce = n.cfg.CampaignAtOnce
	n.quorum.stopping = shutdown.New(shutdown.Config{
		NodeID: n.live.Broker().NodeID, Voters: n.quorum.voters, Address: n.quorum.voterAddr, Probe: n.connector.ProbePort, Image: n.Image,
	})
	n.control = &controlPlane{
		env: shared, entry: entry, self: n.self, connector: n.connector, access: n.access, quotas: n.quotas, quorum: n.quorum,
		takeover: fromKafka, policies: rules.Policies(),
	}
	n.makeMonitor()
	n.replicas = &replicaHost{
		env: shared, fs: files, dirs: n.dirs, entry: entry, self: n.self, connector: n.connector,
		schemaCheck: n.services.SchemaCheck, inService: n.inService, quorumLost: n.quorum.stopping.MajorityLost,
		links: link.New(), health: n.health.monitor, keyIndex: n.cfg.KeyIndex, takeover: fromKafka,
		cleaner: cleaner.New(cleaner.Config{
			FS: files, Settings: n.live, Now: n.cfg.Now, Clock: n.clock, Logger: n.logs.Limited(logCleaner),
		}),
	}
	n.tier = &tierHost{env: shared}
	n.coordination = &coordination{env: shared, connector: n.connector, inService: n.inService, served: &n.health.served.image}
	n.publisher = &publisher{
		env: shared, settings: n.cfg.Settings, self: n.self, served: n.health.served, quotas: n.quotas, replicas: n.replicas,
		tier: n.tier, coordination: n.coordination, leadsQuorum: n.quorum.leads, published: n.cfg.Published,
		publishing: make(chan struct{}, 1),
		caughtUp:   !n.live.Broker().IsBroker, // A controller hosts nothing.
	}
}

func level(name string) slog.Level {
	var l slog.Level
	if err := l.UnmarshalText([]byte(name)); err != nil {
		return slog.LevelInfo
	}
	return l
}

// loginRefused stops a node that starts: it would wait for the others in vain. One that runs or stops goes on,
// because the others may be about to get its new password.
func (n *Node) loginRefused(err *authn.LoginError) {
	select {
	case <-n.state.started:
		n.log.Error("this node is refused by another", "error", err)
	default:
		n.state.fail(err)
	}
}
