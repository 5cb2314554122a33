// SPDX-License-Identifier: Apache-2.0

package api

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

// isOfNodes tells whether only brokers and controllers send a request.
func isOfNodes(key kmsg.Key) bool {
	switch key {
	case kmsg.WriteTxnMarkers, kmsg.InitializeShareGroupState, kmsg.ReadShareGroupState, kmsg.WriteShareGroupState,
		kmsg.DeleteShareGroupState, kmsg.ReadShareGroupStateSummary:
		return true
	default:
		return accessOf(key).Listeners == nodeListeners
	}
}

// changesCluster tells whether a request is an administrator's change, which waits until it is carried out.
func changesCluster(key kmsg.Key) bool {
	switch key {
	case kmsg.CreateTopics, kmsg.DeleteTopics, kmsg.CreatePartitions, kmsg.DeleteRecords, kmsg.DeleteGroups, kmsg.OffsetDelete,
		kmsg.AlterShareGroupOffsets, kmsg.DeleteShareGroupOffsets, kmsg.AlterConfigs, kmsg.IncrementalAlterConfigs,
		kmsg.AlterReplicaLogDirs, kmsg.AlterPartitionAssignments, kmsg.ElectLeaders, kmsg.CreateACLs, kmsg.DeleteACLs,
		kmsg.AlterClientQuotas, kmsg.AlterUserSCRAMCredentials, kmsg.CreateDelegationToken, kmsg.RenewDelegationToken,
		kmsg.ExpireDelegationToken, kmsg.UpdateFeatures, kmsg.UnregisterBroker, kmsg.UnregisterController, kmsg.AddRaftVoter,
		kmsg.RemoveRaftVoter:
		return true
	default:
		return false
	}
}

// keepIfPrivileged keeps a provisional connection open if its request shows that it is of a node or an administrator.
func (c *Call) keepIfPrivileged() {
	if !c.Conn.IsProvisional() {
		return
	}

	key := kmsg.Key(c.Key)
	switch {
	case isOfNodes(key):
		c.keepIfMay(acl.ClusterAction)
	case changesCluster(key):
		c.keepIfMay(acl.Alter)
	case key == kmsg.DescribeLogDirs: // It carries the calls of doctor and the console.
		c.keepIfMay(acl.Describe)
	}
}

func (c *Call) keepIfMay(op acl.Operation) {
	if c.Conn.IsProvisional() && c.rights.Quiet().May(acl.Cluster, op, acl.ClusterName) {
		c.Conn.Keep()
	}
}
