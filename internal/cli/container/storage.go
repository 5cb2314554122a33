// SPDX-License-Identifier: Apache-2.0

package container

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Where each image stores records when log.dirs is not set.
const (
	apacheData    = "/tmp/kafka-logs"
	confluentData = "/var/lib/kafka/data"
	bitnamiData   = "/bitnami/kafka/data"
)

const metaFile = "/meta.properties"

func (n *node) chooseStorage() error {
	if !n.hasAny("log.dirs", "log.dir") && n.env["GREGOR_LOG_DIRS"]+n.env["GREGOR_LOG_DIR"] == "" {
		n.values["log.dirs"] = n.dataDir()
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

	n.notef("warning: this user cannot write %s, so the records are in %s and are deleted with the container", confluentData, apacheData)
	return apacheData
}

func (n *node) hasBitnamiVolume() bool { return n.isMounted("/bitnami", "/bitnami/kafka", bitnamiData) }

func (n *node) isMounted(dirs ...string) bool {
	table, _ := n.ReadFile("/proc/self/mounts") // A system without it has no containers.
	for line := range strings.Lines(string(table)) {
		fields := strings.Fields(line)
		if len(fields) > 1 && slices.Contains(dirs, fields[1]) {
			return true
		}
	}
	return false
}
