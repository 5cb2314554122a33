// SPDX-License-Identifier: Apache-2.0

package config

import (
	"errors"
	"fmt"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"gregor/internal/base/span"
)

// Forever is a duration that Kafka writes as 2^63-1 or -1 milliseconds.
const Forever = span.Forever

// Broker is the typed view of a node's configuration, which other packages read. Each Settings has
// one, which never changes.
type Broker struct {
	NodeID       int32
	Rack         string
	IsBroker     bool
	IsController bool

	Listeners               []Listener
	Advertised              []Endpoint // as clients get them, without those of controllers
	AdvertisedControllers   []Endpoint
	ControllerListenerNames []string // empty: controller APIs on the broker's listeners
	InterBrokerListener     string
	QuorumVoters            []Voter  // of controller.quorum.voters
	QuorumBootstrap         []string // host:port
	HTTP                    HTTP

	// ListenerOfBrokers is the inter-broker listener of the cluster's brokers. On a node that is only a controller it is empty,
	// unless inter.broker.listener.name or security.inter.broker.protocol is set there.
	ListenerOfBrokers string

	LogDirs        []string
	CordonedDirs   []string // of LogDirs; "*" is all
	MetadataLogDir string   // one of LogDirs unless set otherwise
	JournalDir     string   // empty: each journal is inside its log directory

	Network  Network
	Fetch    Fetch
	Creation Creation
	Log      Log
	Cleaner  Cleaner
	Groups   GroupLimits
	Consumer ConsumerGroups

	ShareGroups ShareGroups
	ShareState  ShareState

	Streams  StreamsGroups
	Delivery ShareDelivery
	Offsets  Offsets
	Txn      Txn
	Quorum   Quorum
	Replica  Replica
	Balance  Balance
	Link     Link
	Security Security
	Tier     Tier
	Backup   Backup

	ClientQuotas   QuotaWindow // of produced and fetched bytes, request time and new connections
	MutationQuotas QuotaWindow // of created and deleted partitions

	// RetentionHeld is HoldRetention.
	RetentionHeld bool

	// ValidateAll: inflate and check every compressed batch, not only those
	// of compacted topics (gregor.validate.records=all).
	ValidateAll         bool
	ScrubBytesPerSecond int64 // 0: no scrubber

	// SlowDisk is the delay from which a disk may count as slow; 0: none does.
	SlowDisk time.Duration

	// MemoryBytes is the memory limit of the process, or 0 if that of the system applies.
	MemoryBytes int64

	ZeroAheadBytes int64 // 0: none
	TailBytes      int64 // 0: none
	JournalBytes   int64 // 0: none
	// WideJournalBytes is the limit of a journal while hundreds of partitions are busy at once.
	WideJournalBytes int64

	ProducerIDExpiration   time.Duration
	ControlledShutdown     bool
	RequestTimeout         time.Duration
	TelemetryMaxBytes      int
	MaxPartitionsDescribed int // of one DescribeTopicPartitions
	MetricPartitionLimit   int
	LogLevel               string

	// TopicDefaults are the values of a topic without configs of its own.
	TopicDefaults Topic

	protocols map[string]string // by listener name, also of other nodes
	tls       map[string]TLS    // by listener name

	topicDefaults map[string]string // the same, as text, by topic property
	groupDefaults map[string]string
}

// Voter is one entry of controller.quorum.voters.
type Voter struct {
	ID   int32
	Addr string
}

// Network bounds connections and requests.
type Network struct {
	MaxRequestBytes      int
	MaxQueuedBytes       int64         // of all requests in memory; <= 0: a part of the memory limit
	IdleTimeout          time.Duration // Forever: never
	SendBuffer           int           // < 0: the system's choice
	ReceiveBuffer        int
	MaxConnections       int
	MaxConnectionsPerIP  int
	MaxPerIPOverrides    map[string]int // by IP address or host name, as it is written
	MaxConnectionsPerSec int
}

// Fetch has the limits of Fetch responses and sessions.
type Fetch struct {
	MaxBytes     int
	SessionSlots int
}

// Creation has the settings for creating and deleting topics.
type Creation struct {
	Auto              bool
	DeleteEnabled     bool
	NumPartitions     int32
	ReplicationFactor int16
	// AutoPartitions and AutoReplication are what this broker asks for when it creates a topic
	// automatically: -1, the controller's defaults, unless its own are set.
	AutoPartitions  int32
	AutoReplication int16
}

// Log has the settings of all logs of this node.
type Log struct {
	RetentionCheck    time.Duration
	FlushCheckpoint   time.Duration
	DirFailureTimeout time.Duration
}

// Cleaner has the settings of the log cleaner.
type Cleaner struct {
	Enabled           bool
	Threads           int
	DedupeBuffer      int64
	DedupeLoadFactor  float64
	IOBuffer          int
	MaxBytesPerSecond float64
	Backoff           time.Duration
}

// GroupLimits has the settings of classic groups.
type GroupLimits struct {
	MinSession            time.Duration
	MaxSession            time.Duration
	InitialRebalanceDelay time.Duration
	MaxSize               int
}

// Offsets has the settings of committed offsets and their topic.
type Offsets struct {
	TopicPartitions   int32
	TopicReplication  int16
	TopicSegmentBytes int32
	Retention         time.Duration
	RetentionCheck    time.Duration
	MetadataMaxBytes  int
	Codec             int // Kafka's number of the codec that compresses the records
	CommitTimeout     time.Duration
	LoadBufferBytes   int
}

// Txn has the settings of transactions and their topic.
type Txn struct {
	TopicPartitions   int32
	TopicReplication  int16
	TopicMinISR       int
	TopicSegmentBytes int32
	MaxTimeout        time.Duration
	IDExpiration      time.Duration
	ExpirationCheck   time.Duration
	VerifyPartitions  bool
	LoadBufferBytes   int
	AddWait           time.Duration // how long a producer's first write waits until a previous transaction has ended
}

// Quorum has the settings of the metadata log and the controller quorum.
type Quorum struct {
	SegmentBytes        int32
	SegmentAge          time.Duration
	SnapshotBytes       int64
	SnapshotInterval    time.Duration // Forever: not by time
	ElectionTimeout     time.Duration
	RequestTimeout      time.Duration
	AutoJoin            bool
	FetchTimeout        time.Duration
	BrokerHeartbeat     time.Duration
	BrokerSession       time.Duration
	RegistrationTimeout time.Duration
	LeaderRebalance     bool
	LeaderCheck         time.Duration
	LeadershipDelay     time.Duration
}

// RackAwareSelector is the name of Kafka's replica.selector.class that directs consumers to the
// replica of their rack (KIP-392).
const RackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

// Replica has the settings of followers.
type Replica struct {
	LagMax        time.Duration
	FetchMaxBytes int
	FetchMaxTotal int
	FetchMinBytes int
	FetchWait     time.Duration
	FetchBackoff  time.Duration
	Fetchers      int
	SocketTimeout time.Duration
	RackAware     bool // consumers are sent to the replica of their rack
	// Moves between directories; 0 threads: one for each directory.
	AlterDirThreads        int
	AlterDirBytesPerSecond int64
	// FollowerRate is what the throttled replicas of this broker receive in a second; Unthrottled:
	// no limit.
	FollowerRate int64
	// LeaderRate is what this broker sends for throttled partitions in a second.
	LeaderRate int64
}

// Unthrottled is a rate without limit.
const Unthrottled = math.MaxInt64

// Balance has the settings of the controller's automatic balancing.
type Balance struct {
	Enabled        bool
	Every          time.Duration
	Batch          int   // partitions moved at a time
	Slack          int   // percent above the mean
	BytesPerSecond int64 // that a broker copies meanwhile
}

// Broker is the typed view.
func (s *Settings) Broker() *Broker { return s.broker }

// The functions below return values that Load and WithDynamic have checked.

func (s *Settings) list(name string) []string {
	l, _ := s.value(name).([]string)
	return l
}

func (s *Settings) text(name string) string {
	t, _ := s.value(name).(string)
	return t
}

func (s *Settings) flag(name string) bool {
	f, _ := s.value(name).(bool)
	return f
}

func (s *Settings) long(name string) int64 {
	switch n := s.value(name).(type) {
	case int32:
		return int64(n)
	case int16:
		return int64(n)
	case int64:
		return n
	}
	return 0
}

func (s *Settings) int(name string) int { return int(s.long(name)) }

// span is a duration; a negative value is Forever.
func (s *Settings) span(name string, unit time.Duration) time.Duration {
	if n := s.long(name); n >= 0 {
		return span.Of(n, unit)
	}
	return Forever
}

func (s *Settings) ms(name string) time.Duration { return s.span(name, time.Millisecond) }

// int32ms is a duration that requests carry in 32 bits, or that is added to another one.
func (s *Settings) int32ms(name string) time.Duration {
	return min(s.ms(name), span.Millis(math.MaxInt32))
}

// nonNegativeMs is a duration for which a negative value means zero, as in Kafka.
func (s *Settings) nonNegativeMs(name string) time.Duration { return span.Millis(max(s.long(name), 0)) }

// atLeastOneMs is a duration whose zero means "at once". It returns 1 ms instead, because its
// readers take zero for "not set", and so that they do not run without a pause.
func (s *Settings) atLeastOneMs(name string) time.Duration { return max(s.ms(name), time.Millisecond) }

// defaultWideJournalBytes lets a checkpoint write 1,000 partitions in pieces of 128 KiB.
const defaultWideJournalBytes = 256 << 20

// view returns the typed view, after checks that concern several settings. With an error the view may be incomplete.
func (s *Settings) view() (*Broker, error) {
	b := &Broker{}
	if err := s.identity(b); err != nil {
		return b, err
	}
	var problems []error
	problem := func(err error) {
		if err != nil {
			problems = append(problems, err)
		}
	}
	problem(s.addresses(b))
	problem(s.http(b))
	problem(s.voters(b))
	s.advertiseControllers(b)
	problem(s.dirs(b))
	problem(s.network(b))
	s.logs(b)
	problem(s.security(b))
	s.coordinators(b)
	s.quorum(b)
	s.replica(b)
	problem(s.tier(b))
	problem(s.backup(b))
	b.Balance = Balance{
		Enabled: s.flag("gregor.balance.enable"), Every: s.ms("gregor.balance.interval.ms"), Batch: s.int("gregor.balance.batch"),
		Slack: s.int("gregor.balance.slack.percent"), BytesPerSecond: s.long("gregor.balance.bytes.per.second"),
	}
	b.Link = s.link()
	b.RetentionHeld = s.flag(HoldRetention)
	b.ValidateAll = s.text("gregor.validate.records") == "all"
	b.SlowDisk = s.ms("gregor.disk.slow.ms")
	b.ScrubBytesPerSecond = s.long("gregor.scrub.bytes.per.second")
	b.MemoryBytes = max(s.long(MemoryProperty), 0)
	b.TailBytes = s.long("gregor.tail.bytes")
	b.JournalBytes = s.long("gregor.journal.bytes")
	b.WideJournalBytes = b.JournalBytes
	if !s.set("gregor.journal.bytes") {
		b.WideJournalBytes = defaultWideJournalBytes
	}
	b.ZeroAheadBytes = s.long("gregor.zero.ahead.bytes")
	b.ProducerIDExpiration = s.ms("producer.id.expiration.ms")
	b.ControlledShutdown = s.flag("controlled.shutdown.enable")
	b.CordonedDirs = s.list(CordonedDirs)
	b.RequestTimeout = s.int32ms("request.timeout.ms")
	b.TelemetryMaxBytes = s.int("telemetry.max.bytes")
	b.MaxPartitionsDescribed = s.int("max.request.partition.size.limit")
	b.MetricPartitionLimit = s.int("gregor.metrics.partition.limit")
	b.LogLevel = s.text("gregor.log.level")
	b.topicDefaults = s.topicDefaults()
	b.groupDefaults = s.groupDefaults()
	b.TopicDefaults = b.Topic("", nil)
	problem(s.checkCombinations(b))
	return b, errors.Join(problems...)
}

// unifyNodeID gives node.id and its old name broker.id the same value: if only one is set, the
// other takes its value from the same source, as in Kafka.
func (s *Settings) unifyNodeID() {
	node, nodeFrom, _ := s.raw("node.id")
	old, oldFrom, _ := s.raw("broker.id")
	switch {
	case nodeFrom > FromShipped && oldFrom == FromDefault:
		s.layers[nodeFrom]["broker.id"] = node
	case nodeFrom <= FromShipped && oldFrom > FromShipped:
		s.layers[oldFrom]["node.id"] = old
	case nodeFrom == FromShipped:
		s.layers[FromShipped]["broker.id"] = node
	}
}

// identity sets node.id and the roles. Differs from Kafka: both may be missing, which makes this
// node 1 of a cluster of its own.
func (s *Settings) identity(b *Broker) error {
	b.NodeID = 1
	if _, _, given := s.raw("node.id"); given {
		b.NodeID = int32(s.long("node.id"))
	}
	if old := s.long("broker.id"); s.set("broker.id") && int32(old) != b.NodeID {
		return &ValueError{"broker.id", strconv.FormatInt(old, 10), fmt.Sprintf("must be the same as node.id, which is %d; broker.id is deprecated", b.NodeID)}
	}
	roles := s.list("process.roles")
	if len(roles) == 0 {
		roles = []string{"broker", "controller"}
	}
	b.IsBroker = slices.Contains(roles, "broker")
	b.IsController = slices.Contains(roles, "controller")
	b.Rack = s.text("broker.rack")
	return nil
}

func (s *Settings) voters(b *Broker) error {
	raw, _, _ := s.raw("controller.quorum.voters")
	wrong := func(why string) error { return &ValueError{"controller.quorum.voters", raw.value, why} }
	for _, item := range s.list("controller.quorum.voters") {
		id, addr, ok := strings.Cut(item, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		if !ok || err != nil || n < 0 || !strings.Contains(addr, ":") {
			return wrong(fmt.Sprintf("%q is not id@host:port", item))
		}
		b.QuorumVoters = append(b.QuorumVoters, Voter{ID: int32(n), Addr: withoutListenerName(addr)})
	}
	self := slices.ContainsFunc(b.QuorumVoters, func(v Voter) bool { return v.ID == b.NodeID })
	if b.IsController && len(b.QuorumVoters) > 0 && !self {
		return wrong(fmt.Sprintf("process.roles has controller, so node.id %d must be among the voters", b.NodeID))
	}
	if !b.IsController && self {
		return wrong(fmt.Sprintf("process.roles is only broker, so node.id %d must not be among the voters", b.NodeID))
	}
	const servers = "controller.quorum.bootstrap.servers"
	for _, item := range s.list(servers) {
		addr := withoutListenerName(item)
		if _, port, err := net.SplitHostPort(addr); err != nil || port == "" {
			return &ValueError{servers, strings.Join(s.list(servers), ","), fmt.Sprintf("%q is not host:port", item)}
		}
		b.QuorumBootstrap = append(b.QuorumBootstrap, addr)
	}
	if !b.IsController && len(b.QuorumVoters) == 0 && len(b.QuorumBootstrap) == 0 {
		return errors.New("process.roles is only broker, so controller.quorum.bootstrap.servers (or controller.quorum.voters) must contain the addresses of the controllers")
	}
	return nil
}

// withoutListenerName turns CONTROLLER://host:9093 into host:9093. Kafka ignores that prefix in the address of a controller.
func withoutListenerName(addr string) string {
	if _, rest, found := strings.Cut(addr, "://"); found {
		return rest
	}
	return addr
}

func (s *Settings) dirs(b *Broker) error {
	key := "log.dirs"
	if _, _, ok := s.raw(key); !ok {
		key = "log.dir"
	}
	// If only log.dir was given, it overrides the single-node default of log.dirs.
	if _, src, _ := s.raw("log.dirs"); src == FromShipped && s.set("log.dir") {
		key = "log.dir"
	}
	b.LogDirs = s.list(key)
	if len(b.LogDirs) == 0 || slices.Contains(b.LogDirs, "") {
		return &ValueError{key, strings.Join(b.LogDirs, ","), "at least one log directory must be named, and none may be empty"}
	}
	b.MetadataLogDir = s.text("metadata.log.dir")
	if b.MetadataLogDir == "" {
		b.MetadataLogDir = b.LogDirs[0]
	}
	b.JournalDir = strings.TrimSpace(s.text("gregor.journal.dir"))
	return nil
}

func (s *Settings) network(b *Broker) error {
	b.Network = Network{
		MaxRequestBytes:      s.int("socket.request.max.bytes"),
		MaxQueuedBytes:       s.long("queued.max.request.bytes"),
		IdleTimeout:          s.ms("connections.max.idle.ms"),
		SendBuffer:           s.int("socket.send.buffer.bytes"),
		ReceiveBuffer:        s.int("socket.receive.buffer.bytes"),
		MaxConnections:       s.int("max.connections"),
		MaxConnectionsPerIP:  s.int("max.connections.per.ip"),
		MaxConnectionsPerSec: s.int("max.connection.creation.rate"),
		MaxPerIPOverrides:    map[string]int{},
	}
	b.ClientQuotas = s.quotaWindow("")
	b.MutationQuotas = s.quotaWindow("controller.")
	b.Fetch = Fetch{MaxBytes: s.int("fetch.max.bytes"), SessionSlots: s.int("max.incremental.fetch.session.cache.slots")}
	b.Creation = Creation{
		Auto:              s.flag("auto.create.topics.enable"),
		DeleteEnabled:     s.flag("delete.topic.enable"),
		NumPartitions:     int32(s.long("num.partitions")),
		ReplicationFactor: int16(s.long("default.replication.factor")),
	}
	b.Creation.AutoPartitions, b.Creation.AutoReplication = -1, -1
	if s.set("num.partitions") {
		b.Creation.AutoPartitions = b.Creation.NumPartitions
	}
	if s.set("default.replication.factor") {
		b.Creation.AutoReplication = b.Creation.ReplicationFactor
	}
	// Differs from Kafka: unless they are set, socket buffers are the system's, which grow with the
	// traffic. Kafka's 100 KiB would disable that, and cost a wake-up for each 100 KiB sent.
	if !s.set("socket.send.buffer.bytes") {
		b.Network.SendBuffer = -1
	}
	if !s.set("socket.receive.buffer.bytes") {
		b.Network.ReceiveBuffer = -1
	}
	const key = "max.connections.per.ip.overrides"
	for _, item := range splitPairs(s.text(key)) {
		colon := strings.LastIndexByte(item, ':')
		n, err := 0, error(nil)
		if colon > 0 {
			n, err = strconv.Atoi(strings.TrimSpace(item[colon+1:]))
		}
		if colon <= 0 || err != nil || n < 0 {
			return &ValueError{key, s.text(key), fmt.Sprintf("%q is not address:limit", item)}
		}
		b.Network.MaxPerIPOverrides[strings.Trim(item[:colon], "[] \t")] = n
	}
	return nil
}

func (s *Settings) logs(b *Broker) {
	b.Log = Log{
		RetentionCheck:    s.ms("log.retention.check.interval.ms"),
		FlushCheckpoint:   s.ms("log.flush.offset.checkpoint.interval.ms"),
		DirFailureTimeout: s.ms("log.dir.failure.timeout.ms"),
	}
	loadFactor, _ := s.value("log.cleaner.io.buffer.load.factor").(float64)
	rate, _ := s.value("log.cleaner.io.max.bytes.per.second").(float64)
	b.Cleaner = Cleaner{
		Enabled:           s.flag("log.cleaner.enable"),
		Threads:           s.int("log.cleaner.threads"),
		DedupeBuffer:      s.long("log.cleaner.dedupe.buffer.size"),
		DedupeLoadFactor:  loadFactor,
		IOBuffer:          s.int("log.cleaner.io.buffer.size"),
		MaxBytesPerSecond: rate,
		Backoff:           s.atLeastOneMs("log.cleaner.backoff.ms"),
	}
}

func (s *Settings) coordinators(b *Broker) {
	b.Groups = GroupLimits{
		MinSession:            s.nonNegativeMs("group.min.session.timeout.ms"),
		MaxSession:            s.ms("group.max.session.timeout.ms"),
		InitialRebalanceDelay: s.nonNegativeMs("group.initial.rebalance.delay.ms"),
		MaxSize:               s.int("group.max.size"),
	}
	b.Streams = s.streamsGroups()
	b.Consumer = s.consumerGroups()
	b.ShareGroups = s.shareGroups()
	b.ShareState = s.shareState()
	b.Delivery = s.shareDelivery()
	b.Offsets = Offsets{
		TopicPartitions:   int32(s.long("offsets.topic.num.partitions")),
		TopicReplication:  int16(s.long("offsets.topic.replication.factor")),
		TopicSegmentBytes: int32(s.long("offsets.topic.segment.bytes")),
		Retention:         s.span("offsets.retention.minutes", time.Minute),
		RetentionCheck:    s.ms("offsets.retention.check.interval.ms"),
		MetadataMaxBytes:  s.int("offset.metadata.max.bytes"),
		Codec:             s.int("offsets.topic.compression.codec"),
		CommitTimeout:     s.ms("offsets.commit.timeout.ms"),
		LoadBufferBytes:   s.int("offsets.load.buffer.size"),
	}
	b.Txn = Txn{
		TopicPartitions:   int32(s.long("transaction.state.log.num.partitions")),
		TopicReplication:  int16(s.long("transaction.state.log.replication.factor")),
		TopicMinISR:       s.int("transaction.state.log.min.isr"),
		TopicSegmentBytes: int32(s.long("transaction.state.log.segment.bytes")),
		MaxTimeout:        s.ms("transaction.max.timeout.ms"),
		IDExpiration:      s.ms("transactional.id.expiration.ms"),
		ExpirationCheck:   s.ms("transaction.remove.expired.transaction.cleanup.interval.ms"),
		VerifyPartitions:  s.flag("transaction.partition.verification.enable"),
		LoadBufferBytes:   s.int("transaction.state.log.load.buffer.size"),
		AddWait:           s.ms("add.partitions.to.txn.retry.backoff.max.ms"),
	}
}

func (s *Settings) quorum(b *Broker) {
	snapshots := s.ms("metadata.log.max.snapshot.interval.ms")
	if snapshots == 0 {
		snapshots = Forever
	}
	b.Quorum = Quorum{
		SegmentBytes:        int32(s.long("metadata.log.segment.bytes")),
		SegmentAge:          s.ms("metadata.log.segment.ms"),
		SnapshotBytes:       s.long("metadata.log.max.record.bytes.between.snapshots"),
		SnapshotInterval:    snapshots,
		ElectionTimeout:     s.ms(electionProperty),
		RequestTimeout:      s.ms("controller.quorum.request.timeout.ms"),
		AutoJoin:            s.flag("controller.quorum.auto.join.enable"),
		FetchTimeout:        s.ms(fetchProperty),
		BrokerHeartbeat:     max(s.nonNegativeMs(heartbeatProperty), time.Millisecond),
		BrokerSession:       s.ms(sessionProperty),
		RegistrationTimeout: s.ms("initial.broker.registration.timeout.ms"),
		LeaderRebalance:     s.flag("auto.leader.rebalance.enable"),
		LeaderCheck:         s.span("leader.imbalance.check.interval.seconds", time.Second),
		LeadershipDelay:     s.ms("gregor.leadership.delay.ms"),
	}
}

func (s *Settings) replica(b *Broker) {
	b.Replica = Replica{
		LagMax:        s.atLeastOneMs("replica.lag.time.max.ms"),
		FetchMaxBytes: max(s.int("replica.fetch.max.bytes"), 1), // the first batch is always sent whole
		FetchMaxTotal: max(s.int("replica.fetch.response.max.bytes"), 1),
		FetchMinBytes: s.int("replica.fetch.min.bytes"),
		FetchWait:     max(s.int32ms("replica.fetch.wait.max.ms"), time.Millisecond),
		FetchBackoff:  s.atLeastOneMs("replica.fetch.backoff.ms"),
		Fetchers:      s.int("num.replica.fetchers"),
		SocketTimeout: s.int32ms("replica.socket.timeout.ms"),
		RackAware:     s.text("replica.selector.class") == RackAwareSelector,

		AlterDirThreads:        s.int("num.replica.alter.log.dirs.threads"),
		AlterDirBytesPerSecond: s.long("replica.alter.log.dirs.io.max.bytes.per.second"),

		FollowerRate: s.long("follower.replication.throttled.rate"),
		LeaderRate:   s.long("leader.replication.throttled.rate"),
	}
}
