//go:build interop

// SPDX-License-Identifier: Apache-2.0

package tools

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// quickstart has steps 2 to 6 of Kafka's quickstart, unchanged. The server runs in a terminal of
// its own until Ctrl-C, as described there.
var quickstart = struct{ format, server, create, describe, produce, consume, prepare, connect, consumeLines, addLine string }{
	format: `KAFKA_CLUSTER_ID="$(bin/kafka-storage.sh random-uuid)"
bin/kafka-storage.sh format --standalone -t $KAFKA_CLUSTER_ID -c config/server.properties`,
	server:   `bin/kafka-server-start.sh config/server.properties`,
	create:   `bin/kafka-topics.sh --create --topic quickstart-events --bootstrap-server localhost:9092`,
	describe: `bin/kafka-topics.sh --describe --topic quickstart-events --bootstrap-server localhost:9092`,
	produce:  `bin/kafka-console-producer.sh --topic quickstart-events --bootstrap-server localhost:9092`,
	consume:  `bin/kafka-console-consumer.sh --topic quickstart-events --from-beginning --bootstrap-server localhost:9092`,
	prepare: `echo "plugin.path=libs/connect-file-4.4.0.jar" >> config/connect-standalone.properties
echo -e "foo\nbar" > test.txt`,
	connect:      `bin/connect-standalone.sh config/connect-standalone.properties config/connect-file-source.properties config/connect-file-sink.properties`,
	consumeLines: `bin/kafka-console-consumer.sh --bootstrap-server localhost:9092 --topic connect-test --from-beginning`,
	addLine:      `echo "Another line" >> test.txt`,
}

// terminal runs a line of the quickstart in dir.
func terminal(dir, line string) (*exec.Cmd, *bytes.Buffer) {
	cmd := exec.Command("bash", "-ec", strings.ReplaceAll(line, "bin/kafka-server-start", "exec bin/kafka-server-start"))
	cmd.Dir = dir
	out := &bytes.Buffer{}
	cmd.Stdout, cmd.Stderr = out, out
	return cmd, out
}

// TestQuickstart: in a new directory, with other ports and another data directory than the
// defaults, which other programs on this machine may use.
func TestQuickstart(t *testing.T) {
	dir := t.TempDir()
	node := strconv.Itoa(os.Getpid()) // kafka-server-stop must find only this node
	if out, err := exec.Command(fixture.Cache("gregor"), "install-tools", dir).CombinedOutput(); err != nil {
		t.Fatalf("install-tools: %v\n%s", err, out)
	}
	port := func(addr string) string {
		_, p, err := net.SplitHostPort(addr)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	here := strings.NewReplacer(":9092", ":"+port(fixture.FreeAddr(t)), ":9093", ":"+port(fixture.FreeAddr(t)),
		":8083", ":0", "/tmp/connect.offsets", filepath.Join(dir, "connect.offsets"),
		"/tmp/kraft-combined-logs", filepath.Join(dir, "data"), "node.id=1\n", "node.id="+node+"\ngregor.http.listener=none\n")
	for _, name := range []string{"server.properties", "connect-standalone.properties"} {
		file := filepath.Join(dir, "config", name)
		settings, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(here.Replace(string(settings))), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	run := func(line, stdin string) string {
		t.Helper()
		cmd, out := terminal(dir, here.Replace(line))
		cmd.Stdin = strings.NewReader(stdin)
		if err := cmd.Run(); err != nil {
			t.Fatalf("%s: %v\n%s", line, err, out)
		}
		return out.String()
	}
	serve := func() (*exec.Cmd, *bytes.Buffer) {
		t.Helper()
		cmd, out := terminal(dir, here.Replace(quickstart.server))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Process.Kill() })
		fixture.Check(t, await.Listener(await.Limit, here.Replace("localhost:9092")))
		return cmd, out
	}
	if out := run(quickstart.format, ""); !strings.Contains(out, "Formatting") {
		t.Errorf("format said %q", out)
	}
	server, said := serve()
	if got := run(quickstart.create, ""); got != "Created topic quickstart-events.\n" {
		t.Errorf("create said %q", got)
	}
	for _, want := range []string{"Topic: quickstart-events\tTopicId: ", "\tPartitionCount: 1\tReplicationFactor: 1\tConfigs: ",
		"\tTopic: quickstart-events\tPartition: 0\tLeader: " + node + "\tReplicas: " + node + "\tIsr: " + node} {
		if got := run(quickstart.describe, ""); !strings.Contains(got, want) {
			t.Errorf("describe: %q is not in\n%s", want, got)
		}
	}
	const events = "This is my first event\nThis is my second event\n"
	run(quickstart.produce, events)

	interrupt := func(cmd *exec.Cmd, what string, out *bytes.Buffer) {
		t.Helper()
		if err := cmd.Process.Signal(os.Interrupt); err != nil {
			t.Fatal(err)
		}
		if err := cmd.Wait(); err != nil && cmd.ProcessState.ExitCode() != 130 {
			t.Errorf("%s after Ctrl-C: %v\n%s", what, err, out)
		}
	}
	consume := func(line, want string) {
		t.Helper()
		cmd := exec.Command("bash", "-c", "exec "+here.Replace(line))
		cmd.Dir = dir
		got, err := os.Create(filepath.Join(dir, "consumed"))
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = got.Close() }()
		errs := &bytes.Buffer{}
		cmd.Stdout, cmd.Stderr = got, errs
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = cmd.Process.Kill() })
		awaitFileContent(t, got.Name(), want)
		interrupt(cmd, "the consumer", errs)
	}
	consume(quickstart.consume, events)

	// The worker runs twice, and repeats no line.
	run(quickstart.prepare, "")
	lines := "foo\nbar\n"
	for range 2 {
		worker, log := terminal(dir, "exec "+quickstart.connect)
		if err := worker.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = worker.Process.Kill() })
		awaitFileContent(t, filepath.Join(dir, "test.sink.txt"), lines)
		run(quickstart.addLine, "")
		lines += "Another line\n"
		awaitFileContent(t, filepath.Join(dir, "test.sink.txt"), lines)
		interrupt(worker, "the worker", log)
	}
	consume(quickstart.consumeLines, regexp.MustCompile(".+").ReplaceAllString(lines, `{"schema":{"type":"string","optional":false},"payload":"$0"}`))
	interrupt(server, "the server", said)

	// After a restart the events are still there, and kafka-server-stop stops the server.
	server, said = serve()
	consume(quickstart.consume, events)
	run("bin/kafka-server-stop.sh --node-id="+node, "")
	done := make(chan error, 1)
	go func() { done <- server.Wait() }()
	select {
	case err := <-done:
		if err != nil && server.ProcessState.ExitCode() != 128+int(syscall.SIGTERM) {
			t.Errorf("the server after kafka-server-stop: %v\n%s", err, said)
		}
	case <-time.After(time.Minute):
		t.Errorf("the server runs on after kafka-server-stop\n%s", said)
	}
}

func awaitFileContent(t *testing.T, path, want string) {
	t.Helper()
	await.Until(t, path+" has "+strconv.Quote(want), func() (bool, string) {
		b, err := os.ReadFile(path)
		return err == nil && string(b) == want, string(b)
	})
}
