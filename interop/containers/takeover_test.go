// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// service is what a compose file may change of a service.
type service struct {
	Image       string   `json:"image"`
	Command     []string `json:"command,omitempty"`
	Volumes     []string `json:"volumes,omitempty"`
	Environment []string `json:"environment,omitempty"`
}

// javaService runs Kafka or ZooKeeper in Gregor's image, with this machine's Java. The image has the user and the volumes
// of Kafka's images.
func javaService(server, release string) service {
	resolve := func(path string) string { return assert.Must(filepath.Abs(assert.Must(filepath.EvalSymlinks(path)))) }
	java := resolve(assert.Must(exec.LookPath("java")))
	s := service{Image: "gregor", Command: []string{"/host/start", server}, Environment: []string{"JAVA=" + java}, Volumes: []string{
		resolve("testdata/takeover/start") + ":/host/start:ro", resolve(fixture.Cache(release, "libs")) + ":/host/kafka:ro",
		filepath.Dir(assert.Must(filepath.Glob("/usr/lib/*/libz.so.1"))[0]) + ":/host/lib:ro",
	}}
	for _, dir := range append(assert.Must(filepath.Glob("/etc/java-*")), filepath.Dir(filepath.Dir(java))) {
		s.Volumes = append(s.Volumes, dir+":"+dir+":ro")
	}
	return s
}

// editedFile is a compose file whose service kafka a user changes.
type editedFile struct {
	t        *testing.T
	path     string
	services map[string]service
}

const kafkaContainer container = "test-kafka-1"

func (f *editedFile) compose(args ...string) string {
	f.t.Helper()
	override := filepath.Join(f.t.TempDir(), "override.json")
	fixture.Check(f.t, os.WriteFile(override, assert.Must(json.Marshal(map[string]map[string]service{"services": f.services})), 0o644))
	return run(f.t, "docker", slices.Concat([]string{"compose", "-p", "test", "-f", f.path, "-f", override}, args)...)
}

func (f *editedFile) up(kafka service) {
	f.t.Helper()
	f.services["kafka"] = kafka
	f.compose("up", "--detach", "--no-deps", "--timeout=120", "kafka")
}

// awaitRecords waits until the topic orders has a number of records.
func awaitRecords(t *testing.T, client kcat, count int) {
	t.Helper()
	await.Until(t, fmt.Sprint(count, " records are there"), func() (bool, string) {
		got, err := client.run("-C", "-t", "orders", "-e")
		return got == strings.Repeat(kcatRecord, count), fmt.Sprint(got, err)
	})
}

func writeFirstRecord(t *testing.T, client kcat) {
	t.Helper()
	fixture.Check(t, await.Success(await.Limit, func() error {
		_, err := client.run("-L")
		return err
	}))
	client.write(t, "orders")
}

// The steps are those of the guide's page on the takeover.
func TestTakeoverInAComposeFile(t *testing.T) {
	type form struct{ name, release string }
	for _, form := range []form{{"apache", "java"}, {"confluent", "kafka-3.9"}, {"confluent-zookeeper", "kafka-3.9"}} {
		t.Run(form.name, func(t *testing.T) {
			useImage(t)
			f := &editedFile{t: t, path: "testdata/takeover/" + form.name + ".yml", services: map[string]service{}}
			if strings.HasSuffix(form.name, "zookeeper") {
				f.services["zookeeper"] = javaService("zookeeper", form.release)
				f.compose("up", "--detach", "zookeeper")
			}
			kafka, gregor := javaService("kafka", form.release), service{Image: "gregor"}
			agreed := service{Image: "gregor", Environment: []string{"GREGOR_KAFKA_TAKEOVER=true"}}
			client := kcat{broker: "127.0.0.1:9092"}

			f.up(kafka)
			writeFirstRecord(t, client)
			client.read(t, "orders")
			f.services["kafka"] = gregor
			report := f.compose("run", "--rm", "--no-deps", "kafka", "gregor", "takeover", "check")
			wantText(t, "the dry run", report, "can be taken over")

			f.up(gregor)
			assert.Equal(t, "the status without the variable", kafkaContainer.awaitExit(t), "1")
			wantText(t, "the refusal", kafkaContainer.log(), "GREGOR_KAFKA_TAKEOVER=true")

			f.up(agreed)
			kafkaContainer.awaitHealthy(t)
			wantText(t, "the group", kafkaContainer.run(t, "kafka-consumer-groups --bootstrap-server localhost:9092 --list"), "readers")
			client.write(t, "orders")
			awaitRecords(t, client, 2)

			f.compose("stop", "kafka")
			report = f.compose("run", "--rm", "--no-deps", "kafka", "gregor", "takeover", "undo", "--yes")
			wantText(t, "going back", report, "new records in orders: 1")
			f.up(kafka)
			awaitRecords(t, client, 1)

			f.up(agreed)
			kafkaContainer.awaitHealthy(t)
			wantText(t, "finishing", f.compose("exec", "kafka", "gregor", "takeover", "finish", "--yes"), "is finished")
			f.up(gregor)
			kafkaContainer.awaitHealthy(t)
			awaitRecords(t, client, 1)
		})
	}
}

func TestTakeoverOfTheWrongVolumeIsRefused(t *testing.T) {
	useImage(t)
	c := start(t, "-v", "data:/var/lib/kafka/data", "-e", "GREGOR_KAFKA_TAKEOVER=true", image)
	assert.Equal(t, "the status", c.awaitExit(t), "1")
	wantText(t, "the refusal", c.log(), "Kafka's data is not in /var/lib/kafka/data")
}

func TestSystemdTakesOverKafkasDirectories(t *testing.T) {
	const data, settings = "/var/lib/kafka", "/etc/gregor/server.properties"
	c := systemdMachine(t, map[string]string{
		"/etc/passwd": "root:x:0:0::/root:/bin/sh\ngregor:x:900:900::/var/lib/gregor:/bin/false\nkafka:x:901:901::/:/bin/false\n",
		"/etc/group":  "root:x:0:\ngregor:x:900:\nkafka:x:901:\n",
	})
	k := fixture.NewKafka(t)
	k.Start(t)
	fixture.Tool(t, "before\n", fixture.Cache("gregor"), "produce", "orders", "-b", k.Addr).Good(t)
	k.Stop(t)
	run(t, "podman", "cp", k.Data(), string(c)+":"+data)
	run(t, "podman", "cp", k.File(), string(c)+":"+settings)
	c.run(t, fmt.Sprintf("busybox chown -R kafka:kafka %s && busybox chmod 644 %s && busybox sed -i 's|%s|%[1]s|' %[2]s", data, settings, k.Data()))
	c.run(t, "printf '\\ngregor.kafka.takeover=true\\n' >>"+settings)
	takeover := func(args ...string) string {
		asKafka := []string{"exec", "--user=901:901", string(c), "gregor", "takeover", "--config", settings}
		return run(t, "podman", append(asKafka, args...)...)
	}
	wantText(t, "the dry run", takeover("check"), "can be taken over")
	_, err := try("podman", "exec", "--user=900:900", string(c), "gregor", "takeover", "check", "--config", settings)
	assert.Result(t, "the dry run of another user", "", err, "error: as the user who owns Kafka's files")

	if _, err := c.try("systemctl start gregor"); err == nil {
		t.Fatal("the user gregor has taken over the files of the user kafka")
	}
	await.Match(t, func() string { return c.run(t, "journalctl -u gregor") }, "as the user who owns Kafka's files")
	c.run(t, "systemctl stop gregor && busybox mkdir /etc/systemd/system/gregor.service.d && "+
		"printf '[Service]\\nUser=kafka\\nGroup=kafka\\n' >/etc/systemd/system/gregor.service.d/override.conf && systemctl daemon-reload")

	c.run(t, "systemctl start gregor && echo later | gregor produce orders -b "+k.Addr+" && systemctl stop gregor")
	wantText(t, "going back", takeover("undo", "--yes"), "new records in orders: 1")
	c.run(t, "systemctl start gregor")
	wantText(t, "finishing", takeover("finish", "--yes"), "is finished")
	assert.Equal(t, "the records", c.run(t, "systemctl restart gregor && gregor consume orders -b "+k.Addr), "before\n")
}
