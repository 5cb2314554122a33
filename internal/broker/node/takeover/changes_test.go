// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"strings"
	"testing"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/quorum"
	"gregor/internal/testing/assert"
	k "gregor/internal/testing/kafkadir"
)

func TestGoingBackListsWhatItDiscards(t *testing.T) {
	mem, a, _ := kafkaNode(t)
	a.Metadata(1, k.AllowRead(1, "bob", "orders"), k.TopicSetting("orders", "retention.ms", "1000"))
	node := startAndJoin(t, mem)
	discarded := func() []string { return changesSince(mem, survey(mem, bothPaths)) }
	if lines := discarded(); len(lines) != 1 || !strings.HasPrefix(lines[0], "unknown changes of topics") {
		t.Errorf("without a metadata log the list is %q, want that the changes are unknown", lines)
	}

	// The cluster has lost the ACL, and has another retention and a new user.
	loader, longer, key := meta.NewLoader(0), "2000", make(meta.Secret, 32)
	for record := range assert.Must(node.Image()).Records() {
		switch r := record.(type) {
		case meta.ACLRecord:
		case meta.ConfigRecord:
			if r.Key == "retention.ms" {
				r.Value = &longer
			}
			assert.NoError(t, loader.Add(r))
		default:
			assert.NoError(t, loader.Add(r))
		}
	}
	assert.NoError(t, loader.Add(meta.ScramRecord{
		ScramUser: meta.ScramUser{Name: "ann", Mechanism: 1},
		Scram:     meta.Scram{Salt: key, StoredKey: key, ServerKey: key, Iterations: 4096},
	}))
	self := quorum.Voter{ID: 1, Directory: meta.UUID{9}}
	first := quorum.Bootstrap{Node: self.ID, Directory: self.Directory, Cluster: k.Cluster, Voters: []quorum.Voter{self}}
	assert.NoError(t, (&quorum.Salvage{Image: loader.Image()}).Restore(mem, "/a/"+HomeName+"/"+metadataLog, first))
	(&k.Dir{T: t, FS: mem, Path: "/b/" + HomeName}).Records("orders-1", 10, 10, 13, 1, "v")

	assert.Equal(t, "the list", discarded(), []string{
		"new records in orders: 3",
		"changed settings: orders retention.ms",
		"deletion of ACLs: ALLOW User:bob READ on TOPIC orders",
		"new passwords: ann (SCRAM-SHA-256)",
	})
}
