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

	n.ClusterID = n.env["CLUSTER_ID"]
	if dirs := slices.Concat(n.list("log.dirs"), n.list("log.dir")); n.ClusterID == "" && len(dirs) > 0 {
		// Start scripts format the directory themselves, with an id of their own.
		_, stored, err := n.readProperties(dirs[0] + metaFile)
		if err != nil {
			return err
		}
		n.ClusterID = stored["cluster.id"]
	}

	n.ClusterID = cmp.Or(n.ClusterID, DefaultClusterID)
	if !clusterID.MatchString(n.ClusterID) {
		return fmt.Errorf("CLUSTER_ID=%q is no id of a cluster; gregor kafka-storage random-uuid makes one", n.ClusterID)
	}
	return nil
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
