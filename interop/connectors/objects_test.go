// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connectors

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"math"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/colinmarc/hdfs/v2"
	"github.com/minio/minio-go/v7"

	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/connect/objects"
	"gregor/connect/tasktest"
	"gregor/internal/security/certs/certstest"
	"gregor/internal/service/connect/convert"
	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

// objectsTask is a sink task with one partition, driven by hand.
type objectsTask struct {
	connect.SinkTask
	*tasktest.Task
	t      *testing.T
	origin connect.TopicPartition
}

// objectsOpen takes a topic as NAME or NAME@ID.
func objectsOpen(t *testing.T, p connect.Plugin, c connect.Config, topic string) objectsTask {
	t.Helper()
	topic, id, _ := strings.Cut(topic, "@")
	o := objectsTask{Task: tasktest.New(t), t: t, origin: connect.TopicPartition{Topic: topic}}
	o.Memory = 100_000 // several row groups
	o.TopicIDs = map[string]string{topic: id}
	var err error
	o.SinkTask, err = o.OpenSink(p, c)
	fixture.Check(t, err)
	t.Cleanup(func() { o.Close() })
	_, err = o.Assigned(t.Context(), map[connect.TopicPartition]int64{o.origin: -1})
	fixture.Check(t, err)
	return o
}

// write begins at offset 0.
func (o objectsTask) write(values ...any) objectsTask {
	o.t.Helper()
	for i, v := range values {
		fixture.Check(o.t, o.Write(o.t.Context(), []connect.Record{
			{Topic: o.origin.Topic, Origin: o.origin, Offset: int64(i), Value: connect.Data{Value: v}},
		}))
	}
	return o
}

func (o objectsTask) flush() error {
	_, err := o.Flush(o.t.Context(), true)
	return err
}

func objectsTypedRows() []any {
	of := func(k connect.Kind) *connect.Schema { return &connect.Schema{Kind: k, Optional: true} }
	list := func(s *connect.Schema) *connect.Schema {
		return &connect.Schema{Kind: connect.KindArray, Optional: true, Elem: s}
	}
	text, numbers := &connect.Schema{Kind: connect.KindString}, list(of(connect.KindInt32))
	inner := &connect.Schema{
		Kind: connect.KindStruct, Name: "Inner", Optional: true,
		Fields: []connect.Field{{Name: "z", Schema: text}, {Name: "y", Schema: numbers}},
	}
	s := &connect.Schema{Kind: connect.KindStruct, Name: "Row"}
	full, empty := connect.Struct{Schema: s}, connect.Struct{Schema: s}
	add := func(name string, schema *connect.Schema, value, emptyValue any) {
		s.Fields = append(s.Fields, connect.Field{Name: name, Schema: schema.AsOptional()})
		full.Values, empty.Values = append(full.Values, value), append(empty.Values, emptyValue)
	}
	price, _ := connect.ParseDecimal("-12.34")
	add("small", of(connect.KindInt8), int8(-8), nil)
	add("long", of(connect.KindInt64), int64(math.MaxInt64), nil)
	add("float", of(connect.KindFloat32), float32(1.5), nil)
	add("flag", of(connect.KindBool), true, nil)
	add("text", text, "größe\n", "")
	add("bytes", of(connect.KindBytes), []byte{0, 255}, []byte{})
	add("price", connect.DecimalSchema(2), price, nil)
	add("day", connect.DateSchema(), time.Date(2020, 2, 29, 0, 0, 0, 0, time.UTC), nil)
	add("at", connect.TimestampSchema(), time.Date(2020, 2, 29, 1, 2, 3, 4e6, time.UTC), nil)
	add("grid", list(numbers), []any{[]any{int32(1), nil}, []any{}, nil, []any{int32(2)}}, []any{})
	add("map", &connect.Schema{Kind: connect.KindMap, Key: text, Elem: inner},
		map[string]any{"a": connect.Struct{Schema: inner, Values: []any{"x", []any{int32(3)}}}, "b": nil}, map[string]any{})
	return []any{full, connect.NewStruct(s), empty}
}

func TestObjectFormats(t *testing.T) {
	t.Parallel()
	const repeats = 300
	dir, files := t.TempDir(), 0
	inferred, _ := convert.ParseJSON([]byte(`[{"n":1,"mixed":1,"items":[{"id":1},{"tags":["a","b"]}]},{"n":2.5,"mixed":{"a":true},"items":[],"late":false}]`))
	for _, f := range [][3]string{
		{"parquet", "parquet.codec", "none snappy gzip brotli lz4 zstd"}, {"avro", "avro.codec", "null deflate snappy zstandard"}, {"json", "file.compression.type", "none gzip zstd"},
	} {
		for codec := range strings.FieldsSeq(f[2]) {
			for topic, rows := range map[string][]any{"typed": objectsTypedRows(), "inferred": inferred.([]any)} {
				c := connect.Config{"topics.dir": dir + "/" + codec, "format.class": f[0], f[1]: codec}
				fixture.Check(t, objectsOpen(t, objects.Directory(), c, topic).write(slices.Repeat(rows, repeats)...).flush())
				files++
			}
		}
	}
	c := connect.Config{"topics.dir": dir + "/fields", "format.class": "parquet", "partitioner.class": "field", "partition.field.name": "f"}
	fixture.Check(t, objectsOpen(t, objects.Directory(), c, "fields").write(map[string]any{"f": "../a b=%"}).flush())
	fixture.Tool(t, "", fixture.Cache("objects-python", "bin", "python"),
		"../objects/read.py", dir, fmt.Sprint(repeats), fmt.Sprint(files)).Good(t)
}

// objectsTarget is a store with a sink's configuration for it.
type objectsTarget struct {
	plugin connect.Plugin
	config connect.Config
	read   func(topic string) string // all files of a topic, in the order of their names
}

func (o objectsTarget) expect(t *testing.T, topic, want string) {
	t.Helper()
	if got := o.read(topic); got != want {
		t.Errorf("%s has %d bytes, %.80q; want %d, %.80q", topic, len(got), got, len(want), want)
	}
}

func (o objectsTarget) test(t *testing.T, broker string) {
	for topic, value := range map[string]string{"small": "a", "large": strings.Repeat("x", 6<<20)} {
		replaced := objectsOpen(t, o.plugin, o.config, topic).write(value)
		fixture.Check(t, objectsOpen(t, o.plugin, o.config, topic).write(value, "b").flush())
		if err := replaced.flush(); err == nil {
			t.Error("a task that was replaced could write")
		}
		fixture.Check(t, objectsOpen(t, o.plugin, o.config, topic).write(value, "b", "c").flush())
		o.expect(t, topic, value+"\nb\nc\n")
	}
	for range 2 {
		c := o.config.With("partitioner.class", "field").With("partition.field.name", "f")
		fixture.Check(t, objectsOpen(t, o.plugin, c, "names").write(map[string]any{"f": "../é +%?&;#:"}).flush())
	}
	o.expect(t, "names", "{f=../é +%?&;#:}\n")
	for _, id := range []string{"old", "new", "new", "old"} {
		fixture.Check(t, objectsOpen(t, o.plugin, o.config, "recreated@"+id).write(id).flush())
	}
	o.expect(t, "recreated", "old\nnew\n")

	h := logsHarness(t, broker)
	h.KillAtEveryCall(func(name string) connecttest.Round {
		const want = "a\nb\nc\nd\ne\n"
		h.Produce(name, strings.Fields(want)...)
		c := connect.Config{"connector.class": o.plugin.Classes[0].Connector, "topics": name, "flush.size": "3", "gregor.file.max.ms": "1"}
		maps.Copy(c, o.config)
		return connecttest.Round{Config: c, Done: func() bool {
			return strings.Contains(o.read(name), "e")
		}, Check: func() { o.expect(t, name, want) }}
	})
}

func TestS3Sink(t *testing.T) {
	t.Parallel()
	server, ctx := fixture.StartMinIO(t), t.Context()
	addr, client := server.Addr, server.Client()
	target := objectsTarget{objects.S3(), connect.Config{
		"store.url": "http://" + addr, "s3.bucket.name": "bucket", "aws.access.key.id": "user", "aws.secret.access.key": "password",
		"s3.region": "us-east-1", "format.class": "string", "s3.part.size": "5242880",
	}, func(topic string) string {
		var text strings.Builder
		for info := range client.ListObjectsIter(ctx, "bucket",
			minio.ListObjectsOptions{Prefix: "topics/" + topic + "/", Recursive: true}) {
			object, err := client.GetObject(ctx, "bucket", info.Key, minio.GetObjectOptions{})
			fixture.Check(t, err)
			io.Copy(&text, object)
			object.Close()
		}
		return text.String()
	}}
	target.test(t, logsBroker(t))

	// Another connector wrote two objects, and did not commit their offsets.
	for offset, text := range map[int]string{0: "a\nb\n", 2: "c\nd\n"} {
		_, err := client.PutObject(ctx, "bucket", fmt.Sprintf("topics/java/partition=0/java+0+%010d.txt", offset),
			strings.NewReader(text), 4, minio.PutObjectOptions{})
		fixture.Check(t, err)
	}
	fixture.Check(t, objectsOpen(t, target.plugin, target.config, "java").write("a", "b", "c", "d", "e").flush())
	target.expect(t, "java", "a\nb\nc\nd\ne\n")

	if !testing.Short() {
		// The history is longer than a page of a listing, and its offsets outgrow their padding.
		c, values := target.config.With("flush.size", "1").With("filename.offset.zero.pad.width", "3"), slices.Repeat([]any{"a"}, 1100)
		fixture.Check(t, objectsOpen(t, target.plugin, c, "long").write(values...).flush())
		again := objectsOpen(t, target.plugin, c, "long").write(append(values, "b")...)
		if got := again.Counter("records_already_written"); got != int64(len(values)) {
			t.Errorf("%d records were found in a long history, want %d", got, len(values))
		}
	}

	for setting, cause := range map[string]string{"s3.bucket.name": "bucket does not exist", "aws.secret.access.key": "signature"} {
		if _, err := tasktest.New(t).OpenSink(target.plugin, target.config.With(setting, "wrong")); err == nil ||
			!strings.Contains(err.Error(), cause) {
			t.Errorf("wrong %s: %v", setting, err)
		}
	}
}

// objectsHDFS returns the NameNode's addresses.
func objectsHDFS(p *fixture.Folder, properties ...string) (rpc, web string) {
	cmd := exec.Command("java", append([]string{
		"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Djava.io.tmpdir=" + p.Dir, "-Djava.security.krb5.conf=" + p.File("krb5.conf"),
		"-cp", p.Dir + ":" + fixture.Cache("hdfs") + ":" + fixture.Cache("hdfs", "libs", "*"),
		"MiniHdfs", p.File("data"), "dfs.blocksize=4194304",
	}, properties...)...)
	cmd.Dir, cmd.Stderr = p.Dir, p.T.Output()
	cmd.StdinPipe()
	out, _ := cmd.StdoutPipe()
	process.StartInTest(p.T, cmd)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if n, _ := fmt.Sscanf(lines.Text(), "ready %s %s", &rpc, &web); n == 2 {
			return "localhost:" + rpc, "localhost:" + web
		}
	}
	p.T.Fatal("HDFS did not start")
	return "", ""
}

func TestHDFSSink(t *testing.T) {
	t.Parallel()
	settings := []string{"dfs.permissions.enabled=false"}
	if !testing.Short() {
		settings = append(settings, "dfs.ls.limit=2") // Listings have several pages.
	}
	rpc, web := objectsHDFS(fixture.NewFolder(t), settings...)
	client, err := hdfs.NewClient(hdfs.ClientOptions{Addresses: []string{rpc}, User: "reader"})
	fixture.Check(t, err)
	defer client.Close()
	standby := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"RemoteException":{"exception":"StandbyException"}}`, http.StatusForbidden)
	}))
	defer standby.Close()
	broker := logsBroker(t)
	read := func(dir string) (text string) {
		client.Walk(dir, func(path string, info os.FileInfo, err error) error {
			if err == nil && !info.IsDir() {
				content, _ := client.ReadFile(path)
				text += string(content)
			}
			return err
		})
		return text
	}
	t.Run("example", func(t *testing.T) { testLogsExample(t, rpc, read) })
	for scheme, nameNodes := range map[string]string{"hdfs": rpc, "webhdfs": standby.Listener.Addr().String() + "," + web} {
		t.Run(scheme, func(t *testing.T) {
			c := connect.Config{"hdfs.url": scheme + "://" + nameNodes + "/" + scheme, "format.class": "string"}
			objectsTarget{objects.HDFS(), c, func(topic string) string { return read("/" + scheme + "/topics/" + topic) }}.test(t, broker)
		})
	}
	if testing.Short() {
		return
	}
	hung, err := net.Listen("tcp", "127.0.0.1:0") // The kernel accepts its connections, and nobody answers.
	fixture.Check(t, err)
	defer hung.Close()
	for scheme, active := range map[string]string{"hdfs": rpc, "webhdfs": web} {
		t.Run("hung_"+scheme, func(t *testing.T) {
			c := connect.Config{"hdfs.url": fmt.Sprintf("%s://%s,%s/hung", scheme, hung.Addr(), active), "gregor.store.timeout.ms": "10000"}
			fixture.Check(t, objectsOpen(t, objects.HDFS(), c.With("format.class", "string"), scheme).write("a").flush())
			if got := read("/hung/topics/" + scheme); got != "a\n" {
				t.Errorf("the file has %q, want a", got)
			}
		})
	}
}

func objectsHadoopXML(properties ...string) string {
	text := "<configuration>"
	for _, property := range properties {
		name, value, _ := strings.Cut(property, "=")
		text += "<property><name>" + name + "</name><value>" + value + "</value></property>"
	}
	return text + "</configuration>"
}

func TestHDFSSinkWithKerberos(t *testing.T) {
	fixture.LongFormOnly(t)
	p := fixture.NewFolder(t)
	fixture.StartKDC(p)
	keytab := p.File("node.keytab")
	fixture.Kadmin(t, "addprinc", "-randkey", "HTTP/localhost")
	fixture.Kadmin(t, "ktadd", "-k", keytab, "HTTP/localhost")
	trust, keys := certstest.New(t, "CA").Files(t, p.Dir, "node")
	fixture.Tool(t, "", "openssl", "pkcs12", "-export", "-in", keys, "-out", p.File("node.p12"), "-passout", "pass:secret").Good(t)
	p.Write("ssl-server.xml", objectsHadoopXML("ssl.server.keystore.location="+p.File("node.p12"),
		"ssl.server.keystore.password=secret", "ssl.server.keystore.keypassword=secret"))
	p.Write("ssl-client.xml", objectsHadoopXML())
	security := []string{
		"hadoop.security.authentication=kerberos", "dfs.block.access.token.enable=true", "dfs.data.transfer.protection=privacy", "dfs.permissions.enabled=false",
		"dfs.http.policy=HTTPS_ONLY", "dfs.namenode.https-address=localhost:0", "dfs.datanode.https.address=localhost:0",
		"dfs.namenode.kerberos.principal=kafka/localhost@GREGOR.TEST", "dfs.namenode.keytab.file=" + keytab,
		"dfs.datanode.kerberos.principal=kafka/localhost@GREGOR.TEST", "dfs.datanode.keytab.file=" + keytab,
		"dfs.web.authentication.kerberos.principal=HTTP/localhost@GREGOR.TEST", "hadoop.http.authentication.type=kerberos",
		"hadoop.http.authentication.kerberos.principal=HTTP/localhost@GREGOR.TEST", "hadoop.http.authentication.kerberos.keytab=" + keytab,
	}
	rpc, web := objectsHDFS(p, security...)
	client := fixture.NewFolder(t)
	client.Write("hdfs-site.xml", objectsHadoopXML(append(security, "dfs.ha.namenodes.lake=a",
		"dfs.namenode.rpc-address.lake.a="+rpc, "dfs.namenode.https-address.lake.a="+web)...))
	for i, scheme := range []string{"hdfs", "swebhdfs", "hdfs"} { // each finds the files of those before
		task := objectsOpen(t, objects.HDFS(), connect.Config{
			"hdfs.url": scheme + "://lake", "hadoop.conf.dir": client.Dir, "ssl.truststore.location": trust,
			"hdfs.authentication.kerberos": "true", "connect.hdfs.principal": "alice", "connect.hdfs.keytab": p.File("alice.keytab"),
		}, "secure")
		fixture.Check(t, task.write([]any{"a", "b", "c"}[:i+1]...).flush())
		if found := task.Counter("records_already_written"); found != int64(i) {
			t.Errorf("%s found %d records, want %d", scheme, found, i)
		}
	}
}
