// SPDX-License-Identifier: Apache-2.0

package file

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

// matchAll must precede the first listing in a bubble of synctest, because matching a pattern starts a clock for the whole process.
func (s *spool) matchAll() {
	s.task.inbox.matches = func(string) (bool, error) { return true, nil }
}

// hangFrom makes the calls for paths that contain a text hang, from the nth on, until the returned function is called.
func (s *spool) hangFrom(n int64, text string) (release func() (hasHung bool)) {
	var calls atomic.Int64
	released := make(chan struct{})
	intercept := func(path string) {
		if strings.Contains(strings.TrimPrefix(path, s.dir), text) && calls.Add(1) >= n {
			<-released
		}
	}
	s.task.disk.intercept = intercept
	s.task.mover.intercept = intercept
	return func() bool {
		close(released)
		synctest.Wait()
		return calls.Load() >= n
	}
}

func isRetriable(err error) bool { return errors.As(err, new(*connect.RetriableError)) }

func (s *spool) expectWaiting(part string) {
	s.t.Helper()
	if got := s.rt.WaitingFor(); !strings.Contains(got, part) || (part == "" && got != "") {
		s.t.Errorf("the status says %q, want %q", got, part)
	}
}

func TestSpoolHungFileIsReportedAndHoldsUpNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLineSpool(t)
		s.matchAll()
		s.append("in/hung", "1")
		s.append("in/other", "2")
		release, began := s.hangFrom(1, "hung"), time.Now()
		s.expect("2")
		s.expectWaiting("hung: the file system does not answer")
		if waited, hangs := time.Since(began), s.rt.Counter("hangs"); waited != 5*time.Second || hangs != 1 {
			t.Errorf("the other file has waited %v for %d hangs, want one timeout", waited, hangs)
		}
		release()
		s.expect("1")
		s.expectWaiting("")
	})
}

func TestSpoolHangDoesNotHoldUpAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLineSpool(t, timeoutSetting+"=3600000", "batch.size=1")
		s.matchAll()
		s.append("in/a", "1\n2\n")
		s.readAndCommit()
		release, began := s.hangFrom(1, ""), time.Now()
		defer release()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, err := s.task.Read(ctx)
		if closeErr := s.task.Close(); err == nil || closeErr != nil || time.Since(began) > 2*time.Second {
			t.Errorf("Read: %v, Close: %v, after %v; want an interruption within a second of the stop", err, closeErr, time.Since(began))
		}
	})
}

// Each call hangs once. The files are plain, compressed and failing, and the finished ones lie below the input.
func TestSpoolHangLosesAndRepeatsNoRow(t *testing.T) {
	for n, hasHung := int64(1), true; hasHung && !t.Failed(); n++ {
		synctest.Test(t, func(t *testing.T) {
			s := newLineSpool(t, "halt.on.error=false", "input.path.walk.recursively=true", "finished.path=$D/in/done")
			s.matchAll()
			s.append("in/a", "\ufeff1\n")
			s.append("in/b.gz", compress(".gz", "2\n"))
			s.append("in/c", "3\n\xff")
			s.append("in/done/old", "old\n")
			release := s.hangFrom(n, "")
			var unacknowledged []connect.Record
			for range 8 {
				records, err := s.read()
				s.commit(records)
				unacknowledged = append(unacknowledged, records...)
				ackErr := s.task.Acked(t.Context(), unacknowledged)
				if (err != nil && !isRetriable(err)) || (ackErr != nil && !isRetriable(ackErr)) {
					t.Fatalf("hang at call %d: Read: %v, Acked: %v, want at most retriable errors", n, err, ackErr)
				}
				if ackErr == nil {
					unacknowledged = nil
				}
			}
			hasHung = release()
			s.task.disk.intercept = nil
			s.task.mover.intercept = nil
			assert.NoError(s.t, s.task.Acked(t.Context(), unacknowledged))
			s.expect("1", "2", "3")
			s.expectFiles("failed/c", "in/done/a", "in/done/b.gz", "in/done/old")
			s.expectOffsets(0)
			if done := s.rt.Counter("done_files"); done != 2 || t.Failed() {
				t.Errorf("hang at call %d: %d files are done, want 2 and no other failure", n, done)
			}
		})
	}
}

func TestSpoolMoveThatOutlivesItsTaskTakesNoFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newLineSpool(t, "cleanup.policy=DELETE")
		s.matchAll()
		s.append("in/a", "1\n")
		records := s.readAndCommit()
		release := s.hangFrom(1, "")
		ctx, cancel := context.WithCancel(t.Context())
		s.expectError(s.task.Acked(ctx, records), "still taking a out of input.path")
		cancel()
		release()
		s.expectFiles("in/a")
	})
}

// A buffer forgets an error that it has reported to a look ahead, such as that for the byte-order mark.
func TestSpoolSendsNothingAfterAFailedRead(t *testing.T) {
	s := newLineSpool(t)
	s.append("in/a", "\ufeff1\n")
	c, err := openContent(s.path("in/a"))
	assert.NoError(s.t, err)
	assert.NoError(s.t, c.file.Close())
	text, err := textOf(c, c.info.Size(), utf8Charset, "")
	assert.NoError(s.t, err)
	c.file, err = os.Open(s.path("in/a"))
	assert.NoError(s.t, err)
	defer c.close()
	f := spoolFile{arrival: arrival{info: c.info}, content: c, reader: s.task.format(text)}
	if batch, err := f.readRows(10, 1000); len(batch) > 0 || !errors.Is(err, os.ErrClosed) {
		t.Errorf("got %d rows and %v, want only the error of the first read", len(batch), err)
	}
}

func TestSpoolChangedSettingsLoseNoRow(t *testing.T) {
	s := newSpool(t, "csv-source", "gregor.csv.strict.titles=false")
	s.append("in/a", "Report\nMay\nNorth\nid,v\n1,a\n") // The table is too short to expose its titles.
	s.expectError(s.drain(), "csv.skip.lines")
	s.expectStored(`{"Report":"May"}`, `{"Report":"North"}`)
	assert.NoError(s.t, os.Rename(s.path("failed/a"), s.path("in/a")))
	assert.NoError(s.t, s.restart("csv.skip.lines=3"))
	s.expect(`{"id":"1","v":"a"}`)
}

func TestSpoolRefusesANameThatItsOffsetCannotHold(t *testing.T) {
	s := newLineSpool(t, "cleanup.policy=NONE")
	if err := os.WriteFile(s.path("in/caf\xe9"), []byte("1\n"), 0o644); err != nil {
		t.Skip("this system has no such names:", err)
	}
	s.expect()
	s.expectWaiting("name is not UTF-8")
	if got := s.rt.Need(); !strings.Contains(got, "name is not UTF-8") {
		t.Errorf("the task needs an administrator because of %q, want the name", got)
	}
}

func TestSpoolCopyOverwritesNoFileThatHasAppeared(t *testing.T) {
	s := newLineSpool(t)
	s.task.cleaner.rename = func(_, to string) error { return errors.Join(syscall.EXDEV, os.WriteFile(to, []byte("other"), 0o644)) }
	s.append("in/a", "1\n")
	if err := s.drain(); !errors.Is(err, fs.ErrExist) {
		t.Errorf("the move ended with %v, want a refusal", err)
	}
	assert.NoError(s.t, s.restart())
	s.expect("1")
	s.expectFiles("done/a", "done/a.1")
}

// The link leads to the allowed file during one call, and to the other before and after it.
func TestSpoolLinkThatChangesLeadsToNoOtherPath(t *testing.T) {
	s := newLineSpool(t, "cleanup.policy=NONE")
	s.rt.Access = connect.Access{Paths: []string{s.path("in"), s.path("failed")}}
	s.append("private", "secret")
	s.append("in/~allowed", "allowed")
	if err := os.Symlink(s.path("private"), s.path("in/link")); err != nil {
		t.Skip("this system has no symbolic links:", err)
	}
	for allowedAt := range 8 {
		assert.NoError(s.t, s.restart())
		calls := 0
		s.task.disk.intercept = func(path string) {
			if path != s.path("in/link") {
				return
			}
			target := "private"
			if calls == allowedAt {
				target = "in/~allowed"
			}
			calls++
			if err := errors.Join(os.Remove(path), os.Symlink(s.path(target), path)); err != nil {
				t.Error(err)
			}
		}
		s.expect()
	}
}

func TestSpoolReportsARowOfTotals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSpool(t, "csv-source")
		s.matchAll()
		s.append("in/a", "name,n\na,1\nTotal,1\n")
		s.expect(`{"name":"a","n":"1"}`, `{"name":"Total","n":"1"}`)
		s.expectWaiting("a: line 3 looks like a row of totals")
		time.Sleep(doubtShownFor + time.Second)
		s.expect()
		s.expectWaiting("")
	})
}
