// SPDX-License-Identifier: Apache-2.0

package config

import (
	"cmp"
	"slices"
)

// brokerTable holds the properties of brokers and controllers, in the order of their names.
var brokerTable = byName(nodeRows, networkRows, logRows, replicationRows, quorumRows, txnRows, groupRows, shareRows, streamsRows,
	remoteRows, tierRows, backupRows, securityRows, auditRows, saslRows, tlsRows, gregorRows, linkRows, foundingRows, takeoverRows)

func byName(parts ...[]Property) []Property {
	rows := slices.Concat(parts...)
	slices.SortFunc(rows, func(a, b Property) int { return cmp.Compare(a.Name, b.Name) })
	return rows
}
