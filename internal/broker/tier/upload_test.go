// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestANewCopyOutlastsABackupPoint(t *testing.T) {
	t.Parallel()
	settings := testSettings("gregor.backup.enable=true")
	synctest.Test(t, func(t *testing.T) {
		b := startTestBroker(t, settings)
		b.apply(topicSetting(config.RemoteStorageEnable, "false"))
		b.settle()
		b.addSegment(10, 10)
		b.apply(topicSetting("cleanup.policy", "compact"))
		b.settle()
		led := assert.Must(b.leading(b.partition))
		old, copies := assert.Must(b.view(led)), b.pauses.Load()
		isOld := func(m *plan.Manifest) bool { return m.Entries[0].Name == old.manifest.Entries[0].Name }

		// The stored copy looks outgrown, and a point begins during the upload of the new copy.
		b.memory.SetFaults(func(op objstore.Operation, _ string) (fault objstore.Fault) {
			if op == objstore.OpPut {
				fault.Delay = 5 * time.Second
			}
			return fault
		})
		outgrown := old.pointer
		outgrown.Bytes = 1 << 30
		assert.NoError(t, b.commitPointer(t.Context(), led, old, outgrown))
		time.Sleep(3 * time.Second)
		assert.Equal(t, "copies begun before the point", b.pauses.Load(), copies+1)
		b.apply(meta.PointRecord{Point: meta.Point{Number: 1, State: meta.PointCut}})
		b.apply(topicSetting("cleanup.policy", "delete")) // The test's records have no keys.
		b.addSegment(10, 10)
		b.apply(topicSetting("cleanup.policy", "compact"))

		pointer, m, err := b.UploadUpTo(t.Context(), testTopicID, 0, 0, 20)
		assert.NoError(t, err)
		entries, pieces := m.Covering(pointer, 20)
		assert.Equal(t, "objects of the point", len(entries)+len(pieces), 2)
		b.settle()
		assert.Equal(t, "the old copy stays during the point", isOld(m) && isOld(led.manifest.Load()), true)

		b.apply(meta.PointRecord{Point: meta.Point{Number: 1, State: meta.PointComplete}})
		b.settle()
		assert.Equal(t, "the old copy stays after the point", isOld(led.manifest.Load()), false)
		assert.Equal(t, "copies begun in all", b.pauses.Load(), copies+1)
		assert.Equal(t, "the uploaded end", assert.Must(b.view(led)).pointer.End, 20)
		b.expectReport()
	})
}
