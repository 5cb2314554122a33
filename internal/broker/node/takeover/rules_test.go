// SPDX-License-Identifier: Apache-2.0

package takeover

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/overlay"
	"gregor/internal/testing/seeds"
)

// internalFolder is where the paths of this file begin.
const internalFolder = "../../.."

// rules has an edit that leaves out each rule of docs/architecture/takeover.md, and the package and the test that must then fail.
// In the new text, OLD stands for the old text, and OMITTED is true while the rule is left out.
var rules = []struct{ name, file, old, new, test string }{
	{"the lock sees Kafka", "base/vfs/lock_linux.go", "err := setRecordLock(fd, unix.F_WRLCK)", "if OMITTED { return nil }\nOLD", "vfs TestALockExcludesKafkaAndEarlierReleases"},
	{"the data of Kafka is there", "broker/node/takeover/recognize.go", "!s.TakesOver() ||", "OMITTED || OLD", "takeover TestATakeoverNeedsKafkasData"},
	{"no node of Kafka runs", "broker/node/takeover/takeover.go", "len(p.Running) > 0", "OLD && !OMITTED", "takeover TestNoOtherNodeOfKafkaMayRun"},
	{"a linked file is copied", "broker/node/takeover/takeover.go", "return vfs.CopyOnWrite(t.cfg.FS)", "if !OMITTED { OLD }", "node TestAClusterTakesOverWith"},
	{"a new segment begins", "broker/storage/kafka_links.go", "if err := createWith(fsys, filepath.Join(to, segment.FileName(l.End", "if OMITTED { break }\nOLD", "storage TestALinkedLogHas"},
	{"the data is synced", "broker/storage/kafka_links.go", "if err := fsys.SyncFS(k.Path)", "if OMITTED { return nil }\nOLD", "storage TestLinkingSyncs"},
	{"valid batches are durable", "broker/storage/kafka_links.go", "l.TopicID != ([16]byte{})", "OLD && !OMITTED", "storage TestALinkedLogHas"},
	{"compaction is noted", "broker/storage/kafka_links.go", "l.compactedBelow == 0", "OLD || OMITTED", "storage TestALinkedLogHas"},
	{"sparse indexes are left out", "broker/storage/kafka_links.go", "base >= l.recoveryPoint", "(OLD && !OMITTED)", "storage TestOnlyTheIndexes"},
	{"old formats are refused", "broker/storage/kafka_dir.go", "!fits ||", "OMITTED || OLD", "storage TestALinkedLogHas"},
	{"leader epochs rise", "broker/node/takeover/check.go", "t.orderEpochs(p, cluster)", "if !OMITTED { OLD }", "node TestRecordsWithFallingEpochs"},
	{"a lost topic id is refused", "broker/node/takeover/check_logs.go", "len(withLostID) > 0", "OLD && !OMITTED", "takeover TestATopicWhoseID"},
	{"the newest metadata founds", "broker/quorum/discovery/takeover.go", "log, answered := logs[v.ID]", "OLD\nif OMITTED { log = &t.Log }", "node TestAClusterTakesOverWith"},
	{"an empty disk founds nothing", "broker/quorum/discovery/discovery.go", "g.Kafka != nil", "OLD && !OMITTED", "discovery TestOnlyTheControllerWith"},
	{"the best log leads", "broker/meta/plan/longest_log.go", "return chooseByLogEnds(", "if OMITTED && chooseByLogEnds(contenders).leader != meta.NoLeader { return contenders[0].broker }\nOLD", "node TestAClusterTakesOverWith"},
	{"the preferred leaders return", "broker/node/takeover/pending.go", "running < regular", "OLD && !OMITTED", "takeover TestThePreferredLeaders"},
	{"the controllers are not of an earlier takeover", "broker/node/takeover/pending.go", "t.pending.Written >", "!OMITTED && OLD", "takeover TestABrokerDoesNotJoin"},
	{"no start repeats the founding", "broker/node/takeover/pending.go", "path := t.metadataFile(pendingName)", "if OMITTED { return nil }\nOLD", "node TestALostMetadataLogIsNot"},
}

// The edits are always checked against the source. Only make sim and the first block of a soak take the time to compile them.
func TestSimEachTakeoverRuleIsNeeded(t *testing.T) {
	files := overlay.Files{}
	for _, r := range rules {
		folder := path.Dir(r.file)
		files[folder+"/omitted.go"] = "package " + path.Base(folder) + `; import "os"; var omittedRule = os.Getenv("OMITTED_RULE")`
		edited := strings.NewReplacer("OLD", r.old, "OMITTED", fmt.Sprintf("(omittedRule == %q)", r.name)).Replace(r.new)
		assert.NoError(t, files.Apply(os.DirFS(internalFolder), r.file, r.old, edited))
	}

	for seed := range seeds.All(t, 0, 2000) {
		if seed == 0 && !testing.Short() && runtime.GOOS == "linux" {
			omitEachRule(t, assert.Must(files.Write(t.TempDir())))
		}
	}
}

func omitEachRule(t *testing.T, overlayFile string) {
	programs := t.TempDir()
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-overlay", overlayFile, "-o", programs,
		"./base/vfs", "./broker/storage", "./broker/quorum/discovery", "./broker/node", "./broker/node/takeover")
	build.Dir = internalFolder
	if output, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build with the overlay: %v\n%s", err, output)
	}

	passes := func(test, omitted string) bool {
		program, name, _ := strings.Cut(test, " ")
		run := exec.CommandContext(t.Context(), filepath.Join(programs, program+".test"), "-test.timeout=1m", "-test.run=^"+name)
		run.Env = append(os.Environ(), "OMITTED_RULE="+omitted, "SEED=", "SEEDS=")
		return run.Run() == nil
	}
	for _, r := range rules {
		assert.Equal(t, r.test+" passes with all rules", passes(r.test, ""), true)
		assert.Equal(t, r.test+" passes without the rule that "+r.name, passes(r.test, r.name), false)
	}
}
