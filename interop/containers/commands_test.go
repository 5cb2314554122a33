// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"fmt"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
)

func TestWithoutConfiguration(t *testing.T) {
	useImage(t)
	c := startBroker(t, "-e KAFKA_HEAP_OPTS=-Xmx256M")
	assert.Equal(t, "user and home", c.run(t, "id -un; cd; pwd"), "appuser\n/home/appuser\n")
	wantText(t, "the id of apache/kafka", c.run(t, "cat /var/lib/kafka/data/meta.properties"), "cluster.id=5L6g3nShT-eMCtK--X86sw\n")
	wantText(t, "the log", c.log(), "ignored, because there is no JVM: KAFKA_HEAP_OPTS")

	c.run(t, "echo kept | gregor produce notes")
	c.stop(t)
	run(t, "docker", "start", string(c))
	c.awaitHealthy(t)
	assert.Equal(t, "the records after a restart", c.run(t, "gregor consume notes"), "kept\n")

	_, err := try("podman", "run", image, "sh", "-c", "gregor container configure && gregor container health")
	assert.Result(t, "the health check without a broker", "", err, "error: connection refused")
}

// typeUsualCommands runs what a user types in a broker's container, with the default address of each command.
func typeUsualCommands(t *testing.T, c container) {
	t.Helper()
	for _, command := range [][2]string{
		{"gregor topic create orders --partitions 3", "orders"},
		{"echo first | gregor produce orders && gregor consume orders", "first"},
		{"echo second | kafka-console-producer @ --topic orders && gregor consume orders", "second"},
		{"/opt/kafka/bin/kafka-console-consumer.sh @ --topic orders --group readers --from-beginning --max-messages 2", "second"},
		{"gregor topic list", "orders"},
		{"gregor topic show orders", "IN SYNC"},
		{"gregor group show readers", "orders"},
		{"gregor export", "orders"},
		{"gregor cluster show", ":9092"},
		{"gregor cluster status", "every replica is in sync"},
		{"gregor doctor --all", "localhost:9092"},
		{"gregor perf produce orders --records 10", "10 records"},
		{"gregor user list && gregor quota list && gregor txn list && gregor profile list && gregor version", "gregor"},
		{"kafka-topics.sh @ --describe --topic orders", "PartitionCount: 3"},
		{"kafka-configs @ --alter --topic orders --add-config retention.ms=86400000", "Completed"},
		{"kafka-consumer-groups @ --describe --group readers", "orders"},
		{"kafka-get-offsets @ --topic orders", "orders:2:"},
		{"kafka-log-dirs @ --describe", "orders-2"},
		{"kafka-metadata-quorum @ describe --status", "LeaderId"},
		{"kafka-broker-api-versions @", "Produce"},
		{"wget -qO- http://localhost:9644/metrics", "kafka_server"},
		{"gregor topic delete orders", "orders"},
	} {
		line := strings.ReplaceAll(command[0], "@", "--bootstrap-server localhost:9092")
		out, err := c.try(line)
		if err != nil {
			t.Error(err)
			continue
		}
		wantText(t, line, out, command[1])
	}
}

func TestCommandsOfAnotherUserInAReadOnlyContainer(t *testing.T) {
	useImage(t)
	typeUsualCommands(t, startBroker(t, readOnly+"--user 501:20"))
}

func TestUsualHealthChecks(t *testing.T) {
	useImage(t)
	c := startBroker(t, "--hostname broker")

	probes := []string{
		"nc -z localhost PORT", "nc -vz -w 5 broker PORT", "timeout 20 nc -z broker PORT", "echo >/dev/tcp/localhost/PORT",
		"timeout 20 bash -c '</dev/tcp/broker/PORT'", "netstat -ltn | grep -q :PORT", "dub wait broker PORT 1",
	}
	passes := map[string]bool{
		"/usr/bin/kafka-broker-api-versions --bootstrap-server localhost:9092":         true,
		"/bin/kafka-cluster cluster-id --bootstrap-server localhost:9092":              true,
		"/opt/bitnami/kafka/bin/kafka-topics.sh --list --bootstrap-server=broker:9092": true,
		"kafka-metadata-quorum.sh --bootstrap-server localhost:9092 describe --status": true,
		"cub kafka-ready -b broker:9092 1 60":                                          true,
		"cub kafka-ready 2 1 -b broker:9092":                                           false,
		"cub kafka-ready -z zookeeper:2181 1 1":                                        false,
	}
	for _, probe := range probes {
		passes[strings.ReplaceAll(probe, "PORT", "9092")] = true
		passes[strings.ReplaceAll(probe, "PORT", "9099")] = false
	}

	for check, want := range passes {
		_, err := c.try(check)
		if (err == nil) != want {
			t.Errorf("%s: %v, want it to pass: %t", check, err, want)
		}
	}
}

// A service that prepares the cluster often starts before the broker.
func TestToolsWaitForTheBroker(t *testing.T) {
	useImage(t)
	tools := []string{
		"kafka-topics --create --topic orders", "kafka-broker-api-versions", "kafka-cluster cluster-id",
		"kafka-configs --alter --user shop --add-config producer_byte_rate=1000", "echo x | kafka-console-producer --topic refunds",
	}
	script := `for tool; do sh -c "$tool --bootstrap-server localhost:9092" & all+=($!); done; for id in "${all[@]}"; do wait "$id"; done`
	c := start(t, append([]string{image, "bash", "-ec", script, "bash"}, tools...)...)
	await.Match(t, c.log, fmt.Sprintf("(?s)(Cannot connect.*){%d}", len(tools)))

	run(t, "podman", "exec", "--detach", string(c), "/etc/kafka/docker/run")
	assert.Equal(t, "the status of the tools", c.awaitExit(t), "0")
}
