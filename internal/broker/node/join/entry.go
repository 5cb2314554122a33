// SPDX-License-Identifier: Apache-2.0

// Package join finds or creates the cluster of a starting node, and replaces or repairs a damaged
// metadata log.
package join

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/founding"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/quorum/voting"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
)

// Config is what an Entry needs of its node.
type Config struct {
	Live *config.Live
	FS   vfs.FS
	Log  *slog.Logger
	// Endpoints are this node's endpoints as a controller.
	Endpoints func() []meta.Endpoint
	// Peer is the configuration of connections to other controllers.
	Peer func() peer.Config
	// InitialRecords returns the first records of a new cluster.
	InitialRecords func() []meta.Record
	// OrphanedJournal describes a journal whose log directory is missing, or returns nil. It may be nil.
	OrphanedJournal func() error
	// Takeover has the metadata of the Kafka node whose directories these were. It may be nil.
	Takeover *takeover.Takeover
}

// Entry finds or creates the cluster before the quorum is open, and replaces a damaged metadata log.
//
// The goroutine that starts the node calls Prepare, SetDirs, FindCluster and OpenLog, in this order. They
// set the exported fields, which do not change afterwards. Discovery may be called at any time.
type Entry struct {
	cfg       Config
	dirs      []*storage.Dir // all of this node
	metaDir   *storage.Dir   // the one of them that holds the metadata log
	discovery atomic.Pointer[discovery.Discovery]

	// Cluster is the cluster's id, and Incarnation that of this process.
	Cluster     string
	Incarnation meta.UUID
	// alone: the settings name no other controller, so this node may create a cluster alone.
	alone bool
	// fresh: the metadata directory never belonged to a cluster. joins: it was formatted to
	// join one.
	fresh, joins bool
	// Voters are the initial voters of the cluster.
	Voters []quorum.Voter
	// Levels are the feature levels of a new cluster; nil: the highest.
	Levels map[string]int16
	// Users are the SCRAM credentials of a new cluster.
	Users []meta.ScramRecord
	// Voter is this node's id in the quorum.
	Voter voting.ID
	// lost: the metadata log is lost. Then this node does not create a cluster, and does not
	// count as an empty one for others that would.
	lost bool
	// earlierCluster is set if the metadata log is missing, and another directory proves that there
	// was a cluster. This node then founds none; see earlier_cluster.go.
	earlierCluster error
	// others are addresses of controllers in the damaged log.
	others []string
	// takeover is set while the node has Kafka's metadata, and belongs to no cluster; see takeover.go.
	takeover *discovery.Takeover

	// Founding tells this node's founding from others. It is safe for concurrent use, and savingFounding orders its writes.
	Founding       founding.State
	savingFounding sync.Mutex
	// Abandoned is the metadata of the founding that this process has left, or nil.
	Abandoned *meta.Image
}

// New returns an Entry. It reads no files.
func New(cfg Config) *Entry { return &Entry{cfg: cfg} }

// Prepare reads how the metadata directory was formatted, before the directories are opened. cluster is
// the id that they have, or "". A node that is alone chooses the id of a new cluster here.
func (e *Entry) Prepare(cluster string) error {
	fresh, err := e.isFresh(cluster)
	if err != nil {
		return err
	}
	if cluster == "" && e.alone {
		cluster = meta.FormatUUID(NewID())
	}
	e.fresh = fresh
	e.Cluster = cluster
	e.Incarnation = NewID()
	return nil
}

// SetDirs takes the open directories, and the one of them that holds the metadata log.
func (e *Entry) SetDirs(all []*storage.Dir, metadata *storage.Dir) {
	e.dirs = all
	e.metaDir = metadata
}

// Discovery returns what answers the handshakes of other nodes, or nil while they have to wait.
func (e *Entry) Discovery() *discovery.Discovery { return e.discovery.Load() }

// MetadataLog is the name of the quorum's log, and MetadataID its topic id in Kafka
// (Uuid.METADATA_TOPIC_ID).
var (
	MetadataLog = storage.Name{Topic: config.MetadataTopic, Partition: 0}
	MetadataID  = meta.UUID{15: 1}
)

// NewID returns a random id like Kafka's tools.
func NewID() meta.UUID {
	return meta.NewUUID(func(b []byte) { _, _ = rand.Read(b) }) // crypto/rand never fails
}

// MetadataPath is the directory of the metadata log.
func (e *Entry) MetadataPath() string {
	return filepath.Join(e.cfg.Live.Broker().MetadataLogDir, MetadataLog.String())
}

// ControllerListener is the name of the controllers' listener: the first of
// controller.listener.names.
//
// Differs from Kafka: if that is not set, it is the inter-broker listener, so that one listener
// is enough.
func ControllerListener(b *config.Broker) string {
	if len(b.ControllerListenerNames) > 0 {
		return b.ControllerListenerNames[0]
	}
	return b.InterBrokerListener
}

// isFresh tells whether the metadata directory never belonged to a cluster. It also sets alone,
// joins, voters, levels and users.
func (e *Entry) isFresh(cluster string) (bool, error) {
	b := e.cfg.Live.Broker()
	f, formatted, err := quorum.ReadBootstrap(e.cfg.FS, e.MetadataPath())
	if err != nil {
		return false, err
	}
	if e.Levels, err = quorum.ReadLevels(e.cfg.FS, e.MetadataPath()); err != nil {
		return false, err
	}
	if e.Users, err = quorum.ReadUsers(e.cfg.FS, e.MetadataPath()); err != nil {
		return false, err
	}
	joins := formatted && len(f.Voters) == 0
	e.joins = joins
	others := slices.ContainsFunc(b.QuorumVoters, func(v config.Voter) bool { return v.ID != b.NodeID }) || len(e.Bootstrap()) > 0
	e.alone = b.IsController && !others && (!joins || len(b.QuorumVoters) > 0)
	if formatted && !joins {
		e.Voters = f.Voters
	}
	return cluster == "" || joins, nil
}

// Bootstrap is controller.quorum.bootstrap.servers without this node itself.
func (e *Entry) Bootstrap() (addrs []string) {
	own := map[string]bool{}
	for _, at := range e.cfg.Endpoints() {
		own[net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port)))] = true
	}
	for _, l := range e.cfg.Live.Broker().Listeners {
		own[l.Addr()] = true
	}
	for _, a := range e.cfg.Live.Broker().QuorumBootstrap {
		if !own[a] {
			addrs = append(addrs, a)
		}
	}
	return addrs
}

// FindCluster finds or creates the cluster, and so its id.
func (e *Entry) FindCluster(ctx context.Context) error {
	if err := e.readVoterID(); err != nil {
		return err
	}
	if err := e.restoreMetadata(); err != nil {
		return err
	}
	if err := e.readFounding(); err != nil {
		return err
	}
	e.lost = e.Voters == nil && !e.fresh && (e.Voter.Replaces != meta.UUID{} || e.hostedLog() != "")
	if err := e.prepareTakeover(); err != nil {
		return err
	}
	return e.enter(ctx)
}

// enter joins or creates the cluster. If this node was a voter and has lost its log, it gets
// another id.
func (e *Entry) enter(ctx context.Context) error {
	for {
		err := e.discover(ctx)
		if !errors.Is(err, discovery.ErrMetadataLogLost) {
			return err
		}
		if err := e.abandonLog(ctx, err); err != nil {
			return err
		}
	}
}

// discover gets the initial voters from other nodes, unless they are stored here.
func (e *Entry) discover(ctx context.Context) error {
	b := e.cfg.Live.Broker()
	mustJoin := e.lost || (e.earlierCluster != nil && e.Voters == nil)
	d := discovery.New(discovery.Config{
		Node: b.NodeID, Directory: e.Voter.ID, Incarnation: e.Incarnation, Cluster: e.Cluster, Fresh: e.fresh,
		Lost: mustJoin, StaticVoters: staticVoters(b), Others: append(e.Bootstrap(), e.others...),
		NewCluster: func() string { return meta.FormatUUID(NewID()) },
		Handshake:  e.askUnlessAbandoned, Founding: e.Founding.Own, Takeover: e.takeover,
		Waiting: func(why []string) {
			if e.earlierCluster != nil {
				why = append(why, e.refusalToFound().Error())
			}
			if mustJoin {
				why = append(why, "if no controller has a metadata log any more, see the guide on the loss of metadata")
			}
			e.cfg.Log.Warn("the cluster is not found yet", "waiting_for", why)
		},
	})

	if mustJoin {
		e.discovery.Store(nil) // so that other nodes wait
	} else {
		e.discovery.Store(d)
	}

	if e.Voters == nil && (!e.alone || e.takeover != nil) {
		o, err := d.Run(ctx)
		if err != nil {
			return err
		}
		if e.lost && b.IsController && e.Voter.Replaces == (meta.UUID{}) {
			return fmt.Errorf("%w: %s is gone", discovery.ErrMetadataLogLost, e.MetadataPath())
		}

		e.takeover = nil
		if err := e.store(o); err != nil {
			return err
		}
	}

	if err := e.joinCluster(); err != nil {
		return err
	}
	d.SetOutcome(discovery.Outcome{Cluster: e.Cluster, Voters: e.Voters})
	e.discovery.Store(d)
	if len(e.Voters) > 1 {
		return b.CheckControllerLogin()
	}
	return nil
}

// store formats the metadata directory for the cluster that was found, unless this node has just founded it from Kafka's metadata.
func (e *Entry) store(o discovery.Outcome) error {
	if e.Voters != nil {
		return nil
	}
	e.Voters, e.Cluster = o.Voters, o.Cluster
	return quorum.Format(e.cfg.FS, e.MetadataPath(), quorum.Bootstrap{
		Node: e.cfg.Live.Broker().NodeID, Directory: e.Voter.ID, Cluster: o.Cluster, Voters: o.Voters,
	})
}

// joinCluster writes the cluster's id to directories without one.
func (e *Entry) joinCluster() error {
	b := e.cfg.Live.Broker()
	if err := e.refusalToFound(); err != nil && e.alone {
		return err
	}

	f, ok, err := quorum.ReadBootstrap(e.cfg.FS, e.MetadataPath())
	if err != nil {
		return err
	}
	if ok && f.Cluster != "" {
		if c := e.Cluster; c != "" && c != f.Cluster {
			return fmt.Errorf("meta.properties says cluster %s, the metadata log beside it cluster %s", c, f.Cluster)
		}
		e.Cluster = f.Cluster
	} else if !ok && e.alone {
		if err := e.metadataLost(); err != nil {
			return err
		}
	}
	if e.Cluster == "" {
		return errors.New("the metadata log is there, but meta.properties does not say which cluster it is of")
	}
	for _, d := range e.dirs {
		if err := d.JoinCluster(e.Cluster); err != nil {
			return err
		}
	}
	if len(e.Voters) == 0 {
		e.Voters = []quorum.Voter{{ID: b.NodeID, Directory: e.Voter.ID, Endpoints: e.cfg.Endpoints()}}
		if e.joins { // formatted for a static list that names this node alone
			err := quorum.Format(e.cfg.FS, e.MetadataPath(), quorum.Bootstrap{
				Node: b.NodeID, Directory: e.Voter.ID, Cluster: e.Cluster, Voters: e.Voters,
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// metadataLost returns an error if the metadata log is lost but there are logs of topics: in a
// new cluster, a topic with the same name would replace these records.
func (e *Entry) metadataLost() error {
	hosted := e.hostedLog()
	if hosted == "" {
		return nil
	}
	what := "the metadata log in " + e.MetadataPath() + " is gone"
	if state := filepath.Join(e.MetadataPath(), quorum.StateFile); e.exists(state) {
		what = state + " is damaged: how the cluster was created does not read"
	}
	return e.noOtherCopy(fmt.Errorf("%s, but %s holds records of topics that only the metadata log knows", what, hosted))
}

func (e *Entry) exists(path string) bool {
	_, err := e.cfg.FS.Stat(path)
	return err == nil
}

// hostedLog is the path of the first log of a topic, "": there is none.
func (e *Entry) hostedLog() string {
	for _, d := range e.dirs {
		for _, l := range d.Logs() {
			if l != MetadataLog {
				return filepath.Join(d.Path(), l.String())
			}
		}
	}
	return ""
}

// staticVoters converts controller.quorum.voters for package discovery.
func staticVoters(b *config.Broker) (out []discovery.StaticVoter) {
	for _, v := range b.QuorumVoters {
		s := discovery.StaticVoter{ID: v.ID, Addr: v.Addr, Endpoint: meta.Endpoint{Listener: ControllerListener(b)}}
		if host, port, err := net.SplitHostPort(v.Addr); err == nil {
			p, _ := strconv.ParseUint(port, 10, 16) // checked by config
			s.Endpoint.Host, s.Endpoint.Port = host, uint16(p)
		}
		out = append(out, s)
	}
	return out
}

// VoterAddr is the address of a voter: that in controller.quorum.voters, or that in its
// endpoints.
func VoterAddr(b *config.Broker, v quorum.Voter) (string, error) {
	for _, s := range b.QuorumVoters {
		if s.ID == v.ID {
			return s.Addr, nil
		}
	}
	e, ok := v.Endpoint(b.ControllerListenerNames...)
	if !ok {
		return "", fmt.Errorf("controller %d has no endpoint", v.ID)
	}
	return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))), nil
}
