// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/node/takeover"
	"gregor/internal/broker/quorum"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/config"
)

// storageFormat writes meta.properties into each directory, as Kafka does, and
// into the metadata directory how the cluster begins.
//
// Differs from Kafka: that is files of the quorum's own, no bootstrap.checkpoint
// and no snapshot of the voters, because the metadata log is not Kafka's.
func storageFormat(e *Env, ns *java.Namespace, n nodeConf) error {
	f, err := planFormat(ns, n)
	if err != nil {
		return err
	}
	fresh, err := f.freshDirs(ns.On("ignore_formatted"))
	if err != nil {
		return err
	}
	if len(fresh) == 0 {
		e.println("All of the log directories are already formatted.")
		return nil
	}
	if err := takeover.Refuse(vfs.OS(), n.dirs); err != nil {
		return java.Failf("%s", err)
	}
	if len(f.unknown) > 0 {
		e.printf("Left out, because this program does not know them: %s\n", strings.Join(f.unknown, ", "))
	}
	e.println("Bootstrap metadata: " + bootstrapText(f.features))
	for _, dir := range fresh {
		if err := f.formatDir(e, dir); err != nil {
			return err
		}
	}
	return nil
}

// formatPlan is a checked command line of kafka-storage format. Nothing is written before it is complete.
type formatPlan struct {
	node       nodeConf
	cluster    string
	release    release
	features   map[string]int16
	unknown    []string // the features that were asked for, and that only Kafka has
	users      []meta.ScramRecord
	voters     []quorum.Voter // of --initial-controllers
	standalone bool
}

func planFormat(ns *java.Namespace, n nodeConf) (*formatPlan, error) {
	if len(n.roles) == 0 {
		return nil, java.Failf("process.roles is not set: only nodes in KRaft mode can be formatted.")
	}
	levels, err := parseLevels(ns.List("feature"))
	if err != nil {
		return nil, err
	}
	rel, err := chooseRelease(ns, levels)
	if err != nil {
		return nil, err
	}
	if err := checkQuorumFlags(ns, n); err != nil {
		return nil, err
	}
	features, left, err := initialLevels(rel, levels, n.voters == "")
	if err != nil {
		return nil, err
	}
	users, err := foundingUsers(ns.List("add_scram"))
	if err != nil {
		return nil, err
	}
	voters, err := parseVoters(ns.Get("initial_controllers"), n.controllerListener())
	if err != nil {
		return nil, java.Failf("%s", err)
	}
	cluster := ns.Get("cluster_id")
	if strings.ContainsFunc(cluster, func(r rune) bool { return r < ' ' || r == '\\' }) || strings.TrimSpace(cluster) != cluster {
		// Differs from Kafka: it takes any text, which a tool that reads the file's lines would misread.
		return nil, java.Failf("Cluster ID %q must not have line ends, backslashes, or spaces around it. `kafka-storage random-uuid` makes one.", cluster)
	}
	return &formatPlan{
		node: n, cluster: cluster, release: rel, features: features, unknown: left,
		users: users, voters: voters, standalone: ns.On("standalone"),
	}, nil
}

// parseLevels reads the values of --feature.
func parseLevels(args []string) (map[string]int, error) {
	levels := map[string]int{}
	for _, arg := range args {
		f, num, ok := strings.Cut(arg, "=")
		level, err := strconv.ParseInt(strings.TrimSpace(num), 10, 16)
		if !ok || err != nil {
			return nil, java.Failf("Can't parse feature=level string %s", arg)
		}
		levels[strings.TrimSpace(f)] = int(level)
	}
	return levels, nil
}

// chooseRelease returns the release of --release-version or of the feature metadata.version, or else the newest.
func chooseRelease(ns *java.Namespace, levels map[string]int) (release, error) {
	name := newestFormat()
	if ns.Has("release_version") {
		name = ns.Get("release_version")
		if _, both := levels["metadata.version"]; both {
			return release{}, java.Failf("Use --release-version instead of --feature metadata.version=X to avoid ambiguity.")
		}
	}
	rel, err := findRelease(name)
	if err != nil {
		return release{}, java.Failf("%s", err)
	}
	if l, ok := levels["metadata.version"]; ok {
		i := slices.IndexFunc(releases, func(r release) bool { return r.level == l })
		if i < 0 {
			return release{}, java.Failf("No MetadataVersion with feature level %d", l)
		}
		rel = releases[i]
	}
	if stable, _ := findRelease(latestRelease); rel.level > stable.level {
		return release{}, java.Failf("metadata.version %s is not yet stable.", rel.name)
	}
	return rel, nil
}

// checkQuorumFlags checks that the flags and controller.quorum.voters say in one way how the quorum begins.
func checkQuorumFlags(ns *java.Namespace, n nodeConf) error {
	controller := slices.Contains(n.roles, "controller")
	standalone := ns.On("standalone")
	joins := ns.On("no_initial_controllers")
	initial := ns.Get("initial_controllers")
	switch {
	case n.voters != "" && (standalone || initial != ""):
		return java.Failf("You cannot specify controller.quorum.voters and format the node with --initial-controllers or --standalone. If you want to use dynamic quorum, please remove controller.quorum.voters and specify controller.quorum.bootstrap.servers instead.")
	case initial != "" && !controller:
		return java.Failf("You can only use --initial-controllers on a controller.")
	case standalone && !controller:
		return java.Failf("You can only use --standalone on a controller.")
	case !joins && controller && n.voters == "" && !standalone && initial == "":
		return java.Failf("Because controller.quorum.voters is not set on this controller, you must specify one of the following: --standalone, --initial-controllers, or --no-initial-controllers.")
	}
	return nil
}

// freshDirs returns the directories that are not formatted, and checks that the others belong to this node.
func (f *formatPlan) freshDirs(ignoreFormatted bool) ([]string, error) {
	var fresh []string
	for _, dir := range f.node.dirs {
		path := filepath.Join(dir, metaFile)
		stored, err := loadProperties(existing(path))
		if err != nil {
			return nil, err
		}
		switch {
		case len(stored) == 0:
			fresh = append(fresh, dir)
		case stored["cluster.id"] != f.cluster:
			return nil, java.Failf("Invalid cluster.id in: %s. Expected %s, but read %s", path, f.cluster, stored["cluster.id"])
		case stored["node.id"] != strconv.Itoa(f.node.id):
			return nil, java.Failf("Stored node id %s doesn't match previous node id %d in: %s", stored["node.id"], f.node.id, path)
		case !ignoreFormatted:
			return nil, java.Failf("Log directory %s is already formatted. Use --ignore-formatted to ignore this directory and format the others.", dir)
		}
	}
	return fresh, nil
}

func (f *formatPlan) formatDir(e *Env, dir string) error {
	start := quorum.Bootstrap{Node: int32(f.node.id), Directory: java.RandomUUID(), Cluster: f.cluster, Voters: f.voters}
	own := slices.IndexFunc(f.voters, func(v quorum.Voter) bool { return v.ID == start.Node })
	kind := "metadata directory"
	switch {
	case dir != f.node.metadataDir:
		kind = "data directory"
	case f.standalone:
		kind = "dynamic metadata voter directory"
		self, err := f.node.asVoter(start.Directory)
		if err != nil {
			return java.Failf("%s", err)
		}
		start.Voters = []quorum.Voter{self}
	case own >= 0:
		kind = "dynamic metadata voter directory"
		start.Directory = f.voters[own].Directory
	case len(f.voters) > 0:
		kind = "dynamic metadata directory"
	}
	e.printf("Formatting %s %s with metadata.version %s.\n", kind, dir, f.release.name)
	if err := f.makeDir(filepath.Clean(dir)); err != nil {
		return java.Failf("%s", err)
	}
	text := fmt.Sprintf("#\nversion=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n", f.cluster, f.node.id, java.UUIDText(start.Directory))
	if err := writeMeta(dir, text); err != nil {
		return java.Failf("Error while writing meta.properties file %s: %s", dir, err)
	}
	if dir != f.node.metadataDir || !slices.Contains(f.node.roles, "controller") {
		return nil
	}
	if err := f.formatQuorum(filepath.Join(dir, config.MetadataTopic+"-0"), start); err != nil {
		return java.Failf("Error while formatting %s: %s", dir, err)
	}
	return nil
}

func (f *formatPlan) makeDir(dir string) error {
	if f.node.secured {
		return vfs.MkdirPrivate(vfs.OS(), dir)
	}
	return os.MkdirAll(dir, 0o755)
}

// formatQuorum writes the levels, the users and the voters with which the cluster begins.
func (f *formatPlan) formatQuorum(dir string, start quorum.Bootstrap) error {
	if err := quorum.WriteLevels(vfs.OS(), dir, f.features); err != nil {
		return err
	}
	if err := writeUsers(dir, f.users); err != nil {
		return err
	}
	return quorum.Format(vfs.OS(), dir, start)
}

// writeUsers writes the credentials that the cluster begins with, readable by the owner only.
func writeUsers(dir string, users []meta.ScramRecord) error {
	if len(users) == 0 {
		return nil
	}
	if err := quorum.WriteUsers(vfs.OS(), dir, users); err != nil {
		return err
	}
	return os.Chmod(filepath.Join(dir, quorum.UsersFile), 0o600)
}

// writeMeta replaces meta.properties whole or not at all.
func writeMeta(dir, text string) error {
	path := filepath.Join(dir, metaFile)
	f, err := os.Create(path + ".tmp")
	if err != nil {
		return err
	}
	defer os.Remove(path + ".tmp")
	if _, err := f.WriteString(text); err != nil {
		f.Close()
		return err
	}
	if err := f.Sync(); err != nil {
		f.Close()
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(path+".tmp", path)
}

// bootstrapText draws the records that Kafka would start its metadata with.
func bootstrapText(levels map[string]int16) string {
	record := func(name string) string {
		return fmt.Sprintf("ApiMessageAndVersion(FeatureLevelRecord(name='%s', featureLevel=%d) at version 0)", name, levels[name])
	}
	words := []string{record(meta.MetadataVersion)}
	for _, name := range slices.Sorted(maps.Keys(levels)) {
		if name != "kraft.version" && name != meta.MetadataVersion && levels[name] > 0 {
			words = append(words, record(name))
		}
	}
	return fmt.Sprintf("BootstrapMetadata(records=[%s], metadataVersionLevel=%d, source=format command)", strings.Join(words, ", "), levels[meta.MetadataVersion])
}
