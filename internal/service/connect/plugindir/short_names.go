// SPDX-License-Identifier: Apache-2.0

package plugindir

// AvroConverter is the class of Gregor's Avro converter for Java connectors.
const AvroConverter = "gregor.connect.AvroConverter"

// ShortName is a plug-in whose list of jars is built into Gregor.
type ShortName struct {
	Name    string
	Summary string
	Classes []Class // are those by which users ask for it; the plug-in may have more
}

// ShortNames returns the plug-ins that can be installed by name. Each has a test that moves records.
func ShortNames() []ShortName {
	return []ShortName{
		{"avro", "Avro with a schema registry, for Java connectors", []Class{
			{Name: AvroConverter, Type: "converter"},
		}},
		{"debezium-mariadb", "Debezium's source of MariaDB's changes", []Class{
			{Name: "io.debezium.connector.mariadb.MariaDbConnector", Type: "source"},
		}},
		{"debezium-mysql", "Debezium's source of MySQL's changes", []Class{
			{Name: "io.debezium.connector.mysql.MySqlConnector", Type: "source"},
		}},
		{"iceberg", "Apache Iceberg's sink", []Class{
			{Name: "org.apache.iceberg.connect.IcebergSinkConnector", Type: "sink"},
		}},
		{"mongodb", "MongoDB's source and sink", []Class{
			{Name: "com.mongodb.kafka.connect.MongoSourceConnector", Type: "source"},
			{Name: "com.mongodb.kafka.connect.MongoSinkConnector", Type: "sink"},
		}},
	}
}

// ShortNameOf returns the argument of "gregor connect install" that brings a class, which may be given by an alias.
func ShortNameOf(class string) (string, bool) {
	for _, short := range ShortNames() {
		for _, c := range short.Classes {
			if c.Matches(class) {
				return short.Name, true
			}
		}
	}
	return "", false
}
