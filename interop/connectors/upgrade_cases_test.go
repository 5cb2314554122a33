// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connectors

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/colinmarc/hdfs/v2"
	"github.com/minio/minio-go/v7"
	"github.com/parquet-go/parquet-go"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/testing/localpostgres"
	"gregor/internal/testing/localrabbit"
	"gregor/interop/fixture"
)

const (
	upgradeAvro     = " value.converter=AvroConverter "
	upgradeEnvelope = " value.converter=JsonConverter "
	// upgradeDefaults has the property with which a converter writes a default for null, as earlier releases did without it.
	upgradeDefaults = upgradeEnvelope + "value.converter.replace.null.with.default=true "
	upgradeClock    = `\b\d{13,19}\b|\d{4}-\d\d-\d\dT[\d:.]+Z`

	// upgradeRow has the types and names that the releases write differently.
	upgradeRow = `{"schema":{"type":"struct","name":"Row","fields":[{"field":"city","type":"string"},
		{"field":"id","type":"int32"},{"field":"ID","type":"int32"},{"field":"none","type":"string","optional":true},
		{"field":"state","type":"string","optional":true,"default":"new"},
		{"field":"clock","type":"int32","name":"org.apache.kafka.connect.data.Time"},
		{"field":"day","type":"int32","name":"io.debezium.time.Date"},
		{"field":"price","type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]},
		"payload":{"city":"L’Aquila","id":1,"ID":2,"none":null,"state":null,"clock":1000,"day":3,"price":"A+g="}}`
)

func (u *upgrade) appendTo(name, text string) {
	f, err := os.OpenFile(u.folder.File(name), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	u.check(err)
	defer f.Close()
	_, err = f.WriteString(text)
	u.check(err)
}

func (u *upgrade) linesOf(name string) func() []string {
	return func() []string {
		text, _ := os.ReadFile(u.folder.File(name)) // It may not exist yet.
		lines := strings.Split(string(text), "\n")
		return lines[:len(lines)-1]
	}
}

// listener returns a case whose settings end with the name of a port.
func (u *upgrade) listener(settings, network, message string) upgradeCase {
	address := fixture.FreeAddr(u.T)
	_, port, _ := net.SplitHostPort(address)
	return upgradeCase{settings: settings + "=" + port + " topic=$N", varies: upgradeClock + `|127\.0\.0\.1:\d+`, feed: func() {
		conn, err := net.Dial(network, address)
		u.check(err)
		u.Cleanup(func() { conn.Close() })
		_, err = io.WriteString(conn, message)
		u.check(err)
	}}
}

func (u *upgrade) addLocalSources() {
	u.cases["file-source"] = upgradeCase{
		settings: "FileStreamSource topic=$N file=" + u.folder.File("in") + upgradeAvro,
		feed:     func() { u.appendTo("in", "größe\n") },
	}
	u.cases["syslog"] = u.listener("syslog-source syslog.port", "tcp",
		"<34>1 2020-02-29T01:02:03Z host app 7 id - text\n")
	u.cases["statsd"] = u.listener("statsd-source statsd.port", "udp", "hits:2|c|#a:b\n")

	target := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, "# TYPE hits counter\nhits{a=\"b\"} 2\n")
	}))
	u.Cleanup(target.Close)
	u.cases["prometheus"] = upgradeCase{
		settings: "prometheus-source topic=$N scrape.interval=1s scrape.targets=" + target.URL, count: 3,
		varies: upgradeClock + `|_seconds","type":"gauge","value":[^,]+`,
	}
}

// framed registers a schema, and puts its id before a payload.
func (u *upgrade) framed(topic, format, schema, payload string) string {
	var registered struct{ ID uint32 }
	body := fmt.Sprintf(`{"schemaType":%q,"schema":%q}`, format, schema)
	u.check(json.Unmarshal([]byte(u.request("POST", u.registry+"/subjects/"+topic+"-value/versions", body)), &registered))
	return string(binary.BigEndian.AppendUint32([]byte{0}, registered.ID)) + payload
}

func (u *upgrade) addLocalSinks() {
	const wrapper = `syntax = "proto3"; import "google/protobuf/wrappers.proto";
		message M { google.protobuf.StringValue s = 1; oneof o { int32 a = 2; } }`
	u.cases["file-sink"] = upgradeCase{
		settings: "file-sink topics=$N value.converter=ProtobufConverter value.converter.flatten.unions=true file=" + u.folder.File("out"),
		feed:     u.produce("file-sink", u.framed("file-sink", "PROTOBUF", wrapper, "\x00\x0a\x03\x0a\x01a\x10\x01")),
		output:   u.linesOf("out"),
	}

	endpoint := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		u.appendTo("posted", fmt.Sprintf("%s %q\n", r.Header.Get("Content-Type"), body))
	}))
	u.Cleanup(endpoint.Close)
	u.cases["http"] = upgradeCase{
		settings: "http-sink topics=$N decimal.format=BASE64 http.url=" + endpoint.URL + upgradeEnvelope,
		feed:     u.produce("http", upgradeRow), output: u.linesOf("posted"),
	}

	micros := u.framed("micros", "AVRO", `{"type":"record","name":"R","fields":[
		{"name":"at","type":{"type":"long","logicalType":"timestamp-micros"}}]}`, "\x02")
	for name, c := range map[string][2]string{
		"parquet": {"parquet" + upgradeDefaults, upgradeRow}, "avro": {"avro" + upgradeDefaults, upgradeRow},
		"json":        {"json json.decimal.format=BASE64" + upgradeEnvelope, upgradeRow},
		"directories": {"json partition.field.name=city,state" + upgradeEnvelope, upgradeRow},
		"inferred":    {"avro", `{"city":"","id":1,"ID":2}`}, "micros": {"avro" + upgradeAvro, micros},
	} {
		u.cases[name] = upgradeCase{
			settings: "directory-sink topics=$N flush.size=1 partitioner.class=Field partition.field.name=city,none topics.dir=" +
				u.folder.Dir + " format.class=" + c[0],
			feed: u.produce(name, c[1]),
			output: func() []string {
				paths, _ := filepath.Glob(u.folder.File(name + "/*/*/*"))
				return u.objects(paths, os.ReadFile)
			},
		}
	}
}

// addTable compares the data files of an Iceberg table. The offset and the time of a row are the only parts that differ.
func (u *upgrade) addTable() {
	const record = `{"city":"L’Aquila","id":1000,"price":1.5,"tags":["a"],"owner":{"name":"b"}}`
	u.cases["table"] = upgradeCase{
		settings: "iceberg-sink topics=$N commit.interval.ms=100 upkeep=false value.converter.schemas.enable=false warehouse=" +
			u.folder.File("lake") + upgradeEnvelope,
		feed: u.produce("table", record),
		output: func() []string {
			paths, _ := filepath.Glob(u.folder.File("lake/default/table/data/*.parquet"))
			return u.objects(paths, os.ReadFile)
		},
		varies: upgradeClock + `|V:\d\b`,
	}
}

// objects returns the directory and the content of each file. Avro's random marker is left out, and Parquet is
// represented by its schema and rows, since its statistics were corrected.
func (u *upgrade) objects(paths []string, read func(string) ([]byte, error)) (items []string) {
	for _, path := range paths {
		content, err := read(path)
		u.check(err)
		switch filepath.Ext(path) {
		case ".avro":
			content = bytes.ReplaceAll(content, content[len(content)-16:], nil)
		case ".parquet":
			reader := parquet.NewReader(bytes.NewReader(content))
			rows := make([]parquet.Row, 1)
			if n, err := reader.ReadRows(rows); n != 1 {
				u.Fatalf("%s has no row: %v", path, err)
			}
			content = fmt.Appendf(nil, "%v %+v", reader.Schema(), rows)
		}
		items = append(items, filepath.Dir(path)+" "+string(content))
	}
	return items
}

func (u *upgrade) addSQL() {
	url := " connection.url=jdbc:postgresql://127.0.0.1:" + u.postgres.Port + "/postgres connection.user=" + localpostgres.User
	u.db.exec(u.bridge, "CREATE TABLE $T (id int PRIMARY KEY, amount numeric(4) NOT NULL, note text)",
		"INSERT INTO $T SELECT n, n FROM generate_series(1, 8) n")

	// Each start of a task reads all rows once. The keys have schemas, which decide their partitions.
	source := "JdbcSourceConnector mode=bulk poll.interval.ms=3600000 numeric.precision.mapping=true" + url +
		" transforms=k transforms.k.type=ValueToKey transforms.k.fields=id "
	const query = " query=SELECT~*~FROM~$T topic.prefix=$N"
	for name, settings := range map[string]string{
		"query-json": "key.converter=JsonConverter" + query, "query-avro": "key.converter=AvroConverter" + upgradeAvro + query,
		"query-protobuf": "value.converter=ProtobufConverter value.converter.optional.for.nullables=true" + query,
		u.name:           "table.whitelist=$T" + upgradeEnvelope,
	} {
		u.cases[name] = upgradeCase{settings: source + settings, count: 8}
	}

	u.cases["sql-sink"] = upgradeCase{
		settings: "sql-sink topics=$T_1,$T_2 auto.create=true fields.whitelist=city,state,clock,day,price" + url + upgradeEnvelope,
		feed:     func() { u.produce(fmt.Sprint(u.name, "_", u.round), upgradeRow)() },
		output:   func() []string { return append(u.db.rows(u.name+"_1 t", "t"), u.db.rows(u.name+"_2 t", "t")...) },
	}
	u.createTopics(u.name+"_1", u.name+"_2")
}

func (u *upgrade) createTopics(names ...string) {
	created, err := kadm.NewClient(u.client).CreateTopics(u.Context(), 1, 1, nil, names...)
	u.check(err)
	u.check(created.Error())
}

func (u *upgrade) addSourcesOf03() {
	for class, text := range map[string]string{
		"csv-source": "a,b\n1,é\n", "json-source": `{"a":"é"}`, "schemaless-json-source": `{"a":1.50}`, "line-delimited-source": "é\n",
	} {
		u.check(os.Mkdir(u.folder.File(class), 0o700))
		u.cases[class] = upgradeCase{
			settings: class + " topic=$N input.file.pattern=round. cleanup.policy=DELETE csv.first.row.as.header=true " +
				"schema.generation.enabled=true error.path=" + u.TempDir() + " input.path=" + u.folder.File(class) + upgradeEnvelope,
			feed: func() { u.appendTo(fmt.Sprint(class, "/round", u.round), text) }, varies: upgradeClock + `|round\d`,
		}
	}

	const call = "\x80\x01\x00\x01\x00\x00\x00\x03Log\x00\x00\x00\x01\x0f\x00\x01\x0c\x00\x00\x00\x01" +
		"\x0b\x00\x01\x00\x00\x00\x03web\x0b\x00\x02\x00\x00\x00\x02hi\x00\x00"
	u.cases["scribe"] = u.listener("scribe-source scribe.port", "tcp", string(binary.BigEndian.AppendUint32(nil, uint32(len(call))))+call)

	u.db.exec(u.bridge, "CREATE TABLE captured (state text DEFAULT 'new', day date, price numeric(6,2), at timestamp)",
		"ALTER TABLE captured REPLICA IDENTITY FULL")
	u.cases["cdc.public.captured"] = upgradeCase{
		settings: "postgres-cdc topic.prefix=cdc table.include.list=public.captured database.hostname=127.0.0.1 database.dbname=postgres " +
			"publication.autocreate.mode=filtered transforms=row transforms.row.type=ExtractNewRecordState" +
			" database.user=" + localpostgres.User + " database.port=" + u.postgres.Port + upgradeEnvelope,
		feed: func() {
			u.db.exec(u.bridge, "INSERT INTO captured VALUES (NULL, '2020-02-29', 1.5, '2020-02-29 01:02:03')")
		},
		varies: `\{__debezium.context.runId [^}]*\}`,
	}
	u.addMirrors()
}

func (u *upgrade) addMirrors() {
	u.createTopics("original")
	flow := " source.cluster.alias=a topics=original groups=readers replication.factor=1 offset-syncs.topic.replication.factor=1 " +
		"checkpoints.topic.replication.factor=1 heartbeats.replication.enabled=false offset.lag.max=0 refresh.groups.interval.seconds=1 " +
		"emit.checkpoints.interval.seconds=1 source.cluster.bootstrap.servers=" + u.node.Addr
	u.cases["a.original"] = upgradeCase{settings: "mirror-source" + flow, feed: func() {
		u.produce("original", "\x00\xff")()
		var offsets kadm.Offsets
		offsets.AddOffset("original", 0, int64(u.round), -1)
		u.check(kadm.NewClient(u.client).CommitAllOffsets(u.Context(), "readers", offsets))
	}}
	u.cases["a.checkpoints.internal"] = upgradeCase{settings: "mirror-checkpoint" + flow, varies: `\x00{7}[\x01\x02]\x00{7}[\x01\x02]`}
	u.cases["heartbeats"] = upgradeCase{settings: "mirror-heartbeat" + flow, varies: `(?s)value=\x00\x00.*`}
}

// upgradeServers are shared by the releases.
type upgradeServers struct {
	minio                *fixture.MinIO
	jms                  bridgeJMS
	hdfs, rabbit, search string
}

func startUpgradeServers(t *testing.T) upgradeServers {
	rabbit, stop, err := localrabbit.Start(t.Context())
	fixture.Check(t, err)
	t.Cleanup(stop)

	s := upgradeServers{rabbit: rabbit, minio: fixture.StartMinIO(t), search: startOpenSearch(t)}
	s.hdfs, _ = objectsHDFS(fixture.NewFolder(t), "dfs.permissions.enabled=false")
	address := fixture.FreeAddr(t)
	ask := bridgeStartActiveMQ(bridge{T: t}, fixture.FreeAddr(t), address, fixture.FreeAddr(t), fixture.FreeAddr(t))
	s.jms = bridgeJMS{"classic", "amqp://" + address, ask}
	return s
}

func (u *upgrade) addRemote(s upgradeServers) {
	u.addQueues(s)
	u.addStores(s)

	index := u.name + "_search" // The releases share the server, and a document's id is made of its topic and offset.
	u.cases[index] = upgradeCase{
		settings: "elasticsearch-sink topics=$N key.ignore=true connection.url=" + s.search + upgradeEnvelope,
		feed:     u.produce(index, upgradeRow),
		output: func() []string {
			return strings.Split(u.request("GET", s.search+"/"+index+"*/_search?filter_path=hits.hits._source", ""), `{"_source":`)[1:]
		},
		varies: `[\]},]+$`,
	}
}

func (u *upgrade) addQueues(s upgradeServers) {
	conn, err := amqp.Dial("amqp://" + s.rabbit)
	u.check(err)
	u.Cleanup(func() { conn.Close() })
	channel, err := conn.Channel()
	u.check(err)

	in, out := u.name+"_in", u.name+"_out"
	r := bridgeRabbit{u.bridge, channel, s.rabbit, map[string][]amqp.Delivery{}}
	u.cases["rabbitmq-source"] = upgradeCase{
		settings: "rabbitmq-source kafka.topic=$N rabbitmq.queue=$T_in " + strings.Join(r.declare(in, nil), " "),
		feed:     func() { r.publish(in, "\x00\xff") },
	}
	u.cases["rabbitmq-sink"] = upgradeCase{
		settings: "rabbitmq-sink topics=$N rabbitmq.routing.key=$T_out " + strings.Join(r.declare(out, nil), " ") + upgradeEnvelope,
		feed:     u.produce("rabbitmq-sink", upgradeRow), output: func() []string { return r.take(out) },
	}

	u.cases["activemq-source"] = upgradeCase{
		settings: "activemq-source kafka.topic=$N " + strings.Join(s.jms.settings(in), " "),
		feed:     func() { s.jms.send(in, "é") }, varies: upgradeClock + `|ID:[\w:.-]+`,
	}
	u.cases["activemq-sink"] = upgradeCase{
		settings: "activemq-sink topics=$N " + strings.Join(s.jms.settings(out), " ") + upgradeEnvelope,
		feed:     u.produce("activemq-sink", upgradeRow), output: func() []string { return s.jms.receive(out) },
	}
}

func (u *upgrade) addStores(s upgradeServers) {
	const common = " topics=$N topics.dir=$T flush.size=1" + upgradeDefaults
	s3 := s.minio.Client()
	u.cases["s3"] = upgradeCase{
		settings: fmt.Sprintf("s3-sink format.class=parquet store.url=http://%s s3.bucket.name=%s aws.access.key.id=%s aws.secret.access.key=%s",
			s.minio.Addr, fixture.MinIOBucket, fixture.MinIOUser, fixture.MinIOPassword) + common,
		feed: u.produce("s3", upgradeRow),
		output: func() (paths []string) {
			for o := range s3.ListObjects(u.Context(), fixture.MinIOBucket, minio.ListObjectsOptions{Prefix: u.name + "/s3/partition=0/"}) {
				paths = append(paths, o.Key)
			}
			return u.objects(paths, func(key string) ([]byte, error) {
				o, err := s3.GetObject(u.Context(), fixture.MinIOBucket, key, minio.GetObjectOptions{})
				u.check(err)
				defer o.Close()
				return io.ReadAll(o)
			})
		},
	}

	files, err := hdfs.NewClient(hdfs.ClientOptions{Addresses: []string{s.hdfs}, User: "reader"})
	u.check(err)
	u.Cleanup(func() { files.Close() })
	u.cases["hdfs"] = upgradeCase{
		settings: "hdfs-sink hdfs.url=hdfs://" + s.hdfs + common, feed: u.produce("hdfs", upgradeRow),
		output: func() (paths []string) {
			dir := "/" + u.name + "/hdfs/partition=0/"
			entries, _ := files.ReadDir(dir) // It may not exist yet.
			for _, e := range entries {
				paths = append(paths, dir+e.Name())
			}
			return u.objects(paths, files.ReadFile)
		},
	}
}
