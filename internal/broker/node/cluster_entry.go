// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"path/filepath"
	"slices"
	"strconv"
	"sync/atomic"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/broker/quorum/discovery"
	"gregor/internal/broker/quorum/voting"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
	"gregor/internal/protocol/wire/peer"
)

// clusterEntry finds or creates the cluster before the quorum is open, and replaces a damaged
// metadata log. Later phases of the start use the results.
//
// Concurrency: used by the goroutine that starts the node, except for discovery and locator.
type clusterEntry struct {
	live    *config.Live
	fs      vfs.FS
	dirs    []*storage.Dir // all of this node
	metaDir *storage.Dir   // the one of them that holds the metadata log
	log     *slog.Logger
	// endpoints are this node's endpoints as a controller.
	endpoints func() []meta.Endpoint
	// peer is the configuration of connections to other nodes.
	peer func() peer.Config
	// initialRecords returns the first records of a new cluster.
	initialRecords func() []meta.Record

	// discovery answers the handshakes of other nodes; nil: they have to wait.
	discovery atomic.Pointer[discovery.Discovery]

	// locator finds voters that have moved; nil: this node is no controller of a dynamic quorum.
	locator atomic.Pointer[discovery.Locator]

	// cluster is the cluster's id, and incarnation that of this process.
	cluster     string
	incarnation meta.UUID
	// alone: the settings name no other controller, so this node may create a cluster alone.
	alone bool
	// fresh: the metadata directory never belonged to a cluster. joins: it was formatted to
	// join one.
	fresh, joins bool
	// voters are the initial voters of the cluster.
	voters []quorum.Voter
	// levels are the feature levels of a new cluster; nil: the highest.
	levels map[string]int16
	// users are the SCRAM credentials of a new cluster.
	users []meta.ScramRecord
	// voter is this node's id in the quorum.
	voter voting.ID
	// lost: the metadata log is lost. Then this node does not create a cluster, and does not
	// count as an empty one for others that would.
	lost bool
	// others are addresses of controllers in the damaged log.
	others []string
}

func (e *clusterEntry) metadataPath() string {
	return filepath.Join(e.live.Broker().MetadataLogDir, metadataLog.String())
}

// controllerListener is the name of the controllers' listener: the first of
// controller.listener.names.
//
// Differs from Kafka: if that is not set, it is the inter-broker listener, so that one listener
// is enough.
func controllerListener(b *config.Broker) string {
	if len(b.ControllerListenerNames) > 0 {
		return b.ControllerListenerNames[0]
	}
	return b.InterBrokerListener
}

// isFresh tells whether the metadata directory never belonged to a cluster. It also sets alone,
// joins, voters, levels and users.
func (e *clusterEntry) isFresh(cluster string) (bool, error) {
	b := e.live.Broker()
	f, formatted, err := quorum.ReadBootstrap(e.fs, e.metadataPath())
	if err != nil {
		return false, err
	}
	if e.levels, err = quorum.ReadLevels(e.fs, e.metadataPath()); err != nil {
		return false, err
	}
	if e.users, err = quorum.ReadUsers(e.fs, e.metadataPath()); err != nil {
		return false, err
	}
	joins := formatted && len(f.Voters) == 0
	e.joins = joins
	others := slices.ContainsFunc(b.QuorumVoters, func(v config.Voter) bool { return v.ID != b.NodeID }) || len(e.bootstrap()) > 0
	e.alone = b.IsController && !others && (!joins || len(b.QuorumVoters) > 0)
	if formatted && !joins {
		e.voters = f.Voters
	}
	return cluster == "" || joins, nil
}

// bootstrap is controller.quorum.bootstrap.servers without this node itself.
func (e *clusterEntry) bootstrap() (addrs []string) {
	own := map[string]bool{}
	for _, at := range e.endpoints() {
		own[net.JoinHostPort(at.Host, strconv.Itoa(int(at.Port)))] = true
	}
	for _, l := range e.live.Broker().Listeners {
		own[l.Addr()] = true
	}
	for _, a := range e.live.Broker().QuorumBootstrap {
		if !own[a] {
			addrs = append(addrs, a)
		}
	}
	return addrs
}

// findCluster finds or creates the cluster, and so its id.
func (e *clusterEntry) findCluster(ctx context.Context) error {
	if err := e.readVoterID(); err != nil {
		return err
	}
	if err := e.restoreMetadata(); err != nil {
		return err
	}
	e.lost = e.voters == nil && !e.fresh && (e.voter.Replaces != meta.UUID{} || e.hostedLog() != "")
	return e.enter(ctx)
}

// enter joins or creates the cluster. If this node was a voter and has lost its log, it gets
// another id.
func (e *clusterEntry) enter(ctx context.Context) error {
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
func (e *clusterEntry) discover(ctx context.Context) error {
	b := e.live.Broker()
	d := discovery.New(discovery.Config{
		Node: b.NodeID, Directory: e.voter.ID, Incarnation: e.incarnation, Cluster: e.cluster, Fresh: e.fresh,
		Lost: e.lost, StaticVoters: staticVoters(b), Others: append(e.bootstrap(), e.others...), NewCluster: func() string { return meta.FormatUUID(newID()) },
		Handshake: e.sendHandshake,
		Waiting: func(why []string) {
			if e.lost {
				why = append(why, "if no controller has a metadata log any more, see \"A damaged metadata log\" in the operating guide")
			}
			e.log.Warn("the cluster is not found yet", "waiting_for", why)
		},
	})
	if e.lost {
		e.discovery.Store(nil) // so that other nodes wait
	} else {
		e.discovery.Store(d)
	}
	if e.voters == nil && !e.alone {
		o, err := d.Run(ctx)
		if err != nil {
			return err
		}
		if e.lost && b.IsController && e.voter.Replaces == (meta.UUID{}) {
			return fmt.Errorf("%w: %s is gone", discovery.ErrMetadataLogLost, e.metadataPath())
		}
		e.voters = o.Voters
		e.cluster = o.Cluster
		err = quorum.Format(e.fs, e.metadataPath(), quorum.Bootstrap{Node: b.NodeID, Directory: e.voter.ID, Cluster: o.Cluster, Voters: o.Voters})
		if err != nil {
			return err
		}
	}
	if err := e.joinCluster(); err != nil {
		return err
	}
	d.SetOutcome(discovery.Outcome{Cluster: e.cluster, Voters: e.voters})
	e.discovery.Store(d)
	if len(e.voters) > 1 {
		return b.CheckControllerLogin()
	}
	return nil
}

// joinCluster writes the cluster's id to directories without one.
func (e *clusterEntry) joinCluster() error {
	b := e.live.Broker()
	if f, ok, err := quorum.ReadBootstrap(e.fs, e.metadataPath()); err != nil {
		return err
	} else if ok && f.Cluster != "" {
		if c := e.cluster; c != "" && c != f.Cluster {
			return fmt.Errorf("meta.properties says cluster %s, the metadata log beside it cluster %s", c, f.Cluster)
		}
		e.cluster = f.Cluster
	} else if !ok && e.alone {
		if err := e.metadataLost(); err != nil {
			return err
		}
	}
	if e.cluster == "" {
		return errors.New("the metadata log is there, but meta.properties does not say which cluster it is of")
	}
	for _, d := range e.dirs {
		if err := d.JoinCluster(e.cluster); err != nil {
			return err
		}
	}
	if len(e.voters) == 0 {
		e.voters = []quorum.Voter{{ID: b.NodeID, Directory: e.voter.ID, Endpoints: e.endpoints()}}
		if e.joins { // formatted for a static list that names this node alone
			err := quorum.Format(e.fs, e.metadataPath(), quorum.Bootstrap{Node: b.NodeID, Directory: e.voter.ID, Cluster: e.cluster, Voters: e.voters})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// metadataLost returns an error if the metadata log is lost but there are logs of topics: in a
// new cluster, a topic with the same name would replace these records.
func (e *clusterEntry) metadataLost() error {
	hosted := e.hostedLog()
	if hosted == "" {
		return nil
	}
	what := "the metadata log in " + e.metadataPath() + " is gone"
	if state := filepath.Join(e.metadataPath(), quorum.StateFile); e.exists(state) {
		what = state + " is damaged: how the cluster was founded does not read"
	}
	return e.noOtherCopy(fmt.Errorf("%s, but %s holds records of topics that only the metadata log knows", what, hosted))
}

func (e *clusterEntry) exists(path string) bool {
	_, err := e.fs.Stat(path)
	return err == nil
}

// hostedLog is the path of the first log of a topic, "": there is none.
func (e *clusterEntry) hostedLog() string {
	for _, d := range e.dirs {
		for _, l := range d.Logs() {
			if l != metadataLog {
				return filepath.Join(d.Path(), l.String())
			}
		}
	}
	return ""
}

// staticVoters converts controller.quorum.voters for package discovery.
func staticVoters(b *config.Broker) (out []discovery.StaticVoter) {
	for _, v := range b.QuorumVoters {
		s := discovery.StaticVoter{ID: v.ID, Addr: v.Addr, Endpoint: meta.Endpoint{Listener: controllerListener(b)}}
		if host, port, err := net.SplitHostPort(v.Addr); err == nil {
			p, _ := strconv.ParseUint(port, 10, 16) // checked by config
			s.Endpoint.Host, s.Endpoint.Port = host, uint16(p)
		}
		out = append(out, s)
	}
	return out
}
