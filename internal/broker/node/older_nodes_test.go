// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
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

// withMaxLevel makes features those of a program that supports gregor.version up to a level.
func withMaxLevel(features []meta.FeatureRange, level int16) []meta.FeatureRange {
	for i := range features {
		if features[i].Name == meta.GregorVersion {
			features[i].Max = level
		}
	}
	return features
}

func tooOldFeatures() []meta.FeatureRange { return withMaxLevel(SupportedFeatures(), meta.PeerLevel-1) }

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

func wantOlderNodeNamed(t *testing.T, got, addr string) {
	t.Helper()
	for _, want := range []string{"a release before 0.10 runs at", addr, "upgrade all nodes to 0.10 first", "stop all nodes"} {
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

			wantOlderNodeNamed(t, v.startError(c.upgraded, SupportedFeatures()), v.addrs[c.older])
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

	wantOlderNodeNamed(t, v.startError(1, SupportedFeatures()), v.addrs[0])

	// The start of a node that is only a controller may end before the node has any metadata.
	controller := v.make(2, "controller.quorum.auto.join.enable=true")
	if controller.Start(t.Context()) != nil {
		v.nodes[2] = nil
	}
	await.Until(t, "the controller fails", func() (bool, string) { return controller.state.err() != nil, "it runs" })
	wantOlderNodeNamed(t, controller.state.err().Error(), v.addrs[0])

	first := v.nodes[0]
	if first.Image().Broker(2) != nil || first.Image().Controller(3) != nil || len(first.quorum.voters()) != 1 {
		t.Error("a refused node has registered, or has become a voter")
	}
}

func TestAStoppedOlderClusterStartsAndAdmitsNoOlderBroker(t *testing.T) {
	t.Parallel()
	for _, role := range []string{"controller", "broker,controller"} {
		v := newVoters(t, 0, role, "broker", "broker")
		v.features = tooOldFeatures()
		v.startAllWhole()
		v.killAll()

		v.features = SupportedFeatures()
		v.startWhole(0)
		v.startWhole(1)
		await.Until(t, "the controller has checked the others", func() (bool, string) {
			return v.nodes[0].control.passedReleaseCheck.Load(), role
		})
		if got := v.startError(2, tooOldFeatures()); !strings.Contains(got, "UNSUPPORTED_VERSION") {
			t.Errorf("%s: the older broker fails with %q, want UNSUPPORTED_VERSION", role, got)
		}

		v.features = SupportedFeatures()
		v.startWhole(2)
		v.close()
	}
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
