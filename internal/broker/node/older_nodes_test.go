// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

// earlierFeatures are those of an earlier release, which supports gregor.version from 1 up to a level.
func earlierFeatures(level int16) []meta.FeatureRange {
	features := SupportedFeatures()
	for i := range features {
		if features[i].Name == meta.GregorVersion {
			features[i].Min, features[i].Max = 1, level
		}
	}
	return features
}

func tooOldFeatures() []meta.FeatureRange { return earlierFeatures(meta.BaseLevel - 1) }

// startError starts node i with the features of a program, and returns why it does not start.
func (v *voters) startError(i int, features []meta.FeatureRange, more ...string) string {
	v.t.Helper()
	v.features = features
	ctx, cancel := context.WithTimeout(v.t.Context(), time.Minute)
	defer cancel()
	err := v.make(i, more...).Start(ctx)
	if err == nil {
		v.t.Fatalf("node %d starts, want a refusal", i+1)
	}
	v.nodes[i] = nil
	return err.Error()
}

func wantUpgradeWays(t *testing.T, got, cause string) {
	t.Helper()
	for _, want := range []string{cause, "kafka-features", "upgrade --feature gregor.version=13", "stop all nodes"} {
		if !strings.Contains(got, want) {
			t.Errorf("the refusal is %q, want it to contain %q", got, want)
		}
	}
}

// filesBelow returns the content of each file by its path.
func filesBelow(disk vfs.FS, dir string) map[string]string {
	files := map[string]string{}
	for _, e := range assert.Must(disk.List(dir)) {
		path := filepath.Join(dir, e.Name())
		if e.IsDir() {
			maps.Copy(files, filesBelow(disk, path))
		} else {
			files[path] = string(assert.Must(vfs.ReadFile(disk, path)))
		}
	}
	return files
}

func TestANodeDoesNotStartBesideAnOlderOne(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		voters          int
		others          []string
		upgraded, older int
	}{
		"a voter beside voters":            {voters: 3, upgraded: 0, older: 2},
		"a broker beside its controller":   {voters: 1, others: []string{"broker"}, upgraded: 1, older: 0},
		"the controller beside its broker": {others: []string{"controller", "broker"}, upgraded: 0, older: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			v := newVoters(t, c.voters, c.others...)
			v.features = tooOldFeatures()
			defer v.close()
			v.startAllWhole()
			stop(t, v.nodes[c.upgraded])
			before := filesBelow(v.disks[c.upgraded], "/data")

			wantUpgradeWays(t, v.startError(c.upgraded, SupportedFeatures()), v.addrs[c.older])
			if !maps.Equal(before, filesBelow(v.disks[c.upgraded], "/data")) {
				t.Error("the refused start has changed the directory")
			}

			v.features = tooOldFeatures()
			v.startWhole(c.upgraded)
			assert.NoError(t, v.nodes[c.older].state.err())
		})
	}
}

func TestAnEmptyNodeDoesNotJoinAnOlderOne(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1, "broker", "controller")
	v.dynamic = v.addrs[0]
	v.features = tooOldFeatures()
	defer v.close()
	v.startWhole(0)

	wantUpgradeWays(t, v.startError(1, SupportedFeatures()), "the running cluster has gregor.version=12")

	// The start of a node that is only a controller may end before the node has any metadata.
	controller := v.make(2, "controller.quorum.auto.join.enable=true")
	if controller.Start(t.Context()) != nil {
		v.nodes[2] = nil
	}
	await.Until(t, "the controller fails", func() (bool, string) { return controller.state.err() != nil, "it runs" })
	wantUpgradeWays(t, controller.state.err().Error(), "the running cluster has gregor.version=12")

	first := v.nodes[0]
	if first.Image().Broker(2) != nil || first.Image().Controller(3) != nil || len(first.quorum.voters()) != 1 {
		t.Error("a refused node has registered, or has become a voter")
	}
}

func TestAStoppedOlderClusterRaisesItsLevelAndAdmitsNoOlderBroker(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"controller", "broker,controller"} {
		v := newVoters(t, 0, role, "broker", "broker")
		v.features = tooOldFeatures()
		v.startAllWhole()
		v.killAll()

		v.features = SupportedFeatures()
		v.startWhole(0)
		v.startWhole(1)
		v.await("the raised level without node 3", func(n *Node) bool { return n.Image().Level() == meta.BaseLevel })
		if got := v.startError(2, tooOldFeatures()); !strings.Contains(got, "level 13 of gregor.version") {
			t.Errorf("%s: the older broker fails with %q, want it to name the level", role, got)
		}

		v.features = SupportedFeatures()
		v.startWhole(2)
		v.close()
	}
}

// The nodes support the level, but the operator has never raised it.
func TestARollingUpgradeWaitsForTheOperatorToRaiseTheLevel(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.features = tooOldFeatures()
	defer v.close()
	v.startAllWhole()
	v.killAll()
	v.features = earlierFeatures(meta.BaseLevel)
	v.startAllWhole()
	stop(t, v.nodes[2])

	wantUpgradeWays(t, v.startError(2, SupportedFeatures()), v.addrs[0])
	assert.Equal(t, "the level after the refusal", v.leader().Image().Level(), meta.BaseLevel-1)

	// Node 3 has stored only the low level.
	assert.NoError(t, v.level(v.leader(), map[string]int16{meta.GregorVersion: meta.BaseLevel}))
	v.startWhole(2)
}

func TestStoppedVotersRaiseTheLevelWithoutTheOneThatIsDown(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 3)
	v.features = tooOldFeatures()
	defer v.close()
	v.startAllWhole()
	v.killAll()

	// The first node answers with the low level until the second one has started.
	v.features = SupportedFeatures()
	v.start(0)
	v.startWhole(1)
	v.await("the raised level", func(n *Node) bool { return n.Image().Level() == meta.BaseLevel })
	v.startWhole(2)
}

func TestAControllerStopsIfAnEarlierReleaseStartsLaterAndLeads(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 0, "controller", "controller", "controller")
	v.features = tooOldFeatures()
	defer v.close()
	v.startAllWhole()
	v.await("the cluster", func(n *Node) bool { return n.Image().ClusterID() != "" })
	v.kill(2)
	v.set(v.leader(), "later") // Node 3 lacks this entry, and so cannot be elected.
	v.killAll()

	v.features = SupportedFeatures()
	v.start(2)
	v.features = tooOldFeatures()
	v.start(0)
	await.Until(t, "the controller fails", func() (bool, string) { return v.nodes[2].state.err() != nil, "it runs" })
	wantUpgradeWays(t, v.nodes[2].state.err().Error(), v.addrs[0])
	assert.NoError(t, v.nodes[0].state.err())
}

// Until a leader is elected, each node knows only the metadata of its snapshot, which is older than the raise of the level.
func TestAControllerWaitsBesideEarlierReleasesThatHaveNotReplayedTheLevel(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 0, "controller", "controller", "controller", "controller")
	v.features = tooOldFeatures()
	v.more = []string{"metadata.log.max.record.bytes.between.snapshots=2000"}
	defer v.close()
	v.startAllWhole()
	v.await("the cluster", func(n *Node) bool { return n.Image().ClusterID() != "" })
	for i := range 100 {
		v.setBroker(v.leader(), "", "log.retention.ms", fmt.Sprint(1e9+i))
	}
	v.killAll()

	v.features, v.more = earlierFeatures(meta.BaseLevel), nil
	v.startAllWhole()
	await.Until(t, "the level is raised", func() (bool, string) {
		err := v.level(v.leader(), map[string]int16{meta.GregorVersion: meta.BaseLevel})
		return err == nil, fmt.Sprint(err)
	})
	v.await("the level", func(n *Node) bool { return n.Image().Level() == meta.BaseLevel })
	v.killAll()

	// Two of the four voters cannot elect a leader.
	v.start(0)
	v.features = SupportedFeatures()
	v.start(1)
	upgraded := v.nodes[1]
	await.Until(t, "the snapshot is loaded", func() (bool, string) { return upgraded.Image().ClusterID() != "", "no metadata" })
	assert.Equal(t, "the level before the election", upgraded.Image().Level(), meta.BaseLevel-1)
	assert.NoError(t, upgraded.control.refuseOlderBeforeVoting(t.Context()))
}

func TestAnOlderNodeOfAnotherClusterDoesNotCount(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1, "broker")
	v.features = tooOldFeatures()
	defer v.close()
	v.startAllWhole()
	v.killAll()

	other := newVoters(t, 1)
	other.addrs[0], other.features = v.addrs[1], tooOldFeatures()
	defer other.close()
	other.startAllWhole()

	v.features = SupportedFeatures()
	v.startWhole(0)
}
