// SPDX-License-Identifier: Apache-2.0

package file

import (
	"archive/zip"
	"compress/gzip"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

func compress(ext, text string) string {
	if ext == ".zst" {
		return string(zstd.EncodeTo(nil, []byte(text)))
	}
	var b strings.Builder
	if ext == ".zip" {
		archive := zip.NewWriter(&b)
		assert.Must(archive.Create("app.log")).Write([]byte(text))
		archive.Close()
		return b.String()
	}
	w, _ := gzip.NewWriterLevel(&b, gzip.BestSpeed)
	w.Write([]byte(text))
	w.Close()
	return b.String()
}

// simulation rotates a log one system call at a time. Between any two, the task may read, stop or start.
type simulation struct {
	*fixture
	random  *rand.Rand
	writer  *os.File
	written []string
}

func (s *simulation) step() {
	switch s.random.IntN(12) {
	case 0, 1:
		s.stop()
	case 2:
		s.wait(2 * closeAfter)
	case 3:
		s.poll(true)
	case 8, 9:
		if s.tailer != nil {
			s.scanBlocked()
		}
	case 4, 5, 6, 7:
		if s.tailer != nil {
			s.poll(s.random.IntN(2) == 0)
		}
	}
}

func (s *simulation) write() {
	var text strings.Builder
	for range s.random.IntN(3) * s.random.IntN(12) {
		s.written = append(s.written, fmt.Sprintf("%06d %s", len(s.written), strings.Repeat("x", s.random.IntN(600))))
		text.WriteString(s.written[len(s.written)-1] + "\n")
	}
	s.writer.WriteString(text.String())
	s.step()
}

func (s *simulation) reopen(flag int) {
	s.writer.Close()
	s.writer, _ = os.OpenFile(s.path("app.log"), os.O_WRONLY|os.O_CREATE|flag, 0o644)
	s.step()
}

func (s *simulation) createSlowly(name, text string) {
	cut := s.random.IntN(len(text) + 1)
	for _, part := range []string{"", text[:cut], text[cut:]} {
		s.append(name, part)
		s.step()
	}
}

func (s *simulation) rotate(mode, to string) {
	switch mode {
	case "create":
		s.rename("app.log", to)
		s.write()
		s.append("app.log", "")
		s.write()
		s.reopen(os.O_APPEND)
	case "renamecopy":
		s.rename("app.log", "app.log.tmp")
		s.write()
		s.reopen(os.O_APPEND)
		s.createSlowly(to, s.content("app.log.tmp"))
		assert.NoError(s.t, os.Remove(s.path("app.log.tmp")))
	default:
		s.createSlowly(to, s.content("app.log"))
		if mode != "copy" {
			assert.NoError(s.t, os.Truncate(s.path("app.log"), 0))
		}
	}
	s.step()
}

func TestRotationSimulation(t *testing.T) {
	for seed := range seeds.All(t, 60, 10) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { simulate(t, seed) })
	}
}

func simulate(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	mode, ext := pick("create", "create", "renamecopy", "copy", "copytruncate", "sparse"), pick("", ".gz", ".zst")
	naming := pick("app.log.%d", "app.%d.log", "app.log-202612%02d", "app-2026-12-18T10-00-%02d.000.log", "old/app.log.%d",
		"app.log-20261218%02d.backup", "app-12-31-2026-%d.log", "app.log.%02d-Dec-2026")
	s := simulation{
		fixture: newFixture(t, pick("batch.size=7", "batch.size=100"), pick("files=", "files=@/**"), "rotated.dir=old"),
		random:  random,
	}
	assert.NoError(s.t, os.Mkdir(s.path("old"), 0o755))
	s.expect()
	s.reopen(map[bool]int{true: os.O_APPEND}[mode != "sparse"])
	defer func() { s.writer.Close() }()
	for round := range 5 {
		s.write()
		s.write()
		for i := round; i > 0; i-- {
			s.rename(fmt.Sprintf(naming, i)+ext, fmt.Sprintf(naming, i+1)+ext)
			s.step()
		}
		rotated := fmt.Sprintf(naming, 1)
		s.rotate(mode, rotated)
		if ext != "" {
			s.createSlowly(rotated+ext, compress(ext, s.content(rotated)))
			assert.NoError(s.t, os.Remove(s.path(rotated)))
		}
	}
	got := lines(s.drain())
	slices.Sort(got)
	if !slices.Equal(got, s.written) {
		t.Errorf("%s to %s%s with %v: wrote %d lines, read %d, %d distinct", mode, naming, ext, s.config["files"], len(s.written), len(got), len(slices.Compact(got)))
	}
}

func TestUnfinishedLineOfRotatedFile(t *testing.T) {
	f := newFixture(t)
	f.append("app.log", "a\nb")
	f.expect("a")
	f.wait(time.Hour)
	f.expect()
	f.rename("app.log", "app.log.1") // the writer's buffer has the rest of the line
	f.append("app.log", "e\n")
	f.expect("e")
	f.append("app.log.1", "c\nd")
	f.expect("bc")
	f.wait(time.Minute)
	f.expect("d")
}

func TestRenameToAnyNameWhileStopped(t *testing.T) {
	f := newFixture(t)
	f.append("app.log", "a\n")
	f.expect("a")
	f.stop()
	f.append("app.log", "b\n")
	f.rename("app.log", "yesterday")
	f.append("app.log", "c\n")
	f.expect("b", "c")
}

func TestFilesWithTheSameHeader(t *testing.T) {
	f := newFixture(t)
	f.append("app.log", "id;name\n")
	f.expect("id;name")
	f.stop()
	f.rename("app.log", "app.log.2")
	f.append("app.log.1", "id;name\n1;a\n")
	f.append("app.log", "id;name\n2;b\n")
	f.expect("id;name", "1;a", "id;name", "2;b")
}

func TestReplacedAndOverwritten(t *testing.T) {
	f := newFixture(t)
	f.append("app.log", "a\n")
	f.expect("a")
	f.append("saved", "a\nb\n")
	f.rename("saved", "app.log")
	f.expect("b")
	assert.NoError(f.t, os.WriteFile(f.path("app.log"), []byte("c\nd\ne\n"), 0o644))
	f.expect("c", "d", "e")
	if f.task.Counter("truncations") != 1 {
		t.Error("not counted")
	}
}

func TestDamagedArchive(t *testing.T) {
	f := newFixture(t)
	f.expect()
	archive := compress(".gz", "a\nb")
	f.append("app.log.1.gz", archive[:len(archive)-3])
	f.append("app.log", "c\n")
	f.expect("a", "c")
	f.expectWaiting("app.log.1.gz is incomplete")
	f.append("app.log.1.gz", archive[len(archive)-3:])
	f.expect("b")
}

// asLongAsItsFirstLine returns an archive of two lines whose size is that of the first line.
func asLongAsItsFirstLine() (archive, first, second string) {
	second = strings.Repeat("b", 300)
	for len(archive) != len(first)+1 {
		first += "a"
		archive = compress(".gz", first+"\n"+second+"\n")
	}
	return archive, first, second
}

func TestArchiveWithTheSizeOfTheTextThatWasRead(t *testing.T) {
	archive, first, second := asLongAsItsFirstLine()
	for _, restarts := range []bool{false, true} {
		f := newFixture(t)
		f.append("app.log", first+"\n")
		f.expect(first)
		if restarts {
			f.stop()
		}
		f.append("app.log.1.gz", archive)
		assert.NoError(t, os.Truncate(f.path("app.log"), 0))
		f.expect(second)
		f.stop()
		f.expect()
	}
}

func TestStateStaysSmall(t *testing.T) {
	f := newFixture(t)
	for i := range maxGenerations + 10 {
		f.append("app.log", fmt.Sprintln(i))
		assert.NoError(f.t, os.Chtimes(f.path("app.log"), f.now, f.now))
		f.expect(fmt.Sprint(i))
		f.rename("app.log", fmt.Sprint("app.log.", i))
		f.wait(time.Hour)
	}
	f.stop()
	f.expect()
	if len(f.tailer.logs[0].generations) > maxGenerations {
		t.Errorf("%d generations", len(f.tailer.logs[0].generations))
	}
}

func TestUnseenFileWithTheSameLongHeader(t *testing.T) {
	f, header := newFixture(t), strings.Repeat("column,", headBytes/6)
	f.append("app.log", header+"\na\n")
	f.expect(header, "a")
	f.stop()
	f.rename("app.log", "app.log.2")
	f.append("app.log.2.gz", compress(".gz", f.content("app.log.2")))
	f.append("app.log.1", header+"\nb\n")
	f.append("app.log", header+"\nc\n")
	f.expect(header, "b", header, "c")
}

// A scan during backpressure finds the archive while it is being written. It then grows to the size of the text that was read.
func TestArchiveGrowsToTheSizeOfTheTextThatWasRead(t *testing.T) {
	archive, first, second := asLongAsItsFirstLine()
	f := newFixture(t)
	f.append("app.log", first+"\n")
	f.expect(first)
	f.append("app.log.1.gz", archive[:len(archive)-4])
	assert.NoError(t, os.Truncate(f.path("app.log"), 0))
	f.tailer.scanIfOverdue(f.now.Add(time.Minute))
	f.append("app.log.1.gz", archive[len(archive)-4:])
	f.expect(second)
}

func TestArchiveWithTheSizeOfAnIncompleteCopy(t *testing.T) {
	first, second := strings.Repeat("a", 200), strings.Repeat("b", 300)
	archive := compress(".gz", first+"\n"+second+"\n")

	f := newFixture(t)
	f.append("app.log", first+"\n")
	f.expect(first)
	f.append("app.log.1", first[:len(archive)])
	assert.NoError(t, os.Truncate(f.path("app.log"), 0))
	f.expect()
	f.stop()
	f.append("app.log.1.gz", archive)
	assert.NoError(t, os.Remove(f.path("app.log.1")))
	f.expect(second)
}
