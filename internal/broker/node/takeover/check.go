// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/takeover/kafkameta"
	"gregor/internal/broker/storage"
	"gregor/internal/config"
)

// Report is what the checks have found.
type Report struct {
	// Source is KRaft or ZooKeeper.
	Source  string
	Cluster string
	// Topics are those of the cluster. Logs, Segments and Bytes are those of this node.
	Topics, Logs, Segments int
	Bytes                  int64
	// Running are the other nodes of Kafka that run. They prevent a takeover only until they are stopped.
	Running  []error
	Refusals []error
	// Notes say what the takeover changes or ignores.
	Notes []string
	// Disks has the space of each directory's file system, where that is known.
	Disks []Disk
}

// Disk is the space of the file system that has a directory.
type Disk struct {
	Dir string
	vfs.Usage
}

func (r *Report) refusef(format string, args ...any) {
	r.Refusals = append(r.Refusals, fmt.Errorf(format, args...))
}

func (r *Report) notef(format string, args ...any) {
	r.Notes = append(r.Notes, fmt.Sprintf(format, args...))
}

// plan is everything that a takeover writes. It is complete only if there is no refusal.
type plan struct {
	Report
	isDryRun bool
	dirs     []*storage.KafkaDir
	image    *meta.Image
	pending  Pending
	others   []int32
}

// Check makes all checks of a takeover in the place of Prepare and Run. It writes nothing, and Kafka may be running.
func (t *Takeover) Check(ctx context.Context) (Report, error) {
	dirs := survey(t.cfg.FS, Paths(t.written))
	switch {
	case slices.ContainsFunc(dirs, hasHome):
		return Report{}, errors.New("this node has taken over Kafka's directories already")
	case !slices.ContainsFunc(dirs, isKafkas):
		return Report{}, fmt.Errorf("none of these directories has Kafka's data: %v", Paths(t.written))
	}

	// A running Kafka deletes and replaces segments meanwhile.
	const attempts = 3
	isGone := func(err error) bool { return errors.Is(err, fs.ErrNotExist) }
	for attempt := 1; ; attempt++ {
		p := &plan{isDryRun: true}
		t.examine(ctx, p, dirs)
		if attempt == attempts || !slices.ContainsFunc(p.Refusals, isGone) {
			return p.Report, ctx.Err()
		}
	}
}

// examine reads the directories and the metadata.
func (t *Takeover) examine(ctx context.Context, p *plan, dirs []directory) {
	p.Source = string(cmp.Or(recognize(t.cfg.FS, t.written.MetadataLogDir), dirs[slices.IndexFunc(dirs, isKafkas)].source))
	cluster, err := t.readMetadata(ctx, p)
	if err != nil {
		p.Refusals = append(p.Refusals, withOwnerAdvice(err))
		return
	}
	t.findRunning(ctx, p, cluster)

	p.Cluster, p.others = cluster.ID, t.otherIDs(cluster)
	for _, d := range dirs {
		if err := t.readDirectory(p, d); err != nil {
			p.Refusals = append(p.Refusals, withOwnerAdvice(err))
		}
	}
	p.refuseOldFormats()
	hasAllLogs := len(p.Refusals) == 0
	t.checkQuorum(p, cluster)
	t.checkAddresses(p)
	t.noteChangesOfKafka4(p, cluster)

	minISR, _ := t.written.TopicDefault(kafkameta.MinISR)
	translated := cluster.Translate(kafkameta.Target{
		Cluster: p.Cluster, Created: t.cfg.Now().UnixMilli(), Features: t.cfg.Features, MinISR: minISR,
		TokenKey: meta.Secret(t.written.Security.Tokens.Key.Reveal()),
	})
	p.image = translated.Image
	p.Refusals = append(p.Refusals, translated.Refusals...)
	p.Notes = append(p.Notes, translated.Notes...)
	if p.image != nil && hasAllLogs {
		t.matchLogs(p)
		t.checkMoves(p)
		t.orderEpochs(p, cluster)
	}

	p.pending = Pending{
		Epoch: cluster.Epoch, End: cluster.End, Voters: cluster.Voters, FromZooKeeper: p.Source == string(zooKeeper),
		WasBroker: cluster.Brokers[t.written.NodeID] != nil, Written: cluster.Written,
	}
}

func (t *Takeover) readMetadata(ctx context.Context, p *plan) (*kafkameta.Cluster, error) {
	if p.Source == string(zooKeeper) {
		patience := zooKeeperPatience
		if p.isDryRun {
			patience = 0
		}
		return t.readZooKeeper(ctx, p, patience)
	}

	dir := filepath.Join(t.written.MetadataLogDir, metadataLog)
	if !exists(t.cfg.FS, dir) {
		return nil, fmt.Errorf("%s is missing: use the same log.dirs and metadata.log.dir as Kafka", dir)
	}
	return kafkameta.ReadKRaft(t.cfg.FS, dir)
}

func (t *Takeover) readDirectory(p *plan, d directory) error {
	b := t.written
	switch {
	case !d.isFormatted && p.Source == string(zooKeeper) && !slices.Contains(b.LogDirs, d.path):
		p.dirs = append(p.dirs, &storage.KafkaDir{Path: d.path, ClusterID: p.Cluster, NodeID: b.NodeID, DirectoryID: t.cfg.NewID()})
		return nil
	case !d.isFormatted:
		return fmt.Errorf("%s has no data of Kafka: mount its disk, or add the directory after the takeover", d.path)
	case wasServed(t.cfg.FS, d.path):
		return fmt.Errorf("%s is a directory of Gregor, and other directories of this node are Kafka's", d.path)
	}

	if err := t.checkOwner(d); err != nil {
		return err
	}
	properties, _, err := readProperties(t.cfg.FS, d.path)
	if err != nil {
		return err
	}
	k, err := storage.ReadKafkaDir(t.cfg.FS, d.path, storage.KafkaReading{Properties: properties, DryRun: p.isDryRun})
	if err != nil {
		return err
	}
	p.Cluster = cmp.Or(p.Cluster, k.ClusterID)
	k.ClusterID = cmp.Or(k.ClusterID, p.Cluster)
	switch {
	case k.NodeID != b.NodeID:
		return fmt.Errorf("%s belongs to node %d, and not to node %d: set node.id=%d", d.path, k.NodeID, b.NodeID, k.NodeID)
	case k.ClusterID != p.Cluster || k.ClusterID == "":
		return fmt.Errorf("%s belongs to the cluster %q, and the metadata to the cluster %q", d.path, k.ClusterID, p.Cluster)
	}

	if !b.IsBroker || !slices.Contains(b.LogDirs, d.path) {
		k.Logs = slices.DeleteFunc(k.Logs, func(l storage.KafkaLog) bool { return !hasLogFiles(t.cfg.FS, d.path, l.Name.String()) })
	}
	p.dirs = append(p.dirs, k)
	if usage, err := t.cfg.FS.Usage(d.path); err == nil {
		p.Disks = append(p.Disks, Disk{d.path, usage})
	}
	for _, l := range k.Logs {
		p.Logs, p.Segments, p.Bytes = p.Logs+1, p.Segments+l.Segments(), p.Bytes+l.Bytes
		if l.CutBytes > 0 {
			p.notef("%s ends at offset %d, and %d bytes after that are left out, as in a restart of Kafka", l.Name, l.End, l.CutBytes)
		}
	}
	return nil
}

// checkOwner finds out without a write whether this user may link Kafka's files. Linux asks for the right to write them.
func (t *Takeover) checkOwner(d directory) error {
	f, err := t.cfg.FS.OpenRW(filepath.Join(d.path, "recovery-point-offset-checkpoint"))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return f.Close()
}

// checkQuorum makes sure that exactly one controller will found the cluster, and with the settings that the brokers had.
func (t *Takeover) checkQuorum(p *plan, c *kafkameta.Cluster) {
	b := t.written
	isOfZooKeeper := p.Source == string(zooKeeper)
	hasOthers := len(b.QuorumBootstrap) > 0
	for id := range c.Brokers {
		hasOthers = hasOthers || id != b.NodeID
	}
	for id := range c.Controllers {
		hasOthers = hasOthers || id != b.NodeID
	}

	wasBroker := func(v config.Voter) bool { return v.ID == b.NodeID || c.Brokers[v.ID] != nil }
	switch {
	case isOfZooKeeper && (hasOthers || len(b.QuorumVoters) > 0) && !slices.ContainsFunc(b.QuorumVoters, wasBroker):
		p.refusef("a cluster of several brokers needs controllers in the place of ZooKeeper: give some of Kafka's brokers " +
			"process.roles=broker,controller and a listener for controllers, and name them in controller.quorum.voters of all nodes")
	case b.IsController && hasOthers && len(c.Voters)+len(b.QuorumVoters) == 0:
		p.refusef("the cluster has other nodes, and nothing names its controllers: set controller.quorum.voters as in Kafka")
	case b.IsController && c.End == 0 && len(c.Voters) <= 1 && len(b.QuorumVoters) <= 1 && !hasOthers:
		p.refusef("the metadata log is empty, so Kafka has never run here: remove the directories, and start a new cluster")
	}

	// The controller that founds the cluster does not know the properties files of the brokers.
	written, _ := b.TopicDefault(kafkameta.MinISR)
	if minISR, _ := config.Integer(written); minISR > 1 && !b.IsController && !isOfZooKeeper && !c.HasClusterDefault(kafkameta.MinISR) {
		p.refusef("%s=%d is only in the properties of this broker, and Gregor needs it for the whole cluster: while Kafka runs, use "+
			"kafka-configs --alter --entity-type brokers --entity-default --add-config %[1]s=%[2]d", kafkameta.MinISR, minISR)
	}
}

// checkAddresses refuses the settings by which Kafka 2.8 may get its addresses. Gregor ignores them, so it would listen or
// be advertised elsewhere.
func (t *Takeover) checkAddresses(p *plan) {
	isSet := func(name string) bool {
		value, _, _ := t.cfg.Live.Settings().Written(name)
		return strings.TrimSpace(value) != ""
	}
	for _, prefix := range []string{"", "advertised."} {
		if p.Source == string(zooKeeper) && !isSet(prefix+"listeners") && (isSet(prefix+"host.name") || isSet(prefix+"port")) {
			p.refusef("Gregor does not read %[1]shost.name and %[1]sport: write %[1]slisteners=PLAINTEXT://HOST:PORT in their place", prefix)
		}
	}
}

// timestampLimit is the one setting that clients notice among those whose default has changed since Kafka 2.8.
const timestampLimit = "log.message.timestamp.after.max.ms"

func (t *Takeover) noteChangesOfKafka4(p *plan, c *kafkameta.Cluster) {
	if !t.written.IsBroker || !c.IsBeforeKafka4() {
		return
	}
	p.notef("very old clients will be refused, as since Kafka 4.0: upgrade those that use the protocol of a release before Kafka 2.1")

	_, _, isWritten := t.cfg.Live.Settings().Written(timestampLimit)
	if !isWritten && !c.HasClusterDefault(timestampLimit) {
		p.notef("records with a timestamp more than an hour in the future are refused, as since Kafka 4.0: "+
			"to accept them, set %s=%d", timestampLimit, int64(math.MaxInt64))
	}
}
