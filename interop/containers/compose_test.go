// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// kafkaImage matches the names that a user replaces. Services with another image do not run.
var kafkaImage = regexp.MustCompile(`(^gregor|apache/kafka|cp-kafka|bitnami\w*/kafka)(:|$)`)

// composeUp starts a file with Gregor's image, and returns its nodes when they are healthy and the services named init
// have succeeded.
func composeUp(t *testing.T, file string) (nodes []container) {
	t.Helper()
	var project struct {
		Services map[string]struct{ Image string }
	}
	fixture.Check(t, json.Unmarshal([]byte(run(t, "docker", "compose", "-f", file, "config", "--format=json")), &project))

	override := filepath.Join(t.TempDir(), "override.yml")
	args := []string{"compose", "-p", "test", "-f", file, "-f", override, "up", "--detach", "--no-deps"}
	images := "services:\n"
	for name, service := range project.Services {
		if kafkaImage.MatchString(service.Image) {
			images += fmt.Sprintf("  %s: {image: gregor}\n", name)
			args = append(args, name)
		}
	}
	fixture.Check(t, os.WriteFile(override, []byte(images), 0o644))
	run(t, "docker", args...)

	for _, c := range allContainers(t) {
		if strings.Contains(string(c), "init") {
			assert.Equal(t, "the status of "+string(c), c.awaitExit(t), "0")
			continue
		}
		c.awaitHealthy(t)
		nodes = append(nodes, c)
	}
	return nodes
}

func TestOwnComposeFiles(t *testing.T) {
	for _, c := range []struct {
		name, forContainers, console string
		ports                        []string
	}{
		{"single", "broker:19092", "9644", []string{"9092"}},
		{"cluster", "kafka-1:19092", "29644", []string{"29092", "39092", "49092"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			useImage(t)
			file := filepath.Join(repository, "release/compose", c.name+".yml")
			nodes := composeUp(t, file)
			typeUsualCommands(t, nodes[0])
			wantConsole(t, c.console)
			kcat{broker: "localhost:" + c.ports[0]}.write(t, "parcels")
			described := run(t, "podman", "run", "--rm", "--network=test_default", image,
				"kafka-topics", "--describe", "--topic=parcels", "--bootstrap-server", c.forContainers)
			wantText(t, "the topic", described, fmt.Sprint("ReplicationFactor: ", len(c.ports)))

			for _, node := range nodes {
				node.stop(t)
			}
			run(t, "docker", "compose", "-p", "test", "-f", file, "down")
			for _, node := range composeUp(t, file) {
				assert.Equal(t, "the records in "+string(node), node.run(t, "gregor consume parcels"), kcatRecord)
			}
			for _, port := range c.ports {
				got, err := kcat{broker: "localhost:" + port}.run("-C", "-t", "parcels", "-c", "1")
				assert.Result(t, "the records at port "+port, got, err, kcatRecord)
			}
		})
	}
}

func wantConsole(t *testing.T, port string) {
	t.Helper()
	response, err := http.Get("http://localhost:" + port + "/console/")
	fixture.Check(t, err)
	defer response.Body.Close()
	assert.Equal(t, "the console's status", response.StatusCode, http.StatusOK)
}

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
			useImage(t)
			dir := composeProject(t)
			file := filepath.Join(dir, form.name+".yml")
			client := kcat{dir: dir, broker: "127.0.0.1:9092", properties: form.client}

			composeUp(t, file)
			client.write(t, "orders")
			if form.refused != "" {
				_, err := kcat{dir, client.broker, form.refused}.run("-L", "-m", "2")
				assert.Result(t, "wrong credentials", "", err, "error: Failed to acquire metadata")
			}

			removeContainers(t)
			composeUp(t, file)
			client.read(t, "orders")
		})
	}
}

// composeProject copies the files, and adds certificates.
func composeProject(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	fixture.Check(t, os.CopyFS(dir, os.DirFS("testdata/compose")))
	fixture.Check(t, os.Mkdir(filepath.Join(dir, "certs"), 0o755))

	ca := certstest.New(t, "CA")
	cert, key := ca.Issue(t, "node", func(c *x509.Certificate) { c.DNSNames = []string{"localhost", "one", "two", "three"} })
	for name, text := range map[string]string{"truststore.pem": ca.PEM, "keystore.pem": cert, "keystore.key": key} {
		fixture.Check(t, os.WriteFile(filepath.Join(dir, "certs", "kafka."+name), []byte(text), 0o644))
	}
	return dir
}
