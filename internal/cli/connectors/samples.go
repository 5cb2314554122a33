// SPDX-License-Identifier: Apache-2.0

package connectors

// Samples have the names and the settings of the files in Kafka's config directory, so that its
// quickstart works unchanged.
func Samples() map[string]string {
	const common = `bootstrap.servers=localhost:9092

# Records are JSON, each with its schema.
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=true
value.converter.schemas.enable=true

# How often tasks commit their offsets.
offset.flush.interval.ms=10000

# The REST API. Whoever can use it can read and write files as this process.
listeners=http://127.0.0.1:8083

`
	return map[string]string{
		"connect-standalone.properties": "# A Connect worker that runs the connector files on its command line.\n" + common +
			"# Where source connectors keep their offsets.\noffset.storage.file.filename=/tmp/connect.offsets\n",
		"connect-distributed.properties": "# A Connect worker that shares its connectors with the others of its group.\n" + common +
			"# The group, and the topics with its state.\ngroup.id=connect-cluster\n" +
			"config.storage.topic=connect-configs\noffset.storage.topic=connect-offsets\nstatus.storage.topic=connect-status\n",
		"connect-file-source.properties": "# Sends each line of a file to a topic.\n" +
			"name=local-file-source\nconnector.class=FileStreamSource\ntasks.max=1\nfile=test.txt\ntopic=connect-test\n",
		"connect-file-sink.properties": "# Appends each record of a topic to a file.\n" +
			"name=local-file-sink\nconnector.class=FileStreamSink\ntasks.max=1\nfile=test.sink.txt\ntopics=connect-test\n",
	}
}
