// SPDX-License-Identifier: Apache-2.0

package objects

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect"
	"gregor/connect/objects/internal/store"
	"gregor/connect/tasktest"
	"gregor/internal/service/connect/convert"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

var (
	origin = connect.TopicPartition{Topic: "t", Partition: 3}
	noon   = time.Date(2020, 12, 31, 12, 40, 0, 0, time.UTC)
)

func config(dir, settings string) connect.Config {
	c := connect.Config{"topics.dir": dir, "filename.offset.zero.pad.width": "0", "timestamp.extractor": "Record"}
	for setting := range strings.FieldsSeq(settings) {
		name, value, _ := strings.Cut(setting, "=")
		c[name] = value
	}
	return c
}

func openWriter(t testing.TB, task *tasktest.Task, p connect.Plugin, c connect.Config) *writer {
	w, err := task.OpenSink(p, c)
	assert.NoError(t, err)
	t.Cleanup(func() { w.Close() })
	_, err = w.Assigned(t.Context(), map[connect.TopicPartition]int64{origin: -1})
	assert.NoError(t, err)
	return w.(*writer)
}

func openDirectory(t testing.TB, dir, settings string) *writer {
	return openWriter(t, tasktest.New(t), Directory(), config(dir, settings))
}

// records parses JSON values. They are a minute apart.
func records(t testing.TB, texts ...string) (list []connect.Record) {
	for i, text := range texts {
		v, err := convert.ParseJSON([]byte(text))
		assert.NoError(t, err)
		list = append(list, connect.Record{
			Topic: "t", Origin: origin, Offset: int64(i), Time: noon.Add(time.Duration(i) * time.Minute),
			Value: connect.Data{Value: v},
		})
	}
	return list
}

func writeAll(w *writer, list []connect.Record) error {
	err := w.Write(context.Background(), list)
	if err == nil {
		_, err = w.Flush(context.Background(), true)
	}
	return err
}

func filesIn(dir string) (names []string) {
	fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, _ error) error {
		if !e.IsDir() {
			names = append(names, name)
		}
		return nil
	})
	return names
}

func TestNames(t *testing.T) {
	const value = `{"user":{"name":"../é b"},"n":7,"at":"2019-02-03 04:05:06+01:00"}`
	for settings, want := range map[string]string{
		"filename.offset.zero.pad.width=10":                   "t/partition=3/t+3+0000000000+0000000002.json",
		"flush.size=2 format.class=x.ParquetFormat":           "t/partition=3/t+3+0+1.snappy.parquet t/partition=3/t+3+2+2.snappy.parquet",
		"rotate.interval.ms=120000 format.class=avro":         "t/partition=3/t+3+0+1.avro t/partition=3/t+3+2+2.avro",
		"gregor.file.max.bytes=99 file.compression.type=gzip": "t/partition=3/t+3+0+1.json.gz t/partition=3/t+3+2+2.json.gz",

		"partitioner.class=Field partition.field.name=user.name,n,none": "t/user.name=..%2Fé%20b/n=7/none=" + noValue + "/t+3+0+2.json",

		"partitioner.class=Hourly timestamp.extractor=RecordField timestamp.field=at": "t/year=2019/month=02/day=03/hour=03/t+3+0+2.json",

		"partitioner.class=TimeBased path.format=YYYY/HHmm partition.duration.ms=3600000 timezone=Asia/Kolkata": "t/2020/1800/t+3+0+2.json",

		"partitioner.class=Hourly timezone=+05:30 locale=de": "t/year=2020/month=12/day=31/hour=18/t+3+0+2.json",
	} {
		dir := t.TempDir()
		assert.NoError(t, writeAll(openDirectory(t, dir, settings), records(t, value, value, value)))
		if got := strings.Join(filesIn(dir), " "); got != want {
			t.Errorf("%s: %s", settings, got)
		}
	}
}

func TestParquetFilesCountTheirRecordsAsJSON(t *testing.T) {
	const line = `{"a long name of a field":1}` + "\n"
	dir, perFile := t.TempDir(), 2+seeds.Random(t).IntN(3)
	w := openDirectory(t, dir, fmt.Sprint("format.class=parquet gregor.file.max.bytes=", perFile*len(line)))
	assert.NoError(t, writeAll(w, records(t, slices.Repeat([]string{line}, 3*perFile)...)))
	assert.Equal(t, "the files", len(filesIn(dir)), 3)
}

func TestDirectoriesOfANullThatIsKept(t *testing.T) {
	at := &connect.Schema{Kind: connect.KindString, Optional: true, Default: "2019-02-03", KeepsNull: true}
	row := connect.NewStruct(&connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{{Name: "at", Schema: at}}})
	for settings, want := range map[string]string{
		"partitioner.class=Field partition.field.name=at":                            "t/at=" + noValue + "/t+3+0+0.json",
		"partitioner.class=Daily timestamp.extractor=RecordField timestamp.field=at": "t/year=2019/month=02/day=03/t+3+0+0.json",
	} {
		dir, list := t.TempDir(), records(t, "0")
		list[0].Value = connect.Data{Schema: row.Schema, Value: row}
		assert.NoError(t, writeAll(openDirectory(t, dir, settings), list))
		assert.Equal(t, settings, strings.Join(filesIn(dir), " "), want)
		assert.Equal(t, "the file", string(firstFile(t, dir)), `{"at":null}`+"\n")
	}
}

func TestTheDirectoryComesFromTheDefaultedValue(t *testing.T) {
	tier := &connect.Schema{Kind: connect.KindString, Optional: true}
	schema := &connect.Schema{Kind: connect.KindStruct, Fields: []connect.Field{{Name: "tier", Schema: tier}}}
	dir, list, task := t.TempDir(), records(t, "0"), tasktest.New(t)
	list[0].Value = connect.Data{Schema: schema, Value: connect.NewStruct(schema)}
	list[0].DefaultedValue = connect.Data{Schema: schema, Value: connect.Struct{Schema: schema, Values: []any{"basic"}}}

	c := assert.Must(Directory().Configure(config(dir, "partitioner.class=Field partition.field.name=tier")))
	w := assert.Must(Directory().Sink().Open(connect.WithAccess(t.Context(), task.Access), c, task)).(*writer)
	defer w.Close()
	assert.Must(w.Assigned(t.Context(), map[connect.TopicPartition]int64{origin: -1}))
	assert.NoError(t, writeAll(w, list))
	assert.Equal(t, "the files", strings.Join(filesIn(dir), " "), "t/tier=basic/t+3+0+0.json")
	assert.Equal(t, "the file", string(firstFile(t, dir)), `{"tier":null}`+"\n")
}

func TestDirectoriesThatSparkReads(t *testing.T) {
	const byCity = "partitioner.class=Field partition.field.name=c"
	list := records(t, `{"c":"L’Aquila"}`, `{"c":"दिल्ली"}`, `{"c":""}`, `{}`)
	dir := t.TempDir()
	assert.NoError(t, writeAll(openDirectory(t, dir, byCity), list))
	want := []string{"t/c=L’Aquila/t+3+0+0.json", "t/c=" + noValue + "/t+3+2+3.json", "t/c=दिल्ली/t+3+1+1.json"}
	if got := filesIn(dir); !slices.Equal(got, want) {
		t.Errorf("files %q, want %q", got, want)
	}

	// The records are stored under the other names, and their offsets are not committed.
	dir = t.TempDir()
	earlier := openDirectory(t, dir, byCity)
	earlier.layout.hasOtherNames = true
	assert.NoError(t, writeAll(earlier, list))
	assert.NoError(t, writeAll(openDirectory(t, dir, byCity), list))
	want = []string{"t/c=/t+3+2+2.json", "t/c=L%E2%80%99Aquila/t+3+0+0.json", "t/c=null/t+3+3+3.json", "t/c=द%E0%A4%BFल%E0%A5%8Dल%E0%A5%80/t+3+1+1.json"}
	if got := filesIn(dir); !slices.Equal(got, want) {
		t.Errorf("files %q, want only the earlier %q", got, want)
	}
}

func TestSettingsThatDecideTheData(t *testing.T) {
	price, _ := connect.ParseDecimal("10.00")
	dir, list := t.TempDir(), records(t, "0", "null")
	list[0].Value = connect.Data{Schema: connect.DecimalSchema(2), Value: price}
	w := openDirectory(t, dir, "json.decimal.format=base64 behavior.on.null.values=ignore report.null.values.to.dlq=true errors.tolerance=all")
	if err := w.Write(t.Context(), list); !errors.As(err, new(*connect.RecordError)) {
		t.Errorf("a tombstone gives %v, want a bad record", err)
	}
	assert.NoError(t, writeAll(w, nil))
	if got, want := string(firstFile(t, dir)), `"A+g="`+"\n"; got != want {
		t.Errorf("the file has %q, want %q", got, want)
	}
}

func TestScheduledRotation(t *testing.T) {
	dir, now := t.TempDir(), noon
	w := openDirectory(t, dir, "rotate.schedule.interval.ms=3600000")
	w.now = func() time.Time { return now }
	assert.NoError(t, w.Write(t.Context(), records(t, "1")))
	for files, wait := range []time.Duration{19 * time.Minute, time.Minute} {
		now = now.Add(wait)
		if _, err := w.Flush(t.Context(), false); err != nil || len(filesIn(dir)) != files {
			t.Errorf("at %v: %v, %v", now, filesIn(dir), err)
		}
	}
}

func TestBadRecordsAffectNoOthers(t *testing.T) {
	for _, c := range [][3]string{
		{"", "null", "behavior.on.null.values"},
		{"partitioner.class=Field partition.field.name=f", `{"f":[]}`, "only strings"},
		{"partitioner.class=Field partition.field.name=f", `"text"`, "value.converter"},
		{"partitioner.class=Field partition.field.name=f", `{"f":"` + strings.Repeat("/", 90) + `"}`, "too long"},
		{"partitioner.class=Daily timestamp.extractor=RecordField timestamp.field=f", `{"f":"01/02/2024"}`, "ISO 8601"},
	} {
		dir, list := t.TempDir(), records(t, `{"f":1}`, c[1], `{"f":1}`)
		w := openDirectory(t, dir, c[0])
		if bad, ok := errors.AsType[*connect.RecordError](w.Write(t.Context(), list)); !ok || bad.Index != 1 ||
			!strings.Contains(bad.Error(), c[2]) {
			t.Fatalf("%s: %v", c[2], bad)
		}
		assert.NoError(t, writeAll(w, list[2:]))
		if files := filesIn(dir); len(files) != 1 || !strings.Contains(files[0], "t+3+0+2.") {
			t.Errorf("%s: %v", c[2], files)
		}
	}
}

func TestBadSettings(t *testing.T) {
	for _, settings := range []string{
		"format.class=OrcFormat", "timezone=Mars", "path.format='../..' partitioner.class=TimeBased", "file.delim=/",
		"partition.field.name= partitioner.class=Field", "hdfs.url=http://a", "hive.integration=true",
		"topics.dir=a/${topic}", "locale=de partitioner.class=TimeBased path.format=MMM",
	} {
		_, err := HDFS().Configure(config("d", "hdfs.url=hdfs://a "+settings))
		if bad, ok := errors.AsType[*connect.SettingError](err); !ok || !strings.HasPrefix(settings, bad.Name+"=") {
			t.Errorf("%s: %v", settings, err)
		}
	}
}

func TestReplacedTaskCannotWrite(t *testing.T) {
	dir, list := t.TempDir(), records(t, "1", "2")
	replaced, current := openDirectory(t, dir, ""), openDirectory(t, dir, "")
	assert.NoError(t, writeAll(current, list))
	assert.NoError(t, os.Remove(filepath.Join(dir, filesIn(dir)[0])))
	if err := writeAll(replaced, list[:1]); err == nil || len(filesIn(dir)) > 0 {
		t.Error(err, filesIn(dir))
	}
}

func TestRewindFillsGapsAndNoticesANewTopic(t *testing.T) {
	dir, list := t.TempDir(), records(t, "0", "1", "2", "3", "4", "5")
	assert.NoError(t, writeAll(openDirectory(t, dir, "flush.size=2"), list))
	files := filesIn(dir)
	assert.NoError(t, os.Remove(filepath.Join(dir, files[1])))
	assert.NoError(t, writeAll(openDirectory(t, dir, ""), list))
	if !slices.Equal(filesIn(dir), files) {
		t.Error(filesIn(dir))
	}
	assert.NoError(t, os.Chtimes(filepath.Join(dir, files[0]), noon, noon.Add(-time.Hour)))
	if err := writeAll(openDirectory(t, dir, ""), list); err == nil || !strings.Contains(err.Error(), "created anew") {
		t.Error(err)
	}
}

func TestRecreatedTopicHasFilesOfItsOwn(t *testing.T) {
	dir, task := t.TempDir(), tasktest.New(t)
	for i, id := range []string{"a", "b", "b", "a"} {
		task.TopicIDs = map[string]string{"t": id}
		assert.NoError(t, writeAll(openWriter(t, task, Directory(), config(dir, "")), records(t, "0", "1", "2", "3")[:i+1]))
	}
	if got := strings.Join(filesIn(dir+"/t/partition=3"), " "); got != "t+3+0+0.json t+3+1+3.json t@b+3+0+1.json t@b+3+2+2.json" {
		t.Error(got)
	}
}

func TestRecreatedTopicKeepsItsNamesWhenTheOldMarkExpires(t *testing.T) {
	for _, written := range []int{0, 2} {
		dir, task, list := t.TempDir(), tasktest.New(t), records(t, "0", "1", "2")
		task.TopicIDs = map[string]string{"t": "a"}
		assert.NoError(t, writeAll(openWriter(t, task, Directory(), config(dir, "")), list))
		task.TopicIDs["t"] = "b"
		assert.NoError(t, writeAll(openWriter(t, task, Directory(), config(dir, "")), list[:written]))
		assert.NoError(t, os.Remove(filepath.Join(dir, "t/partition=3/t+3+0+2.json")))
		assert.NoError(t, os.Remove(filepath.Join(dir, "_topic_ids/t/a")))
		assert.NoError(t, writeAll(openWriter(t, task, Directory(), config(dir, "flush.size=2")), list))
		if got := strings.Join(filesIn(dir+"/t/partition=3"), " "); got != "t@b+3+0+1.json t@b+3+2+2.json" {
			t.Errorf("after %d records: %s", written, got)
		}
	}
}

func TestS3WithoutCredentialsAsksNobody(t *testing.T) {
	for _, name := range []string{"AWS_ACCESS_KEY_ID", "AWS_ACCESS_KEY", "AWS_SECRET_ACCESS_KEY", "AWS_SECRET_KEY"} {
		t.Setenv(name, "")
	}
	for _, name := range []string{"HOME", "AWS_SHARED_CREDENTIALS_FILE", "AWS_CONFIG_FILE"} {
		t.Setenv(name, filepath.Join(t.TempDir(), "none"))
	}
	task := tasktest.New(t)
	task.Access.Lookup = func(context.Context, string) ([]netip.Addr, error) { t.Error("looked up"); return nil, io.EOF }
	task.Access.Dial = func(context.Context, string, string) (net.Conn, error) { t.Error("dialled"); return nil, io.EOF }
	if _, err := task.OpenSink(S3(), config("d", "s3.bucket.name=bucket store.url=http://store.invalid")); err == nil || !strings.Contains(err.Error(), "gregor.aws.role") {
		t.Error(err)
	}
}

// flakyStore fails before and after it has stored an object.
type flakyStore struct {
	store.Store
	random  *rand.Rand
	objects []store.Object
	lines   []string
}

func (s *flakyStore) Claim(context.Context, connect.TopicPartition) error { return nil }
func (s *flakyStore) Mark(context.Context, string, string) error          { return nil }
func (s *flakyStore) Marks(context.Context, string) ([]string, error)     { return []string{"id"}, nil }
func (s *flakyStore) Close() error                                        { return nil }

func (s *flakyStore) List(_ context.Context, _ connect.TopicPartition, dir string, offset int64) (store.Listing, error) {
	end := offset + 1 + s.random.Int64N(60)
	objects := slices.DeleteFunc(slices.Clone(s.objects), func(o store.Object) bool { return o.Dir != dir || o.First >= end })
	return store.Listing{Objects: objects, End: end}, nil
}

func (s *flakyStore) Put(_ context.Context, o store.Object, content *io.SectionReader) error {
	fate := s.random.IntN(12)
	if fate > 0 {
		text, _ := io.ReadAll(content)
		o.Modified = time.Now()
		s.objects, s.lines = append(s.objects, o), append(s.lines, strings.Fields(string(text))...)
	}
	if fate < 2 {
		return io.ErrClosedPipe
	}
	return nil
}

// Records come late, offsets have gaps, and each task has other limits.
func TestExactlyOnceSimulation(t *testing.T) {
	for seed := range seeds.All(t, 30, 10) {
		random, task := rand.New(rand.NewPCG(seed, 0)), tasktest.New(t)
		target, plugin := &flakyStore{random: random}, Directory()
		plugin.Sink = func() connect.Sink {
			return sink(func(context.Context, connect.Config, store.Naming) (store.Store, error) { return target, nil })
		}
		var want []string
		for i := range 80 {
			want = append(want, fmt.Sprint(100+i))
		}
		left := records(t, want...)
		for i := range left {
			left[i].Offset, left[i].Time = int64(2*i), noon.Add(time.Duration(3*i-random.IntN(150))*time.Minute)
		}
		for len(left) > 0 {
			task.Memory = spoolBufferBytes * (1 + random.IntN(5))
			w := openWriter(t, task, plugin, config("d", fmt.Sprintf("partitioner.class=Hourly flush.size=%d gregor.open.files=%d", random.IntN(9), 1+random.IntN(5))))
			committed := runUntilFailure(w, left, random)
			left = slices.DeleteFunc(left, func(r connect.Record) bool { return r.Offset < committed })
			w.Close()
		}
		slices.Sort(target.lines)
		if !slices.Equal(target.lines, want) || task.Reserved() != 0 {
			t.Fatalf("seed %d: %v, %d bytes reserved", seed, target.lines, task.Reserved())
		}
	}
}

func runUntilFailure(w *writer, list []connect.Record, random *rand.Rand) (committed int64) {
	for batch := range slices.Chunk(list, 1+random.IntN(20)) {
		if w.Write(context.Background(), batch) != nil {
			break
		}
		durable, err := w.Flush(context.Background(), random.IntN(5) == 0)
		if err != nil || random.IntN(10) == 0 {
			break
		}
		committed = durable[origin]
		if durable == nil {
			committed = batch[len(batch)-1].Offset + 1
		}
	}
	return committed
}

func BenchmarkWrite(b *testing.B) {
	const value = `{"message":"GET /index.html 200 took 12 ms","time":1700000000000,"host":"web1","app":"shop","attributes":{"pid":"7"}}`
	list := records(b, slices.Repeat([]string{value}, 50_000)...)
	for _, format := range []string{"json", "avro", "parquet"} {
		b.Run(format, func(b *testing.B) {
			b.SetBytes(int64(len(list) * len(value)))
			for b.Loop() {
				assert.NoError(b, writeAll(openDirectory(b, b.TempDir(), "format.class="+format), list))
			}
		})
	}
}
