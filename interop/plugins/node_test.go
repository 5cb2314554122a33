// SPDX-License-Identifier: Apache-2.0

//go:build interop

package plugins

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/internal/broker/access/setup"
	"gregor/internal/config"
	"gregor/internal/testing/await"
	"gregor/internal/testing/everynode"
	"gregor/interop/fixture"
)

// node is the administrator's view of a cluster whose clients and services need TLS, a login and ACLs.
type node struct {
	url, registry string
	admin         string // is a file of client properties
	plugins       string
}

// startNode starts INTEROP_NODES nodes with the plug-ins of dir, and adds the login of their Java workers as a user would.
func startNode(t *testing.T, dir string) node {
	cluster := fixture.StartCluster(t, fixture.Nodes(t))
	addAdmin := exec.Command(fixture.Cache("gregor"), "user", "add", "admin", "--brokers", cluster.Seeds())
	addAdmin.Stdin = strings.NewReader("secret")
	fixture.Check(t, addAdmin.Run())
	everynode.AwaitUser(t, fixture.Connect(t, cluster.Seeds()), "admin")
	cluster.Stop()

	authority, err := setup.NewAuthority(time.Now())
	fixture.Check(t, err)
	certificate, key, err := authority.Issue("node", []string{"127.0.0.1", "localhost"}, time.Now())
	fixture.Check(t, err)

	var n node
	var clients string
	for _, server := range cluster.Nodes {
		clients = fixture.FreeAddr(t)
		n = node{plugins: dir, url: "https://" + fixture.FreeAddr(t), registry: "https://" + fixture.FreeAddr(t)}
		server.Settings[0] = strings.Replace(server.Settings[0], "PLAINTEXT", "CLIENTS://"+clients+",NODES", 1)
		server.Launch(
			"listener.security.protocol.map=CLIENTS:SASL_SSL,NODES:SSL,CONTROLLER:SSL", "inter.broker.listener.name=NODES",
			"ssl.client.auth=required", "sasl.enabled.mechanisms=SCRAM-SHA-512", "auto.create.topics.enable=false",
			"ssl.keystore.type=PEM", "ssl.keystore.certificate.chain="+certificate, "ssl.keystore.key="+key,
			"ssl.truststore.type=PEM", "ssl.truststore.certificates="+authority.Certificate,
			"authorizer.class.name="+config.StandardAuthorizer, "super.users=User:admin;User:CN=node",
			"registry.enable=true", "registry.listeners="+n.registry, "connect.enable=true", "connect.listeners="+n.url,
			"gregor.connect.java.dir="+dir, "gregor.connect.java.worker.offset.flush.interval.ms=500",
			"gregor.connect.java.options=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Daws.disableEc2Metadata=true",
		)
	}

	properties := map[string]string{}
	for _, setting := range setup.ClientSettings(clients, "admin", "secret", authority.Certificate) {
		properties[setting.Name] = setting.Value
	}
	n.admin = filepath.Join(t.TempDir(), "admin.properties")
	fixture.Check(t, os.WriteFile(n.admin, config.FormatProperties(properties), 0o600))

	fixture.Check(t, await.Listener(await.Limit, strings.TrimPrefix(n.url, "https://")))
	gregor(t, "connect", "install", "--dir", dir, "--client-config", n.admin, "--add-user", "java", "--topic", "db*")
	await.Until(t, "the Java worker has started", func() (bool, string) {
		output, err := attempt(t, n.connect("plugins", "MongoSinkConnector")...)
		return err == nil, output
	})
	return n
}

func (n node) connect(args ...string) []string {
	return slices.Concat([]string{"connect"}, args, []string{"--url", n.url, "--client-config", n.admin})
}

// create takes settings with spaces between them. The connector is deleted when the test ends.
func (n node) create(t *testing.T, name string, settings ...string) {
	t.Helper()
	gregor(t, append(n.connect("create", name), strings.Fields(strings.Join(settings, " "))...)...)
	t.Cleanup(func() {
		if output, err := exec.Command(fixture.Cache("gregor"), n.connect("delete", name)...).CombinedOutput(); err != nil {
			t.Errorf("deleting %s: %v\n%s", name, err, output)
		}
	})
}

// awaitText ends early if a task fails.
func (n node) awaitText(t *testing.T, read func() string, want ...string) {
	t.Helper()
	await.Until(t, fmt.Sprintf("%q", want), func() (bool, string) {
		got := strings.TrimSpace(read())
		if got == strings.Join(want, "\n") {
			return true, ""
		}

		status, _ := attempt(t, n.connect("status", "--json")...)
		if strings.Contains(status, "FAILED") {
			t.Fatal(status)
		}
		time.Sleep(500 * time.Millisecond) // Each attempt starts programs.
		return false, got + "\n" + status
	})
}

// python returns what a program in testdata prints, errors included.
func python(t *testing.T, program string, args ...string) string {
	args = append([]string{filepath.Join("testdata", program)}, args...)
	cmd := exec.CommandContext(t.Context(), fixture.Cache("plugins-python", "bin", "python"), args...)
	cmd.Env = []string{"AWS_EC2_METADATA_DISABLED=true", "PYTHONUTF8=1", "HOME=" + t.TempDir()}
	output, err := cmd.CombinedOutput()
	if err != nil {
		return fmt.Sprintf("%v: %s", err, output)
	}
	return strings.TrimSpace(string(output))
}
