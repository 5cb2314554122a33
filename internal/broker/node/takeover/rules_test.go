// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"runtime"
	"testing"

	"gregor/internal/testing/overlay"
)

// rules has an edit that leaves out each rule of docs/architecture/takeover.md, and the package and the test that must then fail.
// The paths begin in the folder internal.
var rules = []overlay.Rule{
	{"the lock sees Kafka", "base/vfs/lock_linux.go", "err := setRecordLock(fd, unix.F_WRLCK)", "if OMITTED { return nil }\nOLD", "base/vfs TestALockExcludesKafkaAndEarlierReleases"},
	{"the data of Kafka is there", "broker/node/takeover/recognize.go", "!s.TakesOver() ||", "OMITTED || OLD", "TestATakeoverNeedsKafkasData"},
	{"no node of Kafka runs", "broker/node/takeover/takeover.go", "len(p.Running) > 0", "OLD && !OMITTED", "TestNoOtherNodeOfKafkaMayRun"},
	{"a linked file is copied", "broker/node/takeover/takeover.go", "return vfs.CopyOnWrite(t.cfg.FS)", "if !OMITTED { OLD }", "broker/node TestAClusterTakesOverWith"},
	{"a new segment begins", "broker/storage/kafka_links.go", "if err := createWith(fsys, filepath.Join(to, segment.FileName(l.End", "if OMITTED { break }\nOLD", "broker/storage TestALinkedLogHas"},
	{"the data is synced", "broker/storage/kafka_links.go", "if err := fsys.SyncFS(k.Path)", "if OMITTED { return nil }\nOLD", "broker/storage TestLinkingSyncs"},
	{"valid batches are durable", "broker/storage/kafka_links.go", "l.TopicID != ([16]byte{})", "OLD && !OMITTED", "broker/storage TestALinkedLogHas"},
	{"compaction is noted", "broker/storage/kafka_links.go", "l.compactedBelow == 0", "OLD || OMITTED", "broker/storage TestALinkedLogHas"},
	{"sparse indexes are left out", "broker/storage/kafka_links.go", "base >= l.recoveryPoint", "(OLD && !OMITTED)", "broker/storage TestOnlyTheIndexes"},
	{"old formats are refused", "broker/storage/kafka_dir.go", "!fits ||", "OMITTED || OLD", "broker/storage TestALinkedLogHas"},
	{"leader epochs rise", "broker/node/takeover/check.go", "t.orderEpochs(p, cluster)", "if !OMITTED { OLD }", "TestAnEpochAboveThatOfTheMetadata"},
	{"a lost topic id is refused", "broker/node/takeover/check_logs.go", "len(withLostID) > 0", "OLD && !OMITTED", "TestATopicWhoseID"},
	{"the newest metadata founds", "broker/quorum/discovery/takeover.go", "log, answered := logs[v.ID]", "OLD\nif OMITTED { log = &t.Log }", "broker/node TestAClusterTakesOverWith"},
	{"an empty disk founds nothing", "broker/quorum/discovery/discovery.go", "g.Kafka != nil", "OLD && !OMITTED", "broker/quorum/discovery TestOnlyTheControllerWith"},
	{"the best log leads", "broker/meta/plan/longest_log.go", "return chooseByLogEnds(", "if OMITTED && chooseByLogEnds(contenders).leader != meta.NoLeader { return contenders[0].broker }\nOLD", "broker/meta/plan TestAfterATakeoverTheCandidate"},
	{"the preferred leaders return", "broker/node/takeover/pending.go", "running < regular", "OLD && !OMITTED", "TestThePreferredLeaders"},
	{"the controllers are not of an earlier takeover", "broker/node/takeover/pending.go", "t.pending.Written >", "!OMITTED && OLD", "TestABrokerDoesNotJoin"},
	{"no start repeats the founding", "broker/node/takeover/pending.go", "path := t.metadataFile(pendingName)", "if OMITTED { return nil }\nOLD", "broker/node TestALostMetadataLogIsNot"},
}

func TestSimEachTakeoverRuleIsNeeded(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the rule of the lock is in a file for Linux")
	}
	overlay.Rules{Root: "../../..", List: rules}.Prove(t)
}
