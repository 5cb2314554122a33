// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"slices"
	"strings"
)

// Before version 15, ATTACH PARTITION does not tell a running stream that a table is now published through its parent. If the
// stream has decoded an earlier change of that table, it ignores the later ones too, and nothing in the log shows that.
const attachVersion = 150000

// mayBeIgnored reports whether a table of an exact copy has got, or is, a partition that was attached and may have been written before.
func (i *incremental) mayBeIgnored(id string, old, now definition) (bool, error) {
	if !i.ExactCopy || i.facts.Version >= attachVersion {
		return false, nil
	}

	var oids []string
	if t := i.topics[i.topicOf(id, now)]; !old.isReviewed() && t.Root != 0 && !t.Listed {
		state, err := queryOne[publicationState](i.ctx, i.session, publicationQuery, i.publication)
		if state == nil || state.Everything {
			return false, err
		}
		for _, oid := range t.Ancestors {
			oids = append(oids, oidText(oid))
		}
	}
	for oid := range now.Files {
		if old.isReviewed() && old.Files[oid] == "" {
			oids = append(oids, oidText(oid))
		}
	}
	if oids == nil {
		return false, nil
	}

	pasts, err := poll[partitionPast](i.ctx, i.session, partitionsQuery, "{"+strings.Join(oids, ",")+"}")
	wasAttached := slices.ContainsFunc(pasts, func(p partitionPast) bool { return !p.BeganAsPartition })
	wasWritten := slices.ContainsFunc(pasts, func(p partitionPast) bool { return !p.IsEmpty || p.HasNewFile })
	return wasAttached && wasWritten, err
}
