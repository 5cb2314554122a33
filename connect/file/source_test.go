// SPDX-License-Identifier: Apache-2.0

package file

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"gregor/connect"
	"gregor/connect/tasktest"
	"gregor/internal/service/connect/packed"
	"gregor/internal/testing/assert"
)

// fixture drives a tailer by hand, with its own clock.
type fixture struct {
	t       *testing.T
	dir     string
	config  connect.Config
	task    *tasktest.Task
	tailer  *tailer
	packs   bool // in every other run of the task
	now     time.Time
	records []connect.Record
}

type quietTask struct{ *tasktest.Task }

func (quietTask) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }

// newFixture follows app.log. In settings, @ stands for the directory.
func newFixture(t *testing.T, settings ...string) *fixture {
	f := &fixture{t: t, dir: t.TempDir(), task: tasktest.New(t), now: time.Now()}
	f.config = connect.Config{"topic": "logs", "file": f.path("app.log")}
	for _, setting := range settings {
		name, value, _ := strings.Cut(setting, "=")
		f.config[name] = strings.ReplaceAll(value, "@", f.dir)
	}
	t.Cleanup(f.stop)
	return f
}

func (f *fixture) path(name string) string { return filepath.Join(f.dir, name) }

func (f *fixture) append(name, text string) {
	assert.NoError(f.t, os.MkdirAll(filepath.Dir(f.path(name)), 0o755))
	file, err := os.OpenFile(f.path(name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	assert.NoError(f.t, err)
	defer file.Close()
	file.WriteString(text)
}

func (f *fixture) content(name string) string {
	data, err := os.ReadFile(f.path(name))
	assert.NoError(f.t, err)
	return string(data)
}

func (f *fixture) rename(from, to string) { assert.NoError(f.t, os.Rename(f.path(from), f.path(to))) }

func (f *fixture) stop() {
	if f.tailer != nil {
		f.tailer.Close()
		f.tailer = nil
	}
}

func (f *fixture) open() {
	task, err := f.task.OpenSource(Source(), f.config)
	assert.NoError(f.t, err)
	f.tailer = task.(*tailer)
	f.tailer.task = quietTask{f.task}
	f.packs = !f.packs
	if f.packs {
		f.tailer.Pack(f.tailer.lineSchema().Kind)
	}
}

// poll reads and commits one batch, and starts the task if it is stopped.
func (f *fixture) poll(scan bool) bool {
	if f.tailer == nil {
		f.open()
	}
	if scan {
		f.tailer.nextScan = time.Time{}
	}
	records := packed.Unpack(f.tailer.poll(f.now))
	f.task.Commit(records...)
	for _, r := range records {
		if r.Topic != "" {
			f.records = append(f.records, r)
		}
	}
	return len(records) > 0
}

func (f *fixture) drain() []connect.Record {
	for idle := 0; idle < 2; idle++ {
		if f.poll(true) {
			idle = -1
		}
	}
	records := f.records
	f.records = nil
	return records
}

func (f *fixture) wait(d time.Duration) { f.now = f.now.Add(d) }

func lines(records []connect.Record) (texts []string) {
	for _, r := range records {
		texts = append(texts, r.Value.Value.(string)+strings.Repeat("…", len(r.Headers)))
	}
	return texts
}

func (f *fixture) expect(want ...string) {
	f.t.Helper()
	if got := lines(f.drain()); !slices.Equal(got, want) {
		f.t.Fatalf("read %.200q, want %.200q", got, want)
	}
}

func (f *fixture) expectWaiting(reason string) {
	f.t.Helper()
	if got := f.task.WaitingFor(); !strings.Contains(got, reason) {
		f.t.Errorf("waits for %q, want %q", got, reason)
	}
}

func TestEncodingsAndLineEnds(t *testing.T) {
	for _, c := range []struct{ written, mark, setting, word string }{
		{"utf8", "", "", "größe😀"}, {"utf8", "\ufeff", "latin1", "größe"},
		{"UTF-16LE", "\ufeff", "", "\u0a01\u0100\u0a0d😀"}, {"UTF-16BE", "\ufeff", "", "\u0a01\u0100\u0a0d😀"},
		{"UTF-16LE", "", "", "ö"}, {"UTF-16BE", "", "", "ö"},
		{"windows-1252", "", "Cp1252", "5 €"}, {"KOI8-R", "", "koi8_r", "мир"}, {"IBM850", "", "cp850", "ö"},
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			want := []string{`a;"b,c"`, "", c.word, " x\t"}
			text := c.mark + strings.Join(want, end) + end
			if cs, _ := findCharset(c.written); cs.encoding != nil {
				text, _ = cs.encoding.NewEncoder().String(text)
			}
			f := newFixture(t, "encoding="+c.setting)
			for i := range len(text) { // a restart behind every byte
				f.append("app.log", text[i:i+1])
				f.poll(true)
				f.stop()
			}
			f.expect(want...)
			if got := readStream(t, f.config, text); !slices.Equal(got, want) {
				t.Errorf("%v from standard input: %q", c, got)
			}
		}
	}
}

func readStream(t *testing.T, c connect.Config, text string) (got []string) {
	c, _ = Source().Configure(c)
	b, _ := newBatch(c, tasktest.New(t))
	task := streamTask{reader: reader{batch: b}, input: newStream(iotest.OneByteReader(strings.NewReader(text)))}
	for {
		records, err := task.Read(t.Context())
		got = append(got, lines(records)...)
		if err != nil {
			return got
		}
	}
}

func TestUndecodableText(t *testing.T) {
	f := newFixture(t)
	f.append("app.log", "gr\xf6\xdfe\n")
	f.expect("gr\ufffd\ufffde")
	if f.task.Counter("undecodable_lines") != 1 {
		t.Error("not counted")
	}
	f = newFixture(t)
	f.append("app.log", "\xff\xfe\x00\x00a\x00\x00\x00\n\x00\x00\x00")
	f.expect()
	f.expectWaiting("UTF-32")
}

func TestMissingLineEndIsReported(t *testing.T) {
	f := newFixture(t)
	f.append("app.log", "a\nb")
	f.expect("a")
	f.wait(time.Minute)
	f.expect()
	f.expectWaiting("app.log has no line end")
	f.append("app.log", "\n")
	f.expect("b")
	if reason := f.task.WaitingFor(); reason != "" {
		t.Error(reason)
	}
}

func TestFormats(t *testing.T) {
	f := newFixture(t, "format=bytes")
	f.append("app.log", "\x93\xfa\r\n")
	if got := f.drain()[0].Value.Value.([]byte); string(got) != "\x93\xfa" {
		t.Errorf("bytes %q", got)
	}
	f = newFixture(t, "format=event", "event.host=web1")
	f.append("app.log", "hi\n")
	r := f.drain()[0]
	assert.NoError(f.t, r.Value.Schema.Validate(r.Value.Value))
	if e := r.Value.Value.(connect.Struct); e.Get("message") != "hi" || e.Get("app") != "app" || e.Get("file") != f.path("app.log") ||
		r.Key.Value != "web1" {
		t.Errorf("event %v", e.Values)
	}
}

func TestLongLines(t *testing.T) {
	f := newFixture(t, "max.line.bytes=16")
	f.append("app.log", "0123456789abcdef\n0123456789abcde€x\n")
	f.expect("0123456789abcdef", "0123456789abcde…", "€x")
	f = newFixture(t)
	long := strings.Repeat("x", 512<<10)
	f.append("app.log", long+long+"y\n")
	f.expect(long+"…", long+"…", "y")
}

func TestMultiline(t *testing.T) {
	f := newFixture(t, `multiline.start=^\d`, "max.line.bytes=20")
	f.append("app.log", "intro\n1 a\r\n\tat b\r\n2 c\n")
	f.expect("intro", "1 a\n\tat b")
	f.stop()
	f.append("app.log", "\tat d\n\tat a long name\n")
	f.expect("2 c\n\tat d…")
	f.wait(time.Second)
	f.expect("\tat a long name")
}

func TestFirstStart(t *testing.T) {
	for setting, want := range map[string][]string{
		"gregor.from=start": {"a", "bc"}, "gregor.from=end": {"bc"}, "files=@/*": {"older", "old", "a", "bc"},
	} {
		f := newFixture(t, setting)
		f.append("app.log.2.gz", compress(".gz", "older\n"))
		assert.NoError(f.t, os.Chtimes(f.path("app.log.2.gz"), f.now, f.now.Add(-time.Hour)))
		f.append("app.log.1", "old\n")
		f.append("app.log", "a\nb")
		f.poll(true)
		f.stop()
		f.append("app.log", "c\n")
		f.expect(want...)
	}
}

func TestOffsetsOfJavaAndOfOperators(t *testing.T) {
	f := newFixture(t)
	partition := map[string]any{"filename": f.path("app.log")}
	f.task.Commit(connect.Record{Position: &connect.Position{Partition: partition, Offset: map[string]any{"position": 2}}})
	f.expect()
	f.append("app.log", "a\nb\nc\n")
	f.expect("b", "c")
	f.stop()
	offset, _ := f.task.Offset(t.Context(), partition)
	if offset["position"] != int64(6) {
		t.Errorf("offset %v", offset)
	}
	offset["position"] = 4
	f.task.Commit(connect.Record{Position: &connect.Position{Partition: partition, Offset: offset}})
	f.expect("c")
	for _, bad := range []map[string]any{{}, {"position": "1"}, {"position": int64(-1)}, {"position": int64(1), "state": "{"}} {
		if (source{}).ValidateOffsets(f.config, []connect.Position{{Partition: partition, Offset: bad}}) == nil {
			t.Errorf("%v was accepted", bad)
		}
	}
}

func TestPatterns(t *testing.T) {
	f := newFixture(t, "file=", "files=@/**/*.log", "files.exclude=debug*")
	f.expect()
	f.expectWaiting("no file matches")
	for _, name := range []string{"a.log", "x/y/b.log", "x/debug.log", "c.txt"} {
		f.append(name, name+"\n")
	}
	assert.NoError(f.t, os.Symlink(f.path("a.log"), f.path("link.log")))
	f.expect("a.log", "x/y/b.log")
	f.rename("x/y/b.log", "x/moved.log")
	f.append("x/moved.log", "more\n")
	f.expect("more")
	assert.NoError(f.t, os.RemoveAll(f.dir))
	for range 3 {
		f.expect()
		f.wait(2 * forgetAfter)
	}
	if stored, _ := f.task.Offsets(t.Context()); len(stored) > 0 {
		t.Errorf("deleted files are remembered: %v", stored)
	}
}

func TestAllowedPaths(t *testing.T) {
	f := newFixture(t, "file=", "files=@/logs/*")
	f.task.Access.Paths = []string{f.path("logs")}
	f.append("private", "private\n")
	f.append("logs/a", "a\n")
	assert.NoError(f.t, os.Symlink(f.path("private"), f.path("logs/b")))
	f.expect("a")
	f.expectWaiting("gregor.connect.paths")
	outside := f.config.With("file", f.path("private"))
	_, sourceErr := f.task.OpenSource(Source(), outside)
	_, sinkErr := f.task.OpenSink(Sink(), outside)
	if !errors.Is(sourceErr, connect.ErrNotAllowed) || !errors.Is(sinkErr, connect.ErrNotAllowed) {
		t.Error(sourceErr, sinkErr)
	}
}

func TestBadSettings(t *testing.T) {
	for _, setting := range []string{"file=@", "files=a/b[", "encoding=Shift_JIS", "encoding=IBM037", "multiline.start=(", "batch.size=0"} {
		f := newFixture(t, setting)
		_, err := f.task.OpenSource(Source(), f.config)
		if e, ok := errors.AsType[*connect.SettingError](err); !ok || !strings.HasPrefix(setting, e.Name+"=") {
			t.Errorf("%s: %v", setting, err)
		}
	}
}

func BenchmarkRead(b *testing.B) {
	const count = 200_000
	path := filepath.Join(b.TempDir(), "app.log")
	os.WriteFile(path, []byte(strings.Repeat(strings.Repeat("x", 99)+"\n", count)), 0o644)
	b.SetBytes(100 * count)
	for b.Loop() {
		task, _ := tasktest.New(b).OpenSource(Source(), connect.Config{"file": path, "topic": "logs"})
		for n := 0; n < count; {
			records, _ := task.Read(b.Context())
			n += len(records)
		}
		task.Close()
	}
}
