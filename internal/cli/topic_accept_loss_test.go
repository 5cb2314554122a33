// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/assert"
)

// loseRecord damages the only copy of the record with a value, and restarts the broker.
func (r *groupRig) loseRecord(topic, value string) {
	r.t.Helper()
	segment := filepath.Join(r.folderOf(topic), "00000000000000000000.log")
	r.Stop()
	content := assert.Must(os.ReadFile(segment))
	content[bytes.Index(content, []byte(value))] ^= 1
	assert.NoError(r.t, os.WriteFile(segment, content, 0o600))
	r.Restart()
	r.await("consume "+topic, "0: ")
}

func TestALossStaysWithEveryCopyUntilItIsAccepted(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, t.TempDir())
	r.Topic("names", 1, "gregor.keys=conditional", "cleanup.policy=compact", "gregor.backup=false")
	for _, record := range []string{"bob:old", "alice:owned-by-ann", "bob:new"} {
		runSteps(t, "-b "+r.addr, []step{{line: "produce names -K :", in: record}})
	}
	r.expect("topic accept-loss names --execute", "0: no replica of names lists a loss")
	r.expect("topic accept-loss other", "1: gregor: there is no topic other")
	r.loseRecord("names", "owned-by-ann")

	r.expect("config set names --unset gregor.backup", "0: ") // An earlier upload would have saved the record.
	r.expect("backup now", "0: took point 1")
	r.expect("restore --topic names --as restored", "0: ")
	target, _ := r.newTarget()
	target.expect("link create old", "0: ")
	target.await("consume names", "0: old new$")
	target.expect("topic accept-loss names --execute", "1: .*is a mirror of link old")
	target.expect("link failover old names --yes", "0: ")

	for topic, rig := range map[string]*groupRig{"names": target, "restored": r} {
		claim := "produce " + topic + " -k alice --expect none"
		runSteps(t, "-b "+rig.addr, []step{
			{line: claim, in: "ben", status: 1, says: "lost"},
			{line: "consume " + topic + " -k bob --last 1", out: "new\n"},
			{line: "consume " + topic + " -k bob --last 2", status: 1, says: "lost"},
		})
		rig.await("doctor", "0: .*"+topic+"-0 has lost records.* offsets 1 .*gregor topic accept-loss")
		rig.expect("topic accept-loss "+topic, "0: PARTITION FIRST OFFSET LAST OFFSET 0 1 1 nothing is changed")
		rig.expect("topic accept-loss "+topic+" --execute --json", `0: .*"executed": true.*"first": 1, "last": 1`)
		rig.await("consume "+topic+" -k bob", "0: old new$")
		runSteps(t, "-b "+rig.addr, []step{{line: claim, in: "ben"}})
	}
	report := target.run("doctor")
	for _, finding := range []string{"records of names-0", "Records of names"} {
		assert.Equal(t, "after the acceptance, doctor reports "+finding, strings.Contains(report, finding), false)
	}

	r.loseRecord("restored", "new")
	r.expect("topic accept-loss restored --execute", "0: PARTITION FIRST OFFSET LAST OFFSET 0 2 2 ")
	r.await("config show restored", "0: .*gregor.accepted.losses 0:1-2 ")
	r.expect("topic create like --like restored", "0: ")
	for _, line := range []string{"config show like", "export"} {
		assert.Equal(t, line+" has the accepted losses", strings.Contains(r.run(line), "accepted.losses"), false)
	}
	r.expect("config set restored gregor.accepted.losses=all", "1: .*such as 0:1042-1050")
}

func TestOffsetsThatARestoreSkipsAreALossInACompactedTopic(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	r := newBackupRig(t, store)
	r.Topic("names", 1, "gregor.keys=conditional", "cleanup.policy=compact")
	for _, record := range []string{"alice:ann", "bob:bo"} {
		runSteps(t, "-b "+r.addr, []step{{line: "produce names -K :", in: record}})
	}
	r.expect("backup now", "0: took point 1")
	damageFirstBatch(t, objects(t, store, "/0/d/")[0])

	r.expect("restore --topic names --as copy --skip-damaged", "1: .* copy-0: offsets 0 to . are missing")
	runSteps(t, "-b "+r.addr, []step{{line: "produce copy -k alice --expect none", in: "ben", status: 1, says: "lost"}})
	r.expect("topic accept-loss copy --execute", "0: PARTITION FIRST OFFSET LAST OFFSET 0 0 ")
	r.await("consume copy -k alice", "0: ?$")
}

func TestLostOffsetsOfGroupsAreReportedUntilTheLossIsAccepted(t *testing.T) {
	t.Parallel()
	r := newBackupRig(t, t.TempDir())
	r.Topic("orders", 1)
	runSteps(t, "-b "+r.addr, []step{{line: "produce orders", in: "one"}})
	r.expect("group seek billing --topic orders --to end --execute", "0: ")
	var dir string
	for _, logs := range assert.Must(kadm.NewClient(r.client()).DescribeAllLogDirs(r.ctx, nil)) {
		dir = logs.Sorted()[0].Dir
	}

	r.Stop()
	for _, segment := range assert.Must(filepath.Glob(filepath.Join(dir, "__consumer_offsets-*", "*.log"))) {
		assert.NoError(t, os.Remove(segment))
	}
	r.Restart()
	r.await("cluster status --check", "1: .*which no replica has")

	r.expect("topic accept-loss __consumer_offsets --execute", "0: ")
	r.await("topic accept-loss __consumer_offsets", "0: no replica of __consumer_offsets lists a loss")
	r.Stop()
	r.Restart()
	r.await("cluster status --check", "0: ")
}
