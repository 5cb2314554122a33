// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/service/connect/plugindir"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/localmysql"
	"gregor/interop/fixture"
)

const inAvro = "key.converter=AvroConverter value.converter=io.confluent.connect.avro.AvroConverter"

// All short names share one Java worker, which also shows that they do not disturb each other.
func TestShortNames(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T, node){
		"avro":             testAvroCases,
		"debezium-mariadb": func(t *testing.T, n node) { testDebezium(t, n, "mariadb", "MariaDbConnector") },
		"debezium-mysql":   func(t *testing.T, n node) { testDebezium(t, n, "mysql", "io.debezium.connector.mysql.MySqlConnector") },
		"iceberg":          testIceberg,
		"mongodb":          testMongoDB,
	}

	// The directory is moved, as it is to a machine without a network.
	dir := filepath.Join(t.TempDir(), "other place")
	fixture.Check(t, os.Rename(installed(t, "avro", "debezium-mariadb", "debezium-mysql", "mongodb"), dir))
	driver := assert.Must(filepath.Glob(filepath.Join(dir, "plugins", "debezium-mariadb", "mariadb-java-client-*.jar")))
	gregor(t, "connect", "install", "iceberg", "--dir", dir, "--add", driver[0])
	n := startNode(t, dir)

	for _, short := range plugindir.ShortNames() {
		if tests[short.Name] == nil {
			t.Fatalf("the short name %s has no test that moves records", short.Name)
		}
		t.Run(short.Name, func(t *testing.T) { tests[short.Name](t, n) })
	}
}

// testDebezium copies a table by Avro into the built-in sql-sink.
func testDebezium(t *testing.T, n node, kind, class string) {
	database := startDatabase(t, kind)
	execute(t, database, `CREATE TABLE people (id int PRIMARY KEY, name varchar(40), balance decimal(10, 2), born date, level int DEFAULT 7);
		INSERT INTO people VALUES (1, 'Zoë 🐞', -10.25, '1815-12-10', NULL), (2, 'Grace', 20.5, NULL, 3)`)

	gregor(t, "topic", "create", "db-"+kind+".shop.people", "--client-config", n.admin)
	n.create(t, kind, "connector.class="+class, "topic.prefix=db-"+kind, "table.include.list=shop.people", inAvro,
		"database.hostname=127.0.0.1 database.server.id=5400 database.port="+database.Port, "schema.name.adjustment.mode=avro",
		"database.user="+localmysql.User, "database.password="+database.Password,
		"topic.creation.default.partitions=1 topic.creation.default.replication.factor=-1")
	n.create(t, kind+"-copy", "connector.class=sql-sink topics=db-"+kind+".shop.people", inAvro,
		"connection.url=jdbc:"+kind+"://127.0.0.1:"+database.Port+"/shop",
		"connection.user="+localmysql.User, "connection.password="+database.Password,
		"table.name.format=copy auto.create=true auto.evolve=true insert.mode=upsert pk.mode=record_key delete.enabled=true",
		"transforms=row transforms.row.type=ExtractNewRecordState")

	columns := "id, name, CAST(balance AS decimal(10, 2)), born, level"
	copied := func() (rows string) {
		query := "SELECT GROUP_CONCAT(CONCAT_WS('|', " + columns + ") ORDER BY id SEPARATOR '\n') FROM copy"
		if err := database.DB.QueryRow(query).Scan(&rows); err != nil {
			return err.Error()
		}
		return rows
	}
	n.awaitText(t, copied, "1|Zoë 🐞|-10.25|1815-12-10", "2|Grace|20.50|3")

	execute(t, database, `DELETE FROM people WHERE id = 2; ALTER TABLE people ADD city text;
		INSERT INTO people (id, name, city) VALUES (3, 'Edsger', 'Austin')`)
	columns += ", city"
	n.awaitText(t, copied, "1|Zoë 🐞|-10.25|1815-12-10", "3|Edsger|7|Austin")

	// A restarted task reads its history of schemas, with a client of its own.
	gregor(t, n.connect("restart", kind, "--task", "0")...)
	execute(t, database, "UPDATE people SET balance = 1, city = 'London' WHERE id = 1")
	n.awaitText(t, copied, "1|Zoë 🐞|1.00|1815-12-10|London", "3|Edsger|7|Austin")
}

func testMongoDB(t *testing.T, n node) {
	addr := fixture.FreeAddr(t)
	host, port, _ := net.SplitHostPort(addr)
	fixture.Serve(t, addr, fixture.Cache("mongodb", "bin", "mongod"),
		"--dbpath", t.TempDir(), "--bind_ip", host, "--port", port, "--replSet", "test", "--nounixsocket")
	assert.Equal(t, "the output of prepare", python(t, "mongo.py", addr, "prepare"), "")

	both := "connection.uri=mongodb://" + addr + " database=shop key.converter=StringConverter value.converter=StringConverter"
	gregor(t, "topic", "create", "db.shop.people", "--client-config", n.admin)
	n.create(t, "mongo", both, "connector.class=com.mongodb.kafka.connect.MongoSourceConnector collection=people topic.prefix=db",
		"startup.mode=copy_existing poll.await.time.ms=200")
	n.create(t, "mongo-copy", both, "connector.class=MongoSink collection=copy topics=db.shop.people",
		"change.data.capture.handler=com.mongodb.kafka.connect.sink.cdc.mongodb.ChangeStreamHandler")

	copied := func() string { return python(t, "mongo.py", addr, "read") }
	n.awaitText(t, copied, "1 Zoë", "2 Grace")
	assert.Equal(t, "the output of change", python(t, "mongo.py", addr, "change"), "")
	n.awaitText(t, copied, "1 Ada", "3 Edsger")
}

// testIceberg has a built-in source write Avro, which the Java sink writes to S3. The example has a table on the disk.
func testIceberg(t *testing.T, n node) {
	var lines []string
	for i := range 500 {
		lines = append(lines, fmt.Sprintf("Zoë %03d", i))
	}
	file := filepath.Join(t.TempDir(), "lines.txt")
	fixture.Check(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644))

	catalog, store := startDatabase(t, "mariadb"), fixture.StartMinIO(t)
	s3 := []string{
		"s3.endpoint=http://" + store.Addr, "s3.path-style-access=true", "client.region=us-east-1", "s3.region=us-east-1",
		"s3.access-key-id=" + fixture.MinIOUser, "s3.secret-access-key=" + fixture.MinIOPassword,
	}
	ofCatalog := slices.Concat(s3, []string{
		"type=jdbc", "uri=jdbc:mariadb://127.0.0.1:" + catalog.Port + "/shop", "jdbc.user=" + localmysql.User,
		"jdbc.password=" + catalog.Password, "io-impl=org.apache.iceberg.aws.s3.S3FileIO", "warehouse=s3://" + fixture.MinIOBucket,
	})

	gregor(t, "topic", "create", "db.lines", "--partitions", "2", "--client-config", n.admin)
	n.create(t, "lines", "connector.class=FileStreamSource topic=db.lines file="+file, inAvro,
		"transforms=row transforms.row.type=org.apache.kafka.connect.transforms.HoistField$Value transforms.row.field=line")
	n.create(t, "lake", "connector.class=IcebergSinkConnector topics=db.lines", inAvro,
		"iceberg.catalog."+strings.Join(ofCatalog, " iceberg.catalog."), "iceberg.tables=shop.lines iceberg.tables.auto-create-enabled=true",
		"iceberg.control.commit.interval-ms=1000 iceberg.control.commit.timeout-ms=3000")

	n.awaitText(t, func() string {
		var location string
		const committed = "SELECT metadata_location FROM iceberg_tables WHERE previous_metadata_location IS NOT NULL"
		if err := catalog.DB.QueryRow(committed).Scan(&location); err != nil {
			return err.Error()
		}
		return python(t, "read_table.py", append([]string{location, "line"}, s3...)...)
	}, lines...)
}
