// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// destination keeps what it gets, unless it is broken.
type destination struct {
	mu      sync.Mutex
	broken  error
	records []Record
	changes []error
}

func (d *destination) locked(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *destination) start(t *testing.T) *Log {
	l := Start(Config{
		Now:     time.Now,
		Changed: func(_ string, err error) { d.locked(func() { d.changes = append(d.changes, err) }) },
		File: func(_ context.Context, lines [][]byte) (err error) {
			d.mu.Lock()
			defer d.mu.Unlock()
			for i := 0; i < len(lines) && d.broken == nil; i++ {
				var r Record
				if err := json.Unmarshal(lines[i], &r); err != nil || strings.ContainsAny(string(lines[i]), "\r\n") {
					t.Errorf("%q: %v", lines[i], err)
				}
				d.records = append(d.records, r)
			}
			return d.broken
		},
	})
	t.Cleanup(l.Close)
	return l
}

// counts sums up the records by principal and outcome, after two intervals.
func (d *destination) counts() map[string]int {
	time.Sleep(2 * interval)
	synctest.Wait()
	sums := map[string]int{}
	d.locked(func() {
		for _, r := range d.records {
			sums[r.Principal+" "+string(r.Outcome)] += r.Count
		}
	})
	return sums
}

// Goal: a flood of denials is counted completely in few records, and hides neither those of another
// client nor a change.
func TestFloodOfDenials(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d destination
		l := d.start(t)
		for i := range 5000 {
			l.Record(Client{Principal: "same"}, Action{Resource: "t", Outcome: Denied})
			l.Record(Client{Principal: "varied", ID: fmt.Sprint(i)}, Action{Resource: fmt.Sprint(i), Outcome: Denied})
		}
		l.Record(Client{Principal: "once"}, Action{Outcome: Denied})
		for i := range 2000 {
			l.Record(Client{Principal: "many", Host: fmt.Sprint(i)}, Action{Outcome: Failed})
		}
		l.Record(Client{Principal: "admin"}, Action{Outcome: Succeeded})
		want := "map[ dropped:1103 admin succeeded:1 many failed:897 once denied:1 same denied:5000 varied denied:100 varied dropped:4900]"
		if got := fmt.Sprint(d.counts()); got != want || len(d.records) != maxRejections+2 {
			t.Errorf("%d records: %s", len(d.records), got)
		}
		if waiting, dropped := l.Backlog(); waiting != 0 || dropped != 6003 {
			t.Errorf("%d wait, %d dropped", waiting, dropped)
		}
	})
}

// Goal: a failing destination delays no request and takes bounded memory; afterwards it gets the
// records, and the number of those that did not fit.
func TestFailingDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		full := errors.New("disk full")
		d := destination{broken: full}
		l, began := d.start(t), time.Now()
		const total = maxQueued/maxDetail + 50
		for range total {
			l.Record(Client{}, Action{Detail: strings.Repeat("x", maxDetail), Outcome: Succeeded})
		}
		waiting, dropped := l.Backlog()
		if time.Since(began) > 0 || dropped < 50 || waiting+dropped != total {
			t.Errorf("after %v: %d wait, %d dropped", time.Since(began), waiting, dropped)
		}
		d.locked(func() { d.broken = nil })
		got := d.counts()
		if got[" succeeded"] != int(waiting) || got[" dropped"] != int(dropped) || !slices.Equal(d.changes, []error{full, nil}) {
			t.Errorf("%v, %v", got, d.changes)
		}
	})
}

func TestTextStaysText(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var d destination
		forged := "x\"}\n{\"principal\":\"User:admin\r\x00"
		d.start(t).Record(Client{Principal: forged, ID: strings.Repeat("€", 1000)}, Action{Resource: "\xff", Outcome: Succeeded})
		if len(d.records) != 1 || d.records[0].Principal != forged || d.records[0].Client.ID != strings.Repeat("€", 170)+"…" {
			t.Errorf("%+v", d.records)
		}
	})
}

func TestFileAfterCrashAndRotation(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	if err := os.WriteFile(path, []byte(`{"to`), 0o600); err != nil {
		t.Fatal(err)
	}
	write, err := File(path)
	err = errors.Join(err, write(t.Context(), [][]byte{{'1'}, {'2'}}), os.Rename(path, path+".1"), write(t.Context(), [][]byte{{'3'}}))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{path + ".1": "{\"to\n1\n2\n", path: "3\n"} {
		if got, err := os.ReadFile(name); string(got) != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
	if _, err := File(filepath.Dir(path)); err == nil {
		t.Error("a directory is accepted")
	}
}
