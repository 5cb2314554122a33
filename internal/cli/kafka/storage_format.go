// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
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
	if len(n.roles) == 0 {
		return java.Failf("process.roles is not set: only nodes in KRaft mode can be formatted.")
	}
	name := newestFormat()
	levels := map[string]int{}
	for _, arg := range ns.List("feature") {
		f, num, ok := strings.Cut(arg, "=")
		level, err := strconv.ParseInt(strings.TrimSpace(num), 10, 16)
		if !ok || err != nil {
			return java.Failf("Can't parse feature=level string %s", arg)
		}
		levels[strings.TrimSpace(f)] = int(level)
	}
	if ns.Has("release_version") {
		name = ns.Get("release_version")
		if _, both := levels["metadata.version"]; both {
			return java.Failf("Use --release-version instead of --feature metadata.version=X to avoid ambiguity.")
		}
	}
	rel, err := findRelease(name)
	if err != nil {
		return java.Failf("%s", err)
	}
	if l, ok := levels["metadata.version"]; ok {
		i := slices.IndexFunc(releases, func(r release) bool { return r.level == l })
		if i < 0 {
			return java.Failf("No MetadataVersion with feature level %d", l)
		}
		rel = releases[i]
	}
	if stable, _ := findRelease(latestRelease); rel.level > stable.level {
		return java.Failf("metadata.version %s is not yet stable.", rel.name)
	}
	controller := slices.Contains(n.roles, "controller")
	standalone, joins, initial := ns.On("standalone"), ns.On("no_initial_controllers"), ns.Get("initial_controllers")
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
	features, left, err := initialLevels(rel, levels, n.voters == "")
	if err != nil {
		return err
	}
	users, err := foundingUsers(ns.List("add_scram"))
	if err != nil {
		return err
	}
	if level := features[meta.GregorVersion]; len(users) > 0 && level < meta.SecurityLevel {
		return java.Failf("--add-scram needs %s %d, and not %d.", meta.GregorVersion, meta.SecurityLevel, level)
	}
	voters, err := parseVoters(initial, n.controllerListener())
	if err != nil {
		return java.Failf("%s", err)
	}
	cluster := ns.Get("cluster_id")
	if strings.ContainsFunc(cluster, func(r rune) bool { return r < ' ' || r == '\\' }) || strings.TrimSpace(cluster) != cluster {
		// Differs from Kafka: it takes any text, which a tool that reads the file's lines would misread.
		return java.Failf("Cluster ID %q must not have line ends, backslashes, or spaces around it. `kafka-storage random-uuid` makes one.", cluster)
	}
	var fresh []string
	for _, dir := range n.dirs {
		meta, err := loadProperties(existing(filepath.Join(dir, metaFile)))
		if err != nil {
			return err
		}
		switch {
		case len(meta) == 0:
			fresh = append(fresh, dir)
		case meta["cluster.id"] != cluster:
			return java.Failf("Invalid cluster.id in: %s. Expected %s, but read %s", filepath.Join(dir, metaFile), cluster, meta["cluster.id"])
		case meta["node.id"] != strconv.Itoa(n.id):
			return java.Failf("Stored node id %s doesn't match previous node id %d in: %s", meta["node.id"], n.id, filepath.Join(dir, metaFile))
		case !ns.On("ignore_formatted"):
			return java.Failf("Log directory %s is already formatted. Use --ignore-formatted to ignore this directory and format the others.", dir)
		}
	}
	if len(fresh) == 0 {
		e.println("All of the log directories are already formatted.")
		return nil
	}
	if len(left) > 0 {
		e.printf("Left out, because this program does not know them: %s\n", strings.Join(left, ", "))
	}
	e.println("Bootstrap metadata: " + bootstrapText(features))
	for _, dir := range fresh {
		id, kind := java.RandomUUID(), "data directory"
		if dir == n.metadataDir {
			own := slices.IndexFunc(voters, func(v quorum.Voter) bool { return int(v.ID) == n.id })
			switch {
			case standalone:
				kind = "dynamic metadata voter directory"
				self, err := n.asVoter(id)
				if err != nil {
					return java.Failf("%s", err)
				}
				voters = []quorum.Voter{self}
			case own >= 0:
				kind, id = "dynamic metadata voter directory", voters[own].Directory
			case initial != "":
				kind = "dynamic metadata directory"
			default:
				kind = "metadata directory"
			}
		}
		e.printf("Formatting %s %s with metadata.version %s.\n", kind, dir, rel.name)
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return java.Failf("%s", err)
		}
		text := fmt.Sprintf("#\nversion=1\ncluster.id=%s\nnode.id=%d\ndirectory.id=%s\n", cluster, n.id, java.UUIDText(id))
		if err := writeMeta(dir, text); err != nil {
			return java.Failf("Error while writing meta.properties file %s: %s", dir, err)
		}
		if dir == n.metadataDir && controller {
			if err := quorum.WriteLevels(vfs.OS(), filepath.Join(dir, config.MetadataTopic+"-0"), features); err != nil {
				return java.Failf("Error while formatting %s: %s", dir, err)
			}
			if err := writeUsers(filepath.Join(dir, config.MetadataTopic+"-0"), users); err != nil {
				return java.Failf("Error while formatting %s: %s", dir, err)
			}
			f := quorum.Bootstrap{Node: int32(n.id), Directory: id, Cluster: cluster, Voters: voters}
			if err := quorum.Format(vfs.OS(), filepath.Join(dir, config.MetadataTopic+"-0"), f); err != nil {
				return java.Failf("Error while formatting %s: %s", dir, err)
			}
		}
	}
	return nil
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

// parseVoters reads id@host:port:directory words; the endpoints are of the
// listener named.
func parseVoters(s, listener string) (out []quorum.Voter, err error) {
	if s == "" {
		return nil, nil
	}
	for _, w := range strings.Split(s, ",") {
		w = strings.TrimSpace(w)
		id, rest, ok := strings.Cut(w, "@")
		n, err := strconv.ParseInt(id, 10, 32)
		if !ok || err != nil || n < 0 {
			return nil, fmt.Errorf("Failed to parse node id in dynamic voter string %s: expected id@host:port:directory", w)
		}
		i := strings.LastIndex(rest, ":")
		if i < 0 || !strings.Contains(rest[:i], ":") {
			return nil, fmt.Errorf("No directory id found in dynamic voter string %s: expected id@host:port:directory", w)
		}
		dir, err := java.ParseUUID(rest[i+1:])
		if err != nil {
			return nil, fmt.Errorf("Failed to parse directory id in dynamic voter string %s: %w", w, err)
		}
		e, err := parseAddr(listener, rest[:i])
		if err != nil {
			return nil, fmt.Errorf("Failed to parse host and port in dynamic voter string %s: %w", w, err)
		}
		out = append(out, quorum.Voter{ID: int32(n), Directory: dir, Endpoints: []meta.Endpoint{e}})
	}
	if err := quorum.CheckVoters(out); err != nil {
		return nil, fmt.Errorf("The initial controllers cannot be: %w", err)
	}
	return out, nil
}

func parseAddr(listener, addr string) (meta.Endpoint, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return meta.Endpoint{}, err
	}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return meta.Endpoint{}, err
	}
	return meta.Endpoint{Listener: listener, Host: host, Port: uint16(n)}, nil
}

// controllerListener is the listener by which controllers are reached.
func (n nodeConf) controllerListener() string {
	if len(n.controllers) > 0 {
		return strings.ToUpper(n.controllers[0])
	}
	name, _, _ := strings.Cut(first(n.listeners), "://")
	return strings.ToUpper(strings.TrimSpace(name))
}

func first(l []string) string {
	if len(l) == 0 {
		return ""
	}
	return l[0]
}

// asVoter is this node as a voter, by what it advertises.
func (n nodeConf) asVoter(dir [16]byte) (quorum.Voter, error) {
	v := quorum.Voter{ID: int32(n.id), Directory: dir}
	name := n.controllerListener()
	for _, l := range append(slices.Clone(n.advertised), n.listeners...) {
		listener, addr, ok := strings.Cut(l, "://")
		if !ok || !strings.EqualFold(strings.TrimSpace(listener), name) {
			continue
		}
		e, err := parseAddr(name, addr)
		if err != nil {
			return v, fmt.Errorf("The controller listener %s cannot be read: %w", l, err)
		}
		if ip := net.ParseIP(e.Host); e.Host == "" || ip != nil && ip.IsUnspecified() {
			if e.Host, err = os.Hostname(); err != nil {
				e.Host = "localhost"
			}
		}
		v.Endpoints = []meta.Endpoint{e}
		return v, nil
	}
	return v, nil // the node says where it is when it starts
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
