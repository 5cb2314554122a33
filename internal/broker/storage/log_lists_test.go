// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/vfs"
)

func openManyLogs(t *testing.T, d *Dir, count int32) (logs []*Log) {
	t.Helper()
	for i := range count {
		l, err := d.Open(Name{"t", i}, testID, LogConfig{Create: true, Durable: true}.WithDefaults())
		if err != nil {
			t.Fatal(err)
		}
		logs = append(logs, l)
	}
	return logs
}

func TestOnlyWrittenLogsAreBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		d := openTestDir(t, vfs.NewMem(), "/data", Events{})
		defer d.Abandon()
		logs := openManyLogs(t, d, 10)
		for range 2 {
			appendAt(t, logs[3], simNow, 1)
			if busy := d.busy.all(); len(busy) != 1 || busy[0] != logs[3] {
				t.Errorf("%d logs are busy after an append to one", len(busy))
			}
			time.Sleep(3 * d.cfg.IdleClose)
			logs[3].mu.Lock()
			if busy := d.busy.all(); len(busy) != 0 || logs[3].handle != nil {
				t.Errorf("%d idle logs are busy; file open: %v", len(busy), logs[3].handle != nil)
			}
			logs[3].mu.Unlock()
		}
	})
}

// Among many logs, the loss of one that is written is found at the next check, and of an idle one in its turn.
func TestMissingFileAmongManyLogs(t *testing.T) {
	t.Parallel()
	const count = 5 * idleLogsPerCheck
	for written, checks := range map[bool]time.Duration{true: 1, false: count / idleLogsPerCheck} {
		synctest.Test(t, func(t *testing.T) {
			mem := vfs.NewMem()
			d := openTestDir(t, mem, "/data", Events{})
			defer d.Abandon()
			last := openManyLogs(t, d, count)[count-1]
			if written {
				appendAt(t, last, simNow, 1)
				synctest.Wait()
			}
			if err := mem.RemoveAll(last.path); err != nil {
				t.Fatal(err)
			}
			time.Sleep(checks*watchEvery + time.Millisecond)
			if err := d.Err(); !errors.Is(err, ErrDirFailed) {
				t.Errorf("written %v: %v", written, err)
			}
		})
	}
}

func TestCheckpointsFollowTheListOfLogs(t *testing.T) {
	t.Parallel()
	mem := vfs.NewMem()
	d := openTestDir(t, mem, "/data", Events{})
	defer d.Abandon()
	expect := func(partitions ...int) {
		t.Helper()
		want := fmt.Sprintf("0\n%d\n", len(partitions))
		for _, p := range partitions {
			want += fmt.Sprintf("t %d 0\n", p)
		}
		err := d.checkpoints.write()
		got, _ := vfs.ReadFile(mem, "/data/"+recoveryPointName)
		if err != nil || string(got) != want || len(d.checkpoints.recovery) != len(partitions) {
			t.Errorf("%q, %d in memory (%v), want %q", got, len(d.checkpoints.recovery), err, want)
		}
	}
	openManyLogs(t, d, 2)
	expect(0, 1)
	openManyLogs(t, d, 4)
	expect(0, 1, 2, 3)
	if err := d.Delete(Name{"t", 1}); err != nil {
		t.Fatal(err)
	}
	expect(0, 2, 3)
}
