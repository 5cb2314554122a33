// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestCleaningGoesOnBesideAStoreThatRefusesWrites(t *testing.T) {
	t.Parallel()
	settings := testSettings("gregor.backup.enable=true")
	synctest.Test(t, func(t *testing.T) {
		b := startTestBroker(t, settings)
		b.apply(topicSetting(config.RemoteStorageEnable, "false"))
		b.settle()
		b.fail(objstore.OpPut, "", objstore.ErrDenied)
		b.addSegment(10, 10)
		b.apply(topicSetting("cleanup.policy", "compact"))
		log := b.partition.Log()

		time.Sleep(20 * time.Second)
		assert.Equal(t, "permit after a short outage", b.CleaningPermit(log), 0)

		pauses := b.pauses.Load()
		b.apply(meta.PointRecord{Point: meta.Point{Number: 1, State: meta.PointCut}})
		b.settle()
		assert.Equal(t, "permit while a point may end lower", b.CleaningPermit(log), 0)

		b.apply(meta.PointRecord{Point: meta.Point{Number: 1, State: meta.PointPartial}})
		b.settle()
		assert.Equal(t, "permit after the point", b.CleaningPermit(log), 10)
		assert.Equal(t, "interruptions of the cleaner", b.pauses.Load(), pauses)

		b.memory.SetFaults(nil)
		b.settle()
		assert.Equal(t, "permit after the upload", b.CleaningPermit(log), 0)
		assert.Equal(t, "objects", len(b.keys("/d/")), 1)

		_, _, err := b.UploadUpTo(t.Context(), testTopicID, 0, 0, 9)
		assert.Result(t, "a point that ends below the permit", "", err, "error: compacted beyond offset 9")
		_, _, err = b.UploadUpTo(t.Context(), testTopicID, 0, 0, 10)
		assert.NoError(t, err)
	})
}
