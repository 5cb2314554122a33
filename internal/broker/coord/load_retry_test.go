// SPDX-License-Identifier: Apache-2.0

package coord

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/storage/missing"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

// While the log cannot be read the load is tried again; an unreadable record
// is passed over and named.
func TestLoadFailures(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, f *fixture) {
		var b batch.Builder
		for _, recs := range [][]Record{{number(1), {Value: []byte("x")}}, {number(2)}} {
			v, err := build(&b, recs, nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			f.log.Append(v, AppendOptions{})
		}
		f.log.readErr = errors.New("disk")
		f.elect()
		if _, err := f.add(1); !errors.Is(err, kerr.CoordinatorLoadInProgress) {
			t.Errorf("error %v", err)
		}
		if err := f.ReadAll(context.Background(), func(int32, *sums) { t.Error("read") }); err != nil {
			t.Errorf("all that can be read: %v", err)
		}
		var posted int
		f.Post(func(s *sums, _ time.Time) Result { posted++; return Result{Records: []Record{number(100)}} })
		f.log.mu.Lock()
		f.log.readErr = nil
		f.log.mu.Unlock()
		if got := f.LoadProblems(); len(got) != 1 || got[0].Failing == nil {
			t.Errorf("problems %v", got)
		}
		time.Sleep(2 * time.Second)
		synctest.Wait()
		if got := f.LoadProblems(); len(got) != 1 || got[0].Failing != nil || got[0].Losses != 1 {
			t.Errorf("problems %v", got)
		}
		if w, c := f.sum(t); w != 103 || c != 103 || posted != 1 {
			t.Errorf("sums %d and %d, posted %d", w, c, posted)
		}
		if fmt.Sprint(f.bad) != "[1]" || len(f.errs) == 0 {
			t.Errorf("bad records %v, errors %v", f.bad, f.errs)
		}
	})
}

// The operator has accepted such a loss, so it is no problem any more. The shard must still distrust what it has read before.
func TestALossMarkerReachesTheShard(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, f *fixture) {
		f.log.Append(mustBuild(t, number(3)), AppendOptions{})
		f.log.Append(missing.NewMarker(missing.Between(1, 4), 0), AppendOptions{})
		f.elect()

		var lost []int64
		assert.NoError(t, f.ReadAll(t.Context(), func(_ int32, s *sums) { lost = s.lost }))
		assert.Equal(t, "the lost offsets", lost, []int64{1, 4})
		assert.Equal(t, "problems", len(f.LoadProblems()), 0)
	})
}

// Right after an election the log may not agree yet, or no more, who leads. That
// is no failure to be told of.
func TestLoadBeforeTheLogAgrees(t *testing.T) {
	t.Parallel()
	run(t, func(t *testing.T, f *fixture) {
		f.log.Append(mustBuild(t, number(3)), AppendOptions{})
		f.log.readErr = fmt.Errorf("read: %w", kerr.FencedLeaderEpoch)
		f.elect()
		if _, err := f.add(1); !errors.Is(err, kerr.NotCoordinator) {
			t.Errorf("error %v", err)
		}
		f.log.mu.Lock()
		f.log.readErr = nil
		f.log.mu.Unlock()
		time.Sleep(notLedRetry)
		synctest.Wait()
		if w, _ := f.sum(t); w != 3 || len(f.errs) != 0 {
			t.Errorf("sum %d, errors %v", w, f.errs)
		}
	})
}
