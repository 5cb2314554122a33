// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func saslClient(protocol, mechanism, password string) string {
	return "security.protocol=" + protocol + " sasl.mechanism=" + mechanism + " sasl.username=shop sasl.password=" + password
}

// Each file of testdata/compose has forms that public compose files have. A client on this machine writes a record, and
// a group reads it after all containers were replaced, so it must be on the file's volumes.
func TestComposeForms(t *testing.T) {
	const trust = " ssl.ca.location=certs/kafka.truststore.pem"
	const certificate = " ssl.certificate.location=certs/kafka.keystore.pem ssl.key.location=certs/kafka.keystore.key"
	for _, form := range []struct{ name, client, refused string }{
		{name: "apache-console"},
		{"apache-jaas", saslClient("SASL_PLAINTEXT", "PLAIN", "plum"), saslClient("SASL_PLAINTEXT", "PLAIN", "pear")},
		{"confluent-script", saslClient("SASL_PLAINTEXT", "SCRAM-SHA-512", "plum"), ""},
		{name: "confluent-zookeeper"},
		{name: "bitnami-single"},
		{"bitnami-zookeeper", saslClient("SASL_PLAINTEXT", "SCRAM-SHA-256", "plum"), saslClient("SASL_PLAINTEXT", "PLAIN", "bitnami")},
		{"bitnami-mutual-tls", "security.protocol=SSL" + trust + certificate, "security.protocol=SSL" + trust},
		{"bitnami-secured-cluster", saslClient("SASL_SSL", "SCRAM-SHA-512", "plum") + trust, saslClient("SASL_SSL", "PLAIN", "pear") + trust},
	} {
		t.Run(form.name, func(t *testing.T) {
			image, n, volumes := load(t), newNetwork(t), t.TempDir()
			dir := composeProject(t)
			file := filepath.Join(dir, form.name+".yml")
			client := kcat{dir: dir, broker: "127.0.0.1:9092", properties: form.client}

			nodes := awaitServices(t, up(t, n, image, file, volumes))
			client.write(t, "orders")
			if form.refused != "" {
				_, err := kcat{dir, client.broker, form.refused}.run("-L", "-m", "2")
				failsWith(t, err, "Failed to acquire metadata")
			}

			for _, c := range nodes {
				noError(t, c.running.Process.Kill())
				c.ends(t)
				c.remove()
			}
			awaitServices(t, up(t, n, image, file, volumes))
			client.read(t, "orders")
		})
	}
}

// composeProject copies the files, and adds certificates.
func composeProject(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	noError(t, os.CopyFS(dir, os.DirFS("testdata/compose")))
	noError(t, os.Mkdir(filepath.Join(dir, "certs"), 0o755))

	ca := certify(t, nil, "CA")
	node := certify(t, ca, "node", "localhost", "127.0.0.1", "one", "two", "three")
	for name, text := range map[string]string{"truststore.pem": ca.cert, "keystore.pem": node.cert, "keystore.key": node.key} {
		noError(t, os.WriteFile(filepath.Join(dir, "certs", "kafka."+name), []byte(text), 0o644))
	}
	return dir
}

// awaitServices waits until the nodes are healthy and the services named init have ended well. It returns the nodes.
func awaitServices(t *testing.T, services map[string]*container) (nodes []*container) {
	t.Helper()
	for name, c := range services {
		if strings.HasPrefix(name, "init") {
			noError(t, c.ends(t))
			continue
		}

		c.healthy(t)
		c.waitsForRunning(t)
		nodes = append(nodes, c)
	}
	return nodes
}

// kcat is a client beside the containers. Its properties have spaces between them, and paths relative to dir.
type kcat struct{ dir, broker, properties string }

const kcatRecord = "one parcel\n"

func (k kcat) run(args ...string) (string, error) {
	flags := []string{"-b", k.broker, "-X", "broker.address.family=v4"}
	for property := range strings.FieldsSeq(k.properties) {
		flags = append(flags, "-X", property)
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var log strings.Builder
	cmd := exec.CommandContext(ctx, "kcat", slices.Concat(flags, args)...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = k.dir, strings.NewReader(kcatRecord), &log
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &log)
	}
	return string(out), nil
}

func (k kcat) write(t *testing.T, topic string) {
	t.Helper()
	_, err := k.run("-P", "-t", topic)
	noError(t, err)
}

func (k kcat) read(t *testing.T, topic string) {
	t.Helper()
	got, err := k.run("-X", "auto.offset.reset=earliest", "-c", "1", "-G", "readers", topic)
	if got != kcatRecord {
		t.Errorf("read %q, %v; want %q", got, err, kcatRecord)
	}
}

// IMAGE_COMPOSE names further compose files to try, one a line: the path, a broker's address, a topic and kcat's properties.
func TestComposeFiles(t *testing.T) {
	if os.Getenv("IMAGE_COMPOSE") == "" {
		t.Skip("IMAGE_COMPOSE names no files")
	}

	for line := range strings.Lines(os.Getenv("IMAGE_COMPOSE")) {
		words := strings.Fields(line)
		t.Run(filepath.Base(words[0]), func(t *testing.T) {
			t.Log(words[0])
			nodes := awaitServices(t, up(t, newNetwork(t), load(t), words[0], t.TempDir()))
			if environment(nodes[0], "KAFKA_AUTO_CREATE_TOPICS_ENABLE") == "false" {
				here(t, nodes[0], "", "topic", "create", words[2], "--if-not-exists", "--brokers", words[1])
			}

			client := kcat{broker: words[1], properties: strings.Join(words[3:], " ")}
			client.write(t, words[2])
			client.read(t, words[2])
		})
	}
}

func TestUsualHealthChecks(t *testing.T) {
	c := create(t, newNetwork(t), load(t), "broker", nil)
	introduce(t, c)
	c.start(t)
	c.healthy(t)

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
		_, err := c.run("", "/bin/sh", "-c", check)
		if (err == nil) != want {
			t.Errorf("%s: %v, want it to pass: %t", check, err, want)
		}
	}
}

// A service that prepares the cluster often starts before the broker.
func TestToolsWaitForTheBroker(t *testing.T) {
	c := create(t, newNetwork(t), load(t), "broker", nil)
	introduce(t, c)

	var waiting []*exec.Cmd
	for _, tool := range []string{
		"kafka-topics --create --topic orders", "kafka-broker-api-versions", "kafka-cluster cluster-id",
		"kafka-configs --alter --user shop --add-config producer_byte_rate=1000", "echo x | kafka-console-producer --topic refunds",
	} {
		cmd := c.command("sh", "-c", tool+" --bootstrap-server broker:9092")
		cmd.Stdout, cmd.Stderr = c.log, c.log
		noError(t, cmd.Start())
		waiting = append(waiting, cmd)
	}
	eventually(t, "the tools find no broker", func() error {
		if strings.Count(c.said(), "Cannot connect") < len(waiting) {
			return errors.New(c.said())
		}
		return nil
	})

	c.start(t)
	for _, cmd := range waiting {
		if err := cmd.Wait(); err != nil {
			t.Errorf("%s: %v", cmd, err)
		}
	}
}

func TestPublicCAs(t *testing.T) {
	bundle := fileText(t, extract(t, load(t), "etc/ssl/certs/ca-certificates.crt"))
	if count := strings.Count(bundle, "\n-----BEGIN CERTIFICATE"); count < 100 || !x509.NewCertPool().AppendCertsFromPEM([]byte(bundle)) {
		t.Errorf("the bundle has %d certificates, want at least 100 that Go reads", count)
	}
}
