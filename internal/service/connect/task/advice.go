// SPDX-License-Identifier: Apache-2.0

package task

import (
	"fmt"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/service/connect/plugindir"
)

const javaWorkerAdvice = "any Java plugin can be added to a distributed worker with gregor connect install ARCHIVE (docs/guide/connect/java.md)"

const noAlternative = "None of them does its job, but " + javaWorkerAdvice + "."

// alternative is a connector that does the job of Java classes whose names it does not answer to.
type alternative struct {
	connector string
	words     []string // one of them is in the lower-case name of such a class
	note      string
}

// alternatives returns the connectors in the order in which they are tried: an S3 sink may have "file" in its name too.
func alternatives() []alternative {
	databases := []string{"jdbc", "postgres", "mysql", "mariadb"}
	messaging := []string{"activemq", "artemis", "jms", "amqp"}
	return []alternative{
		{"postgres-cdc", []string{"postgrescdc", "postgres.cdc", "postgresqlcdc"}, ", which reads PostgreSQL's log as Debezium does"},
		{"sql-source", databases, ", which polls tables of PostgreSQL, MySQL and MariaDB and so does not see deletions (postgres-cdc sees PostgreSQL's)"},
		{"sql-sink", databases, ", for PostgreSQL, MySQL and MariaDB"},
		{"elasticsearch-sink", []string{"elastic", "opensearch"}, ", for Elasticsearch and OpenSearch"},
		{"iceberg-sink", []string{"iceberg"}, ", which also updates and deletes rows"},
		{"s3-sink", []string{"s3", "minio"}, ""},
		{"s3-sink", []string{"gcs"}, ", through the store's S3 interface (store.url)"},
		{"hdfs-sink", []string{"hdfs"}, ""},
		{"rabbitmq-source", []string{"rabbit"}, ""},
		{"rabbitmq-sink", []string{"rabbit"}, ""},
		{"activemq-source", messaging, ", for brokers with AMQP 1.0 or STOMP"},
		{"activemq-sink", messaging, ", for brokers with AMQP 1.0 or STOMP"},
		{"http-sink", []string{"http", ".rest.", "webhook"}, ""},
		{"syslog-source", []string{"syslog"}, ""},
		{"statsd-source", []string{"statsd"}, ""},
		{"prometheus-source", []string{"prometheus"}, ""},
		{"line-delimited-source", []string{"spooldirelf"}, ", which sends the lines of the files in a directory without parsing them"},
		{"csv-source", []string{"csv", "filepulse"}, ", which reads the files of a local directory, as json-source does for JSON"},
		{"json-source", []string{"sftpjson", "sftpschemalessjson"}, ", which reads the files of a local directory"},
		{"file-source", []string{"file"}, ", which follows text files line by line"},
		{"directory-sink", []string{"file"}, ""},
	}
}

// adviceFor says what to use in place of a connector class that is not among the available connectors.
func adviceFor(class string, available []string) string {
	if short, known := plugindir.ShortNameOf(class); known {
		return "It is a Java connector, which needs a distributed worker. Add it on each worker with: gregor connect install " + short
	}
	if near := config.Nearest(class, available); near != "" && !strings.Contains(class, ".") {
		return "Did you mean " + near + "?"
	}
	name := strings.ToLower(class)
	if strings.Contains(name, "binaryfile") { // No connector sends whole files.
		return noAlternative
	}
	isSink := strings.Contains(name, "sink") // Many sources, such as Debezium's for MySQL, do not say that they are one.
	for _, a := range alternatives() {
		matches := slices.ContainsFunc(a.words, func(word string) bool { return strings.Contains(name, word) })
		if matches && isSink == strings.HasSuffix(a.connector, "-sink") && slices.Contains(available, a.connector) {
			return fmt.Sprintf("The nearest is %s%s; it has other settings. Otherwise, %s.", a.connector, a.note, javaWorkerAdvice)
		}
	}
	return noAlternative
}
