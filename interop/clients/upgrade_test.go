//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestUpgrade upgrades a cluster while a producer and a consumer work, and raises its feature levels
// (docs/guide/upgrading.md). The last two releases are replaced node by node, and can be put back. At the
// level of the first release a node is refused, so all nodes are stopped.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	commits := releases(t)
	for _, commit := range fixture.Cases(commits[:1:1], commits[1:]...) {
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			upgrade(t, commits, commit)
		})
	}
}

// wantRefusedStart starts a program on the directories of a stopped node.
func wantRefusedStart(t *testing.T, s *fixture.Server, program, part string) {
	t.Helper()
	args := s.CommandLine()[1:]
	if got := fixture.Tool(t, "", program, args...); got.Status == 0 || !strings.Contains(got.Errs, part) {
		t.Fatalf("status %d, want a refusal with %q:\n%s", got.Status, part, got.Errs)
	}
}

// releases returns the commits of the last two releases, the newest first, and that of the first release.
// The file also has 0.3, the oldest release whose connectors start, for the suite connectors.
func releases(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile("releases.txt")
	fixture.Check(t, err)
	all := strings.Fields(string(text))
	return []string{all[0], all[1], all[len(all)-1]}
}

func upgrade(t *testing.T, commits []string, commit string) {
	const nodes = 3
	old, current := fixture.Cache("gregor-"+commit), fixture.Cache("gregor")
	c := fixture.StartClusterOf(t, old, nodes)
	topic := fixture.Name(t, "")
	admin := site{"gregor", c.Seeds()}.admin(t)
	if _, err := admin.CreateTopic(t.Context(), 3, nodes, nil, topic); err != nil {
		t.Fatal(err)
	}
	producer := startNumbers(t, c.Seeds(), topic, 0)
	consumer := startGroupMember(t, c.Seeds(), topic, fixture.Name(t, "g"))
	defer consumer.stop()
	replace := func(s *fixture.Server, program string) {
		t.Helper()
		s.Stop()
		s.Program = program
		s.Start()
		c.Await()
		sent := producer.sent.Load()
		await.Until(t, "the producer goes on", func() (bool, string) {
			now := producer.sent.Load()
			return now > sent+50, fmt.Sprintf("%d records, then %d", sent, now)
		})
	}
	if commit == commits[len(commits)-1] {
		// The last release starts on the stopped cluster, and leaves its level as it is.
		old = fixture.Cache("gregor-" + commits[0])
		for _, next := range []string{old, current} {
			c.Nodes[0].Stop()
			wantRefusedStart(t, c.Nodes[0], current, "upgrade --feature gregor.version=13")
			c.Nodes[0].Start()
			c.Await()

			for _, s := range c.Nodes {
				s.Stop()
			}
			for _, s := range c.Nodes {
				s.Program = next
				s.Launch()
			}
			c.Await()
		}
	}
	withStore := tierSettings("gregor.tier.url=" + filepath.Join(c.Nodes[0].Dir, "store"))
	for i, program := range []string{current, old, current} {
		// Each round has a deletion, which the old program reads from a snapshot.
		gone := fmt.Sprint(topic, "-gone-", i)
		if _, err := admin.CreateTopic(t.Context(), 1, nodes, nil, gone); err != nil {
			t.Fatal(err)
		}
		if _, err := admin.DeleteTopic(t.Context(), gone); err != nil {
			t.Fatal(err)
		}
		for _, s := range c.Nodes {
			if i == 0 {
				s.Settings = append(s.Settings, "metadata.log.max.record.bytes.between.snapshots=1000")
			}
			if i == 2 {
				s.Settings = append(s.Settings, withStore...)
			}
			replace(s, program)
		}
	}

	features := func(args ...string) string {
		t.Helper()
		out, err := exec.Command(current, append([]string{"kafka-features", "--bootstrap-server", c.Seeds()}, args...)...).CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
		return string(out)
	}
	levels := regexp.MustCompile(`Feature: (\S+)\s.*SupportedMaxVersion: (\S+)\s+FinalizedVersionLevel: (\S+)`)
	raised := 0
	for _, m := range levels.FindAllStringSubmatch(features("describe"), -1) {
		if m[2] != m[3] {
			raised++
		}
		if m[1] == "gregor.version" && m[3] != "13" {
			t.Errorf("gregor.version is %s before the operator raises it, want 13", m[3])
		}
	}
	if raised == 0 && commit == commits[len(commits)-1] {
		t.Error("no feature of the first release's cluster has a higher level now")
	}
	features("upgrade", "--release-version", "4.4")
	for _, m := range levels.FindAllStringSubmatch(features("describe"), -1) {
		if m[2] != m[3] {
			t.Errorf("%s is at level %s, not %s", m[1], m[3], m[2])
		}
	}
	fixture.Check(t, alterTopic(t, admin, topic, "gregor.protected=true"))
	for _, s := range c.Nodes {
		replace(s, current)
	}
	if _, err := admin.DeleteTopic(t.Context(), topic); !errors.Is(err, kerr.PolicyViolation) {
		t.Fatalf("deleting the protected topic: %v, want POLICY_VIOLATION", err)
	}
	wantOneFoundingAndNoKeptLogs(t, c.Nodes)

	n := producer.stop()
	await.Until(t, "every record is consumed", func() (bool, string) {
		return consumer.count() == n, fmt.Sprintf("%d of %d", consumer.count(), n)
	})
	if !testing.Short() { // The old release's segments are uploaded, and read back.
		fixture.Check(t, alterTopic(t, admin, topic, "remote.storage.enable=true local.retention.ms=1"))
		awaitLocalStarts(t, admin, topic)
		fixture.SetBootstrap(t, c.Seeds())
		fixture.WantNumbers(t, topic, n)
	}
	t.Logf("%d records, %d features raised", n, raised)
}

func wantOneFoundingAndNoKeptLogs(t *testing.T, nodes []*fixture.Server) {
	t.Helper()
	foundings := map[string]bool{}
	for _, s := range nodes {
		text, err := os.ReadFile(filepath.Join(s.Dir, "data", "gregor-founding"))
		fixture.Check(t, err)
		foundings[string(text)] = true
		if kept, _ := filepath.Glob(filepath.Join(s.Dir, "data", "gregor-kept", "*", "*")); len(kept) > 0 {
			t.Errorf("the upgrade has left kept logs: %v", kept)
		}
	}
	if len(foundings) != 1 {
		t.Errorf("the nodes have the foundings %v, want one", foundings)
	}
}
