// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/protocol/batch"
	"gregor/internal/protocol/expect"
	"gregor/internal/testing/assert"
)

// slowStore has one batch, which it serves once the test has ended the download.
type slowStore struct {
	Remote
	records    []byte
	downloaded chan struct{}
}

func (s *slowStore) Usable() bool { return false }

func (s *slowStore) Read(Uploaded, ReadRequest, int64, int64) (Read, error) {
	select {
	case <-s.downloaded:
		return Read{Slice: storage.Slice{Bytes: s.records, N: len(s.records), Next: 1}}, nil
	default:
		return Read{Pending: s}, nil
	}
}

func (s *slowStore) Notify(w Waker) {
	go func() {
		<-s.downloaded
		w.Wake(0)
	}()
}

func TestConditionsOnTieredKeysHoldUpNobody(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, p := conditionalWorld(t, vfs.NewMem())
		w.produce(p, expecting("cold", noCondition), -1)
		store := &slowStore{records: rawLog(t, p), downloaded: make(chan struct{})}
		wantOutcome(t, "a local key", p, expecting("warm", expect.None), "offset 1")
		synctest.Wait()
		w.table.config.Remote = store
		p.pointer.Store(&meta.Pointer{Mode: meta.ModeTiered, End: 1})
		assert.NoError(t, p.Log().IncrementStart(1))

		within := func(d time.Duration) string {
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			o := asReader
			o.Pacer, o.Turn = Within{ctx}, &Turn{}
			return appendOutcome(p.Append(expecting("cold", expect.None), -1, o))
		}
		assert.Equal(t, "a writer whose time is over", within(time.Second), "NOT_ENOUGH_REPLICAS")

		outcome := make(chan string)
		go func() { outcome <- within(time.Hour) }()
		synctest.Wait()
		wantOutcome(t, "the expected offset, which needs no download", p, expecting("cold", 0), "offset 2")
		close(store.downloaded)
		assert.Equal(t, "the writer that has waited", <-outcome, "conflict with 2")
	})
}

func TestConditionsWaitBrieflyForAnIndexThatIsBehind(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var stalled atomic.Bool
		stalled.Store(true)
		w, p := tunedWorld(t, keyindex.Tuning{Stalled: stalled.Load})
		for range 3 { // This is more than the index keeps in memory.
			w.produce(p, expecting("a", noCondition, func(b *batch.Builder) {
				for range 49_999 {
					b.Append(1, []byte("b"), nil)
				}
			}), -1)
			_ = p.IndexKeysToEnd()
		}
		o := asReader
		o.Pacer = Within{t.Context()}
		assert.Equal(t, "while the indexer stalls", appendOutcome(p.Append(expecting("a", 149_999), -1, o)), "NOT_ENOUGH_REPLICAS")

		time.AfterFunc(maxIndexWait/4, func() { stalled.Store(false) })
		assert.Equal(t, "if the indexer goes on in time", appendOutcome(p.Append(expecting("a", 149_999), -1, o)), "offset 150000")
	})
}
