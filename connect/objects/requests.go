// SPDX-License-Identifier: Apache-2.0

package objects

// This file lets a task with many directories keep up with a store that is slow to answer.
//
// Each directory needs a listing before its first record, and an upload for each file. One after the
// other, a thousand of these requests would outlast a rebalance, which expels the task from its group,
// or the time that a task has to stop. Directories are independent, so their requests run concurrently
// where the store allows that.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gregor/connect"
	"gregor/connect/objects/internal/store"
	"gregor/internal/base/descriptors"
)

// maxListedAhead keeps the listings of one Write from displacing each other in the cache of directories.
const maxListedAhead = maxCachedDirectories / 4

var errPanicked = errors.New("a request to the store has panicked")

// timedTask is the runtime's task, which fails a call that takes too long.
type timedTask interface {
	RenewTimeout()
}

// maxRequests leaves most descriptors to others, because each request needs a connection and maybe an encoded file.
func maxRequests(target store.Store, limit descriptors.Limit) int {
	const descriptorsPerRequest = 64
	if concurrent, ok := target.(store.Concurrent); ok {
		return max(1, min(concurrent.MaxRequests(), int(limit)/descriptorsPerRequest))
	}
	return 1
}

// request calls send concurrently for each index below count, and returns the results.
func (w *writer) request(count int, send func(i int) error) []error {
	errs := slices.Repeat([]error{errPanicked}, count)
	var requests sync.WaitGroup
	for i := range count {
		requests.Add(1)
		w.task.Go("a request to the store", func(context.Context) error {
			defer requests.Done()
			errs[i] = send(i)
			return nil
		})
	}
	requests.Wait()

	// A call that times out commits nothing, and the next task would have as much to do.
	if runtime, ok := w.task.(timedTask); ok {
		runtime.RenewTimeout()
	}
	return errs
}

// visit is the first record for which a partition needs a directory.
type visit struct {
	partition *partition
	dir       string
	offset    int64
}

// listAhead lists the directories that are new to the records' partitions.
func (w *writer) listAhead(ctx context.Context, records []connect.Record, now time.Time) error {
	for visits := range slices.Chunk(w.firstVisits(records, now), w.maxRequests) {
		directories := make([]*directory, len(visits))
		for i, v := range visits {
			directories[i] = v.partition.directory([]byte(v.dir))
		}

		errs := w.request(len(visits), func(i int) error {
			_, err := directories[i].objectAt(ctx, w.target, visits[i].offset)
			return err
		})
		if err := cmp.Or(errs...); err != nil {
			return err
		}
	}
	return nil
}

// firstVisits returns each new directory once, with its lowest offset, because a listing tells nothing about lower ones.
func (w *writer) firstVisits(records []connect.Record, now time.Time) (visits []visit) {
	var row row
	seen := map[visit]bool{}
	for i := 0; i < len(records) && len(visits) < maxListedAhead; i++ {
		r := &records[i]
		if r.Value.Value == nil || w.place(&row, r, now) != nil {
			continue
		}

		p := w.partitions[r.Origin]
		for _, dir := range [][]byte{row.otherDir, row.dir} {
			if len(dir) == 0 || p.directories[string(dir)] != nil {
				continue
			}
			if key := (visit{partition: p, dir: string(dir)}); !seen[key] {
				seen[key] = true
				visits = append(visits, visit{p, key.dir, r.Offset})
			}
		}
	}
	return visits
}
