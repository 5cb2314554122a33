// SPDX-License-Identifier: Apache-2.0

package source

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/connect/sql/internal/cursor"
	fake "gregor/connect/sql/internal/databasetest"
)

// replica is a table on a server that shows no sign of being a replica. Its queries obey their conditions.
// The time of a row is as many milliseconds into 2024 as its id says.
type replica struct {
	*fixture
	ids  []int
	sent map[int]int
}

var (
	idRange   = regexp.MustCompile(`"id" BETWEEN (\d+) AND (\d+)`)
	idAbove   = regexp.MustCompile(`\("id" > (-?\d+)`)
	timeAbove = regexp.MustCompile(`\("at" > '([^'+]*)`)
)

// No poll begins just when a test stops its task.
const rareQueries = " poll.interval.ms=119999"

func timeOf(id int) string {
	return time.Date(2024, 1, 1, 0, 0, 0, id*1e6, time.UTC).Format("2006-01-02 15:04:05.999")
}

// newReplica has the even ids up to highest.
func newReplica(f *fixture, highest int) *replica {
	r := &replica{fixture: f, sent: map[int]int{}}
	for id := 2; id <= highest; id += 2 {
		r.ids = append(r.ids, id)
	}
	f.Answer = func(sql string, args []string) fake.Result {
		f.rows = nil
		selects := conditionOf(sql)
		for _, id := range r.ids {
			if selects(id) {
				f.rows = append(f.rows, []string{strconv.Itoa(id), timeOf(id), fake.Null})
			}
		}
		return f.answer(sql, args)
	}
	return r
}

func conditionOf(sql string) func(id int) bool {
	number := func(text string) int {
		n, _ := strconv.Atoi(text)
		return n
	}
	if above := timeAbove.FindStringSubmatch(sql); above != nil {
		return func(id int) bool { return timeOf(id) > above[1] }
	}
	above, ranges := idAbove.FindStringSubmatch(sql), idRange.FindAllStringSubmatch(sql, -1)
	inRange := map[int]bool{}
	for _, r := range ranges {
		for id := number(r[1]); id <= number(r[2]); id++ {
			inRange[id] = true
		}
	}
	return func(id int) bool {
		return (above == nil && ranges == nil) || inRange[id] || (above != nil && id > number(above[1]))
	}
}

func (r *replica) insert(id int) {
	r.Change(func() {
		r.ids = append(r.ids, id)
		slices.Sort(r.ids)
	})
}

// readFor commits what the task sends in a time.
func (r *replica) readFor(d time.Duration) error {
	ctx, cancel := context.WithTimeout(r.T.Context(), d)
	defer cancel()
	for {
		records, err := r.task.Read(ctx)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil
		} else if err != nil {
			return err
		}
		r.runtime.Commit(records...)
		for _, id := range idsOf(records) {
			r.sent[int(id)]++
		}
	}
}

func (r *replica) wantEachRowOnceAfter(d time.Duration) {
	r.Helper()
	if err := r.readFor(d); err != nil {
		r.Fatal(err)
	}
	for _, id := range r.ids {
		if r.sent[id] != 1 {
			r.Fatalf("row %d was sent %d times, want once", id, r.sent[id])
		}
	}
}

const (
	manyGaps   = 2*cursor.MaxGaps + 100
	afterGrace = blindWait + 5*time.Minute
)

func TestBusyTableMissesNoLateRowOnAReplicaThatShowsNoSign(t *testing.T) {
	for _, mode := range []string{"mode=incrementing", "mode=timestamp timestamp.column.name=at"} {
		for _, restarts := range []bool{false, true} {
			t.Run(fmt.Sprint(mode, " restarts=", restarts), func(t *testing.T) {
				withDatabase(t, func(f *fixture) {
					f.runtime.Memory = 2 * cursor.MaxGaps * windowRowBytes
					r := newReplica(f, manyGaps)
					f.start(mode + rareQueries)
					r.wantEachRowOnceAfter(3 * time.Minute)
					if restarts {
						f.stop()
						f.start(mode + rareQueries)
						r.wantEachRowOnceAfter(time.Minute)
					}
					r.insert(7)
					r.insert(manyGaps - 1)
					r.wantEachRowOnceAfter(afterGrace)
					offset, _ := f.runtime.Offset(t.Context(), ordersPartition)
					if offset["gregor.unchecked"] != nil || offset["gregor.highest"] != nil {
						t.Errorf("the offset is %v, want one that is settled", offset)
					}
				})
			})
		}
	}
}

var ordersPartition = map[string]any{"protocol": "1", "table": "shop.orders"}

func TestCursorWithoutRoomWaitsAndSaysWhy(t *testing.T) {
	for _, mode := range []string{"mode=incrementing", "mode=timestamp timestamp.column.name=at"} {
		withDatabase(t, func(f *fixture) {
			f.runtime.Memory = 32 * windowRowBytes
			r := newReplica(f, 2*manyGaps)
			f.start(mode + rareQueries)
			err := r.readFor(3 * time.Minute)
			if got := f.runtime.WaitingFor(); err != nil || len(r.sent) == len(r.ids) || !strings.Contains(got, "gregor.late.commit.ms=0") {
				t.Errorf("%s: %d rows, error %v, waits for %q; want a wait that names the remedy", mode, len(r.sent), err, got)
			}
			r.insert(7)
			r.wantEachRowOnceAfter(afterGrace)
		})
	}
}

func TestLateRowThatARestartHidesIsRefused(t *testing.T) {
	withDatabase(t, func(f *fixture) {
		r := newReplica(f, manyGaps)
		f.start("mode=incrementing" + rareQueries)
		r.wantEachRowOnceAfter(time.Minute)
		f.stop()
		r.insert(7)

		f.start("mode=incrementing" + rareQueries)
		err := r.readFor(time.Minute)
		if !errors.Is(err, cursor.ErrRowsAppeared) || !strings.Contains(err.Error(), "set gregor.late.commit.ms") {
			t.Fatalf("error %v, want a refusal with the remedy", err)
		}
		f.stop()
		clear(r.sent)
		f.start("mode=incrementing gregor.late.commit.ms=1000" + rareQueries)
		r.wantEachRowOnceAfter(5 * time.Minute)
	})
}
