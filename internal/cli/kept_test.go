// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/broker/brokertest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
)

// addLogins gives a node of threeConfs an authorizer and a SASL listener, and returns that listener's address.
func addLogins(t *testing.T, conf string) string {
	addr := assert.Must(freeport.Addr())
	withListener := strings.NewReplacer("listeners=", "listeners=USERS://"+addr+",", "protocol.map=", "protocol.map=USERS:SASL_PLAINTEXT,")
	properties := withListener.Replace(string(assert.Must(os.ReadFile(conf)))) + `sasl.enabled.mechanisms=SCRAM-SHA-512
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:ANONYMOUS
`
	assert.NoError(t, os.WriteFile(conf, []byte(properties), 0o600))
	return addr
}

// TestKeptLogs rebuilds the quorum from a controller that has missed two topics and a partition.
func TestKeptLogs(t *testing.T) {
	t.Parallel()
	addrs, confs := threeConfs(t)
	var saslAddrs []string
	for _, conf := range confs {
		saslAddrs = append(saslAddrs, addLogins(t, conf))
	}
	stops := startNodes(t, confs...)
	local, user := terminal{t, nil}, terminal{t, []string{"-b", addrs[0]}}
	data := func(i int) string { return filepath.Join(filepath.Dir(confs[i]), "data") }
	user.expect("operator-password\n", "user add operator", 0, "added")
	user.expect("", "acl add operator alter --cluster", 0, "")
	user.expect("", "topic create reused grown -p 1", 0, "created")
	assert.NoError(t, stops[2]())

	user.expect("", "topic delete reused", 0, "deleted")
	user.expect("", "topic create reused junk -p 1 -c min.insync.replicas=1", 0, "created")
	user.expect("a\nb\n", "produce reused", 0, "")
	local.expect("", "kafka-topics --alter --topic grown --partitions 2 --replica-assignment 1:2:3,1:2:3 --bootstrap-server "+addrs[0], 0, "")
	user.expect("c\n", "produce grown -p 1", 0, "")
	local.expect("", "cluster repair-metadata --dry-run "+data(0), 0, "topics 3")
	for i := range 2 {
		assert.NoError(t, stops[i]())
		assert.NoError(t, os.Rename(filepath.Join(data(i), "__cluster_metadata-0"), filepath.Join(data(i), "old")))
	}
	local.expect("", "cluster repair-metadata --only-controller "+data(2), 0, "topics 2, changes lost: unknown")
	startNodes(t, confs...)
	await.Until(t, "all brokers answer", func() (bool, string) {
		out, status := runLine(t, "cluster kept list -b "+addrs[0])
		return status == 0, out
	})

	user.expect("", "cluster kept adopt missing", 1, "no broker is known to keep")
	user.expect("", "cluster kept adopt reused", 1, "choose a name with --as")
	user.expect("", "cluster kept adopt reused --as bad/name", 1, "bad/name")
	user.expect("", "cluster kept adopt reused --as back -c retention.ms=30d", 0, "back has its kept logs again, in partitions 0")
	assert.Equal(t, "records of back", user.expect("", "consume back", 0, ""), "a\nb\n")
	user.expect("", "config show back", 0, "retention.ms 2592000000")

	// The partition is added again by mistake, and gets a record.
	local.expect("", "kafka-topics --alter --topic grown --partitions 2 --bootstrap-server "+addrs[0], 0, "")
	user.expect("d\n", "produce grown -p 1", 0, "")
	user.expect("", "cluster kept adopt grown", 1, "partitions 1 of grown have records of their own")
	user.expect("", "config set grown gregor.protected=true", 0, "changed")
	user.expect("", "cluster kept adopt grown --replace", 1, "is protected")
	user.expect("", "config set grown gregor.protected=false", 0, "changed")
	loggedIn(t, saslAddrs[0], "operator", "operator-password").expect("", "cluster kept adopt grown --replace", 1, "Describe permission")
	user.expect("", "cluster kept adopt grown --replace", 0, "in partitions 1")
	assert.Equal(t, "records of grown", user.expect("", "consume grown", 0, ""), "c\n")
	user.expect("", "cluster kept list", 0, "grown")

	user.expect("", "cluster kept discard junk", 0, "nothing is changed")
	user.expect("", "cluster kept discard junk --execute", 0, "junk")
	user.expect("", "cluster kept discard junk", 1, "no broker is known to keep")
}

func TestProtectedTopic(t *testing.T) {
	t.Parallel()
	addr := brokertest.Start(t).Addr()
	local, user := terminal{t, nil}, terminal{t, []string{"-b", addr}}
	offsets := filepath.Join(t.TempDir(), "offsets.json")
	assert.NoError(t, os.WriteFile(offsets, []byte(`{"version":1,"partitions":[{"topic":"a","partition":0,"offset":1}]}`), 0o600))
	user.expect("", "topic create a -p 1 -c gregor.protected=true", 0, "created a")
	user.expect("x\n", "produce a", 0, "")

	const unset = "config set a --unset gregor.protected"
	user.expect("", "topic delete a", 1, unset)
	user.expect("", "topic trim a --before end --execute", 1, unset)
	user.expect("", "config set a retention.ms=1s", 1, unset)
	user.expect("", "config set brokers log.cleanup.policy=compact", 1, "Give the topic its own cleanup.policy")
	user.expect("", "config set brokers log.retention.ms=1000", 0, "changed")
	user.expect("", "config show a --all", 0, "retention.ms -1")
	user.expect("", "config set brokers --unset log.retention.ms", 0, "changed")
	user.expect("", "config set a gregor.protected=maybe", 1, "gregor.protected")
	local.expect("", "kafka-topics --delete --topic a --bootstrap-server "+addr, 1, unset)
	local.expect("", "kafka-delete-records --offset-json-file "+offsets+" --bootstrap-server "+addr, 0, "PolicyViolationException")
	assert.Equal(t, "records", user.expect("", "consume a", 0, ""), "x\n")

	user.expect("", unset, 0, "changed")
	user.expect("", "topic trim a --before end --execute", 0, "")
	user.expect("", "topic delete a", 0, "deleted a")
}
