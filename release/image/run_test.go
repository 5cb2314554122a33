// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"
)

const (
	producer = "/opt/kafka/bin/kafka-console-producer.sh"
	consumer = "/opt/kafka/bin/kafka-console-consumer.sh"
	topics   = "/opt/kafka/bin/kafka-topics.sh"
)

// A container that nothing configures is a broker, and keeps its records over a
// restart.
func TestWithoutConfiguration(t *testing.T) {
	image := load(t)
	c := create(t, newNetwork(t), image, "broker", []string{"KAFKA_HEAP_OPTS=-Xmx256M"})
	introduce(t, c)
	c.start(t)
	c.healthy(t)
	if got := c.must(t, "", "sh", "-c", "id -un; cd; pwd"); got != "appuser\n/home/appuser\n" {
		t.Errorf("user and home are %s", got)
	}
	c.waitsForRunning(t)
	c.must(t, "key:message\n", producer, "--topic", "test", "--bootstrap-server", "localhost:9092",
		"--reader-property", "parse.key=true", "--reader-property", "key.separator=:")
	c.stop(t)
	c.start(t)
	c.healthy(t)
	got := c.must(t, "", "bash", "-c", consumer+" --topic test --bootstrap-server localhost:9092 --from-beginning --max-messages 1"+
		" --timeout-ms 20000 --formatter-property print.key=true --formatter-property key.separator=:")
	if got != "key:message\n" {
		t.Errorf("consumed %q", got)
	}
	if id := c.must(t, "", "grep", "cluster.id", "/tmp/kraft-combined-logs/meta.properties"); id != "cluster.id=5L6g3nShT-eMCtK--X86sw\n" {
		t.Errorf("the cluster has another id than that of apache/kafka: %s", id)
	}
	c.stop(t)
	if _, err := c.run("", c.check...); err == nil {
		t.Error("the health check passes without a broker")
	}
	if want := "ignored, because there is no JVM: KAFKA_HEAP_OPTS"; !strings.Contains(c.said(), want) {
		t.Errorf("the log does not say %q", want)
	}
}

// Testcontainers starts apache/kafka by a script that it copies in once it knows
// the port of this machine, and waits for words of the log.
func TestStartScript(t *testing.T) {
	c := create(t, newNetwork(t), load(t), "broker", []string{
		"CLUSTER_ID=4L6g3nShT-eMCtK--X86sw", "KAFKA_NODE_ID=1", "KAFKA_PROCESS_ROLES=broker,controller",
		"KAFKA_LISTENERS=PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094",
		"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
		"KAFKA_INTER_BROKER_LISTENER_NAME=BROKER", "KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER",
		"KAFKA_CONTROLLER_QUORUM_VOTERS=1@localhost:9094", "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES=9223372036854775807",
		"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1", "KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS=0",
	})
	introduce(t, c)
	c.image.Cmd = []string{"sh", "-c", "while [ ! -f /tmp/start.sh ]; do sleep 0.1; done; /tmp/start.sh"}
	c.start(t)
	c.ports = append(c.ports, publish(t, "127.0.0.1:32768", c.address, 9092))
	script := "#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://localhost:32768,BROKER://broker:9093\n/etc/kafka/docker/run\n"
	if err := errors.Join(os.WriteFile(c.path("tmp/copy"), []byte(script), 0o777),
		os.Chmod(c.path("tmp/copy"), 0o777), os.Rename(c.path("tmp/copy"), c.path("tmp/start.sh"))); err != nil {
		t.Fatal(err)
	}
	c.waitsForRunning(t)
	here(t, c, "hello\n", "produce", "greetings", "--brokers", "localhost:32768")
}

// waitsForRunning waits for the words of the log that Testcontainers waits for.
// The broker looks every 100 ms whether it is time to write them.
func (c *container) waitsForRunning(t *testing.T) {
	t.Helper()
	for range 600 {
		if strings.Contains(c.said(), "Transitioning from RECOVERY to RUNNING") {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	t.Fatal("the broker does not say that it runs")
}

// here runs gregor on this machine, beside the containers.
func here(t *testing.T, c *container, in string, args ...string) string {
	t.Helper()
	cmd := exec.Command(c.path("usr/bin/gregor"), args...)
	cmd.Stdin = strings.NewReader(in)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("gregor %s: %v: %s", strings.Join(args, " "), err, out)
	}
	return string(out)
}

// A record from this machine reaches a container, and is still there when the
// container was replaced.
func TestComposeSingle(t *testing.T) {
	image, n, volumes := load(t), newNetwork(t), t.TempDir()
	c := up(t, n, image, "../compose/single.yml", volumes)["broker"]
	c.healthy(t)
	here(t, c, "hello\n", "produce", "greetings", "--brokers", "localhost:9092")
	consume := []string{
		consumer, "--topic", "greetings", "--bootstrap-server", "broker:19092",
		"--from-beginning", "--max-messages", "1", "--timeout-ms", "20000",
	}
	if got := c.must(t, "", consume...); got != "hello\n" {
		t.Errorf("consumed %q", got)
	}
	c.stop(t)
	c.remove()
	c = up(t, n, image, "../compose/single.yml", volumes)["broker"]
	c.healthy(t)
	if got := c.must(t, "", consume...); got != "hello\n" {
		t.Errorf("consumed %q from a new container with the old volume", got)
	}
	c.stop(t)
}

func TestComposeCluster(t *testing.T) {
	nodes := up(t, newNetwork(t), load(t), "../compose/cluster.yml", t.TempDir())
	for _, c := range nodes {
		c.healthy(t)
	}
	c := nodes["kafka-1"]
	c.must(t, "hello\n", producer, "--topic", "greetings", "--bootstrap-server", "kafka-2:19092")
	for _, port := range []int{29092, 39092, 49092} {
		if got := here(t, c, "", "consume", "greetings", "--brokers", fmt.Sprintf("localhost:%d", port)); got != "hello\n" {
			t.Errorf("consumed %q by port %d", got, port)
		}
	}
	if got := c.must(t, "", topics, "--describe", "--topic", "greetings",
		"--bootstrap-server", "kafka-1:19092"); !strings.Contains(got, "ReplicationFactor: 3") {
		t.Errorf("the topic is %s", got)
	}
	for _, c := range nodes {
		c.stop(t)
	}
}

func environment(c *container, name string) (value string) {
	for _, e := range c.environ {
		if v, ok := strings.CutPrefix(e, name+"="); ok {
			value = v
		}
	}
	return value
}
