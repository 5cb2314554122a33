// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"fmt"
	"path"
	"slices"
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

// takenOverFile is in a directory of Kafka that Gregor has taken over.
const takenOverFile = "/gregor.data" + metaFile

// An engine mounts an anonymous volume at confluentData, which hides that part of a user's volume at confluentParent.
// The records then go to a directory beside it.
const (
	confluentParent = "/var/lib/kafka"
	besideData      = confluentParent + "/records"
)

func (n *node) chooseStorage() error {
	if !n.hasAny("log.dirs", "log.dir") && n.env["GREGOR_LOG_DIRS"]+n.env["GREGOR_LOG_DIR"] == "" {
		n.values["log.dirs"] = n.dataDir()
		n.choseDir, n.unwritable = true, n.unwritableVolume()
		if dir := n.values["log.dirs"]; n.mounts.holding(dir).isAnonymous() {
			n.notef("%s is an anonymous volume, which the next docker run does not get; records that you need belong on a named volume", dir)
		}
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
	if n.ClusterID != stored && !clusterID().MatchString(n.ClusterID) {
		return fmt.Errorf("CLUSTER_ID=%q is not a cluster id; gregor kafka-storage random-uuid makes one", n.ClusterID)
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
	isTakenOver := n.exists(dirs[0] + takenOverFile)
	storedID := cmp.Or(stored["broker.id"], stored["node.id"])
	if n.hasGeneratedID && storedID != "" && (isTakenOver || n.takesOver()) {
		n.values["node.id"] = storedID
	}

	switch {
	case stored["version"] == "0" && !isTakenOver && !n.takesOver():
		return "", fmt.Errorf("%s was written by Apache Kafka with ZooKeeper: take its data over with GREGOR_KAFKA_TAKEOVER=true "+
			"(docs/guide/takeover.md), or use an empty volume", dirs[0])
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
	case n.exists(besideData + metaFile):
		return besideData
	case n.hasBitnamiVolume():
		return bitnamiData
	case n.mounts.hasAny(apacheData):
		return apacheData
	case n.usesCombinedVolume():
		return combinedData
	case n.hasParentVolume() && n.Writable(confluentParent):
		return besideData
	case n.Writable(confluentData):
		return confluentData
	case !n.Writable(path.Dir(apacheData)):
		return confluentData // The start fails, and its message names the volume.
	}
	return apacheData
}

// usesCombinedVolume tells whether a volume at combinedData has a node's data, or is the only one that can take it.
// The records of a container without settings are thus found again after the user has added a listener or a node id.
func (n *node) usesCombinedVolume() bool {
	if !n.mounts.holding(combinedData).isDurable() || !n.Writable(combinedData) {
		return false
	}
	return n.exists(combinedData+metaFile) || (n.mounts.hasAny(combinedData) && !n.mounts.holding(confluentData).isDurable())
}

// hasParentVolume tells whether the user has mounted a volume at confluentParent, in which confluentData is hidden or missing.
func (n *node) hasParentVolume() bool {
	if !n.mounts.holding(confluentParent).isDurable() {
		return false
	}
	return n.mounts.holding(confluentData).isAnonymous() || (!n.mounts.hasAny(confluentData) && !n.exists(confluentData))
}

// unwritableVolume returns the directory that dataDir passes over for lack of permission, or "".
func (n *node) unwritableVolume() string {
	dir := confluentData
	if n.hasParentVolume() {
		dir = confluentParent
	}
	if n.Writable(dir) {
		return ""
	}
	return dir
}

// prefersVolumeTo tells whether a volume at a usual path takes the place of the directory in the defaults file.
func (n *node) prefersVolumeTo(dir string) bool {
	if n.exists(dir + metaFile) {
		return false
	}

	// An engine mounts a volume at confluentData even if the user names none, so every choice of the user says more.
	m := n.mounts.holding(dir)
	isChosen := dir != combinedData || m.dir == dir || m.isDurable() || m.isAnonymous()
	return n.hasBitnamiVolume() || (!isChosen && n.mounts.hasAny(confluentData, confluentParent, apacheData))
}

func (n *node) hasBitnamiVolume() bool {
	return n.mounts.hasAny("/bitnami", "/bitnami/kafka", bitnamiData)
}
