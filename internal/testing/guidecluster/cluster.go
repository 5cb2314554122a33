// SPDX-License-Identifier: Apache-2.0

// Package guidecluster starts three secured nodes from the commands and files of the guide's page
// "A cluster with your own CA", so that tests run on the cluster that a reader of the guide has.
//
// The nodes are real processes on the loopback addresses 127.0.0.1 to 127.0.0.3, which only Linux has
// by default. The package needs bash and OpenSSL 3, but not root.
package guidecluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/process"
)

// Page is the path of the page in the repository.
const Page = "docs/guide/own-ca.md"

// continuation is the page with the section "Add an application", with which Page tells its reader to go on.
const continuation = "docs/guide/new-cluster.md"

// Nodes is the number of nodes. Their ids begin with 1.
const Nodes = 3

// Cluster is the cluster of the page, with the shell of its administrator.
type Cluster struct {
	// Dir is the administrator's directory. It has ca.pem, admin.password and a directory for each node.
	Dir string
	// Env is the administrator's environment: gregor is on the PATH, and has the profile of admin.
	Env []string

	t       testing.TB
	program string
	page    string
	example *strings.Replacer
	nodes   localgregor.Cluster
}

// Start follows the page until the administrator has logged in, and all three nodes are healthy.
// The cluster has no topic and no other user. Each setting is a further line in every node's file.
// The nodes end with the test.
func Start(t testing.TB, checkout, program string, settings ...string) *Cluster {
	t.Helper()
	c := &Cluster{
		Dir: t.TempDir(), t: t, program: assert.Must(filepath.Abs(program)), example: exampleReplacer(),
	}
	for _, page := range []string{Page, continuation} {
		c.page += string(assert.Must(os.ReadFile(filepath.Join(checkout, page))))
	}
	bin := t.TempDir()
	assert.NoError(t, os.Symlink(c.program, filepath.Join(bin, "gregor")))
	c.Env = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "KAFKA_PROFILE_DIR="+t.TempDir(), "KAFKA_PROFILE=", "KAFKA_BROKERS=")

	c.Follow("Create the certificates")
	c.Follow("Write the settings")
	t.Cleanup(c.logNodesOfFailedTest)
	for id := 1; id <= Nodes; id++ {
		c.nodes = append(c.nodes, &localgregor.Node{Addr: host(id), LogFile: c.NodeFile(id, "log")})
		c.install(id)
		c.Configure(id, settings...)
	}
	onFirstMachine := strings.NewReplacer("sudo -u gregor ", "", "/etc/gregor", c.NodeFile(1, ""))
	for _, b := range Blocks(c.page, "Start the nodes") {
		c.Must(onFirstMachine.Replace(b.Text))
	}
	for id := 1; id <= Nodes; id++ {
		c.StartNode(id)
	}
	for id := 1; id <= Nodes; id++ {
		c.awaitStart(id)
	}
	c.Follow("Create the administrator")
	return c
}

// exampleReplacer follows the page's advice for IP addresses, and replaces its ports with free ones.
func exampleReplacer() *strings.Replacer {
	pairs := []string{"DNS:", "IP:"}
	for id := 1; id <= Nodes; id++ {
		pairs = append(pairs, fmt.Sprint("node", id), host(id))
	}
	for _, example := range []string{":9092", ":9093", ":9094"} {
		_, port, _ := net.SplitHostPort(assert.Must(freeport.Addr()))
		pairs = append(pairs, example, ":"+port)
	}
	return strings.NewReplacer(pairs...)
}

func host(id int) string { return fmt.Sprint("127.0.0.", id) }

// Localize replaces the guide's addresses, such as node1:9092, with the addresses of this cluster.
func (c *Cluster) Localize(text string) string { return c.example.Replace(text) }

// NodeFile returns the path of a file of a node: server.properties, node.pem, data or log.
func (c *Cluster) NodeFile(id int, name string) string { return filepath.Join(c.Dir, host(id), name) }

// install stands for copying a node's files to a machine of its own. The nodes share this machine,
// so each gets its own directories, and listens only on its own address.
func (c *Cluster) install(id int) {
	file := c.NodeFile(id, "server.properties")
	onOwnMachine := strings.NewReplacer(
		"/etc/gregor", filepath.Dir(file), "/var/lib/gregor", c.NodeFile(id, "data"), "://:", "://"+host(id)+":")
	settings := onOwnMachine.Replace(string(assert.Must(os.ReadFile(file))))
	assert.NoError(c.t, os.WriteFile(file, []byte(settings), 0o600))
	c.Configure(id, "gregor.http.listener="+assert.Must(freeport.Addr()))
}

// Configure adds lines to a node's file. They take effect at the node's next start.
func (c *Cluster) Configure(id int, settings ...string) {
	file := c.NodeFile(id, "server.properties")
	text := string(assert.Must(os.ReadFile(file))) + strings.Join(settings, "\n") + "\n"
	assert.NoError(c.t, os.WriteFile(file, []byte(text), 0o600))
}

// StartNode starts the process of a node with an empty log, and does not wait for the node.
func (c *Cluster) StartNode(id int) {
	assert.NoError(c.t, os.RemoveAll(c.NodeFile(id, "log")))
	assert.NoError(c.t, c.nodes[id-1].LaunchCommand(c.program, "server", "--config", c.NodeFile(id, "server.properties")))
	c.t.Cleanup(c.Node(id).Kill)
}

// Node returns the latest process of a node, which a test can stop, kill or signal.
func (c *Cluster) Node(id int) *process.Process { return c.nodes[id-1].Process }

// Restart is one step of a rolling restart: it returns when all replicas are in sync again.
func (c *Cluster) Restart(id int) {
	c.t.Helper()
	assert.NoError(c.t, c.Node(id).Stop(await.Limit))
	c.StartNode(id)
	c.awaitStart(id)
	c.Until("gregor cluster status --check")
}

// Log returns what a node has printed since its latest start.
func (c *Cluster) Log(id int) string { return c.nodes[id-1].Output() }

func (c *Cluster) awaitStart(id int) {
	c.t.Helper()
	assert.NoError(c.t, c.nodes[id-1].AwaitStart(c.t.Context()))
}

func (c *Cluster) logNodesOfFailedTest() {
	if !c.t.Failed() {
		return
	}
	for i, n := range c.nodes {
		c.t.Logf("the log of node %d:\n%s", i+1, n.Output())
	}
}

// Follow runs the commands below a heading of the page, such as "Add an application". It compares
// their output with the output that the page shows.
func (c *Cluster) Follow(heading string) {
	c.t.Helper()
	blocks := Blocks(c.page, heading)
	if len(blocks) == 0 {
		c.t.Fatalf("%s has no commands below the heading %q", Page, heading)
	}
	for _, b := range blocks {
		c.Do(b)
	}
}

// Do runs a block of commands from any page that continues the page of this cluster, and returns
// its standard output.
func (c *Cluster) Do(b Block) string {
	c.t.Helper()
	run := c.Must
	if b.Repeats {
		run = c.Until
	}
	output := run(b.Text)
	if b.Output != "" {
		assert.Equal(c.t, "the output of\n"+b.Text, output, c.Localize(b.Output))
	}
	return output
}

// Command returns a shell of the administrator for a script with the guide's addresses.
func (c *Cluster) Command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", c.Localize(script))
	cmd.Dir, cmd.Env, cmd.WaitDelay = c.Dir, c.Env, time.Second
	return cmd
}

// Run returns the standard output of a script. Its error includes the script's standard error.
func (c *Cluster) Run(script string) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), await.Limit)
	defer cancel()
	var output, messages process.Output
	cmd := c.Command(ctx, script)
	cmd.Stdout, cmd.Stderr = &output, &messages
	began := time.Now()
	err := cmd.Run()
	lines := strings.Split(strings.TrimSpace(script), "\n")
	c.t.Logf("%.1f s: %s", time.Since(began).Seconds(), lines[len(lines)-1])
	if err != nil {
		return output.String(), fmt.Errorf("%s: %w\n%s%s", script, err, &output, &messages)
	}
	return output.String(), nil
}

// Must is Run for a script that has to succeed.
func (c *Cluster) Must(script string) string {
	c.t.Helper()
	output, err := c.Run(script)
	assert.NoError(c.t, err)
	return output
}

// Until repeats a script until it succeeds, and returns its last output.
func (c *Cluster) Until(script string) (output string) {
	c.t.Helper()
	assert.NoError(c.t, await.Success(await.Limit, func() (err error) {
		output, err = c.Run(script)
		if err != nil {
			time.Sleep(time.Second) // Each attempt starts processes.
		}
		return err
	}))
	return output
}
