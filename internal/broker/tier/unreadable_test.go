// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/objstore"
	"gregor/internal/diagnose/activity"
	"gregor/internal/testing/assert"
)

func TestUnreadableObjectsAreReportedAsLongAsTheirCause(t *testing.T) {
	for advice, cause := range map[string]error{
		"It is not lost": objstore.ErrArchived, "kms:Decrypt": objstore.ErrEncryptionKey, "Check that the store runs": errors.New("reset"),
	} {
		t.Run(advice, func(t *testing.T) {
			withBroker(t, func(t *testing.T, b *testBroker) {
				key := b.keys("/d/")[1]
				b.fail(objstore.OpGet, key, fmt.Errorf("%w (its words)", cause))
				assert.Result(t, "read", "", b.consume(0), "error: its words")
				assert.NoError(t, b.consume(20))

				time.Sleep(2 * demandLife)
				b.expectReport("unreadable", key, "its words", advice)
				assert.Equal(t, "lines in the log", b.timesLogged("its words"), 1)
				assert.Equal(t, "metric", b.Metrics().Unreadable["t"], 1)

				b.memory.SetFaults(nil)
				b.settle()
				b.expectReport()
				assert.Equal(t, "metric afterwards", len(b.Metrics().Unreadable), 0)
				assert.NoError(t, b.consume(0))
			})
		})
	}
}

func TestShortFailureOfReadsIsNotReported(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		b.fail(objstore.OpGet, "/d/", objstore.ErrBusy)
		time.AfterFunc(5*time.Second, func() {
			b.expectReport()
			b.memory.SetFaults(nil)
		})

		assert.NoError(t, b.consume(0))
		assert.Equal(t, "errors in the log", b.timesLogged("ERROR"), 0)
	})
}

func TestVerifyListsArchivedObjectsAndCallsNoneDamaged(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		b.fail(objstore.OpGet, "/d/", objstore.ErrArchived)
		assert.Equal(t, "archived objects", strings.Count(fmt.Sprint(b.verified(false).Faults), "It is not lost"), 3)
		assert.Equal(t, "damaged objects", len(b.reader.damaged(b.image.Load())), 0)
		b.expectReport("unreadable", b.keys("/d/")[0])

		assert.NoError(t, b.partition.RaiseTieredStart(t.Context(), 30))
		b.expectReport()
	})
}

func TestCommandsLearnWhetherToAskAgain(t *testing.T) {
	withBroker(t, func(t *testing.T, b *testBroker) {
		for cause, want := range map[error]bool{
			objstore.ErrBusy: true, errors.New("refused"): true, objstore.ErrDenied: false, objstore.ErrNotFound: false,
		} {
			b.fail(objstore.OpGet, "", cause)
			resp, _ := b.ask(activity.TierRequest{Operation: activity.TierVerify})
			assert.Equal(t, fmt.Sprint(cause, ": temporary"), resp.Temporary, want)
		}

		for req, want := range map[activity.TierRequest]bool{
			{Operation: "new"}: false, {Operation: activity.TierVerify, Partition: 1}: true,
		} {
			resp, err := b.ask(req)
			assert.Equal(t, fmt.Sprint(err, ": temporary"), resp.Temporary, want)
		}
	})
}
