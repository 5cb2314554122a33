// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"
)

// Where each image stores records when log.dirs is not set.
const (
	apacheData    = "/tmp/kafka-logs"
	confluentData = "/var/lib/kafka/data"
	bitnamiData   = "/bitnami/kafka/data"
)

// combinedData is log.dirs in the image's own defaults file.
const combinedData = "/tmp/kraft-combined-logs"

const metaFile = "/meta.properties"

// FallbackDir is where the records are if no volume can take them. While that is so, the file WarningFile has
// Settings.Warning, which gregor doctor repeats.
const (
	FallbackDir = apacheData
	WarningFile = FallbackDir + "/gregor-no-volume.txt"
)

func (n *node) chooseStorage() error {
	if !n.hasAny("log.dirs", "log.dir") && n.env["GREGOR_LOG_DIRS"]+n.env["GREGOR_LOG_DIR"] == "" {
		n.values["log.dirs"] = n.dataDir()
		n.warnWithoutVolume()
	}

	// Start scripts format the directory themselves, with an id of their own.
	stored, err := n.storedClusterID()
	if err != nil {
		return err
	}

	byDefault := DefaultClusterID
	if n.ZooKeeper != nil {
		byDefault = zooKeeperClusterID
	}
	n.ClusterID = cmp.Or(n.env["CLUSTER_ID"], stored, byDefault)
	if !clusterID().MatchString(n.ClusterID) {
		return fmt.Errorf("CLUSTER_ID=%q is no id of a cluster; gregor kafka-storage random-uuid makes one", n.ClusterID)
	}
	return nil
}

// storedClusterID returns "" for a new directory, and refuses one that this node must not use.
func (n *node) storedClusterID() (string, error) {
	dirs := slices.Concat(n.list("log.dirs"), n.list("log.dir"))
	if len(dirs) == 0 {
		return "", nil
	}

	// Formatting reports a file that cannot be read.
	_, stored, _ := n.readProperties(dirs[0] + metaFile)
	switch {
	case stored["version"] == "0":
		return "", fmt.Errorf("%s was written by Apache Kafka with ZooKeeper, which Gregor does not read: use an empty volume", dirs[0])
	case stored["cluster.id"] == zooKeeperClusterID && len(n.list(voters)) > 1:
		return "", fmt.Errorf("%s holds a cluster of one node, which cannot become one of several new voters: use an empty volume", dirs[0])
	}
	return stored["cluster.id"], nil
}

// dataDir goes by the volumes, because the variables do not tell reliably which image a file was written for.
func (n *node) dataDir() string {
	switch {
	case n.exists(apacheData + metaFile):
		return apacheData
	case n.exists(bitnamiData + metaFile):
		return bitnamiData
	case n.exists(confluentData + metaFile):
		return confluentData
	case n.hasBitnamiVolume():
		return bitnamiData
	case n.isMounted(apacheData):
		return apacheData
	case n.Writable(confluentData):
		return confluentData
	}
	return FallbackDir
}

// warnWithoutVolume also warns at later starts of the container, when dataDir has chosen the directory for its data.
func (n *node) warnWithoutVolume() {
	if n.get("log.dirs") != FallbackDir || n.isOnVolume(FallbackDir) {
		return
	}

	n.Warning = fmt.Sprintf("the records are in %s, which is on no volume, and will not survive the container", FallbackDir)
	if !n.Writable(confluentData) {
		n.Warning += ", because this user cannot write " + confluentData
	}
}

// prefersVolumeTo tells whether a volume at a usual path takes the place of the directory in the defaults file.
func (n *node) prefersVolumeTo(dir string) bool {
	if n.exists(dir + metaFile) {
		return false
	}

	// An engine mounts a volume at confluentData even if the user names none, so every choice of the user says more.
	// A mount at dir is one even if it is a tmpfs, because a directory in the host's /tmp often has that type.
	isChosen := dir != combinedData || n.isMounted(dir) || n.isOnVolume(dir)
	return n.hasBitnamiVolume() || (!isChosen && n.isMounted(confluentData, apacheData))
}

// isOnVolume tells whether a volume is mounted at a directory or at its parent. A tmpfs does not outlive the container.
func (n *node) isOnVolume(dir string) bool {
	return slices.ContainsFunc(n.mounts(), func(m mount) bool {
		return m.kind != "tmpfs" && m.dir != "/" && (m.dir == dir || m.dir == path.Dir(dir))
	})
}

func (n *node) hasBitnamiVolume() bool { return n.isMounted("/bitnami", "/bitnami/kafka", bitnamiData) }

func (n *node) isMounted(dirs ...string) bool {
	return slices.ContainsFunc(n.mounts(), func(m mount) bool { return slices.Contains(dirs, m.dir) })
}

// mount is a mount point and the type of its file system.
type mount struct{ dir, kind string }

func (n *node) mounts() (all []mount) {
	table, _ := n.ReadFile("/proc/self/mounts") // A system without it has no containers.
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 2 {
			all = append(all, mount{fields[1], fields[2]})
		}
	}
	return all
}
