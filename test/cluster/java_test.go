// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	_ "github.com/go-sql-driver/mysql"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/security/certs/certstest"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localmysql"
)

const javaPort = "8084"

// javaCluster is three secured nodes with real Java workers. Debezium captures a table that keeps changing, as Avro, and a
// built-in sink writes the changes to a file.
type javaCluster struct {
	*production
	database *localmysql.Server
	inserted atomic.Int64
}

func TestJavaWorkers(t *testing.T) {
	repository := os.Getenv("PLUGINS_REPOSITORY")
	if repository == "" {
		t.Skip("this test needs Java, MariaDB and the plug-ins' jars: run PART=JavaWorkers .ci/suites/cluster long")
	}
	c := startJavaCluster(t, repository)
	c.startCapture()
	c.awaitRows("at the start")
	c.checkWitnesses()
	c.checkChildsPort()

	n := c.nodeOfTask()
	children := n.processes("java")
	assert.Equal(t, "Java processes of the node", len(children), 1)
	assert.NoError(t, syscall.Kill(children[0], syscall.SIGKILL))
	c.await(c.other(n), "GET /connectors/shop/tasks/0/status", `UNASSIGNED`)
	c.awaitRows("after the task's child was killed")

	n = c.nodeOfTask()
	c.killNode(n)
	c.awaitRows("without the task's node")
	c.restartNode(n)

	c.killLeaderDuringCreation()
	c.raceForName()
	c.checkNoSecrets()

	n = c.other(nil)
	n.stop()
	assert.Equal(t, "processes after a stop", len(n.processes("")), 0)
}

func startJavaCluster(t *testing.T, repository string) *javaCluster {
	p := &production{cluster: newCluster(t, 3), dir: t.TempDir(), authority: certstest.New(t, "authority")}
	p.store = startObjectStore(t, p.lab.testAddr())
	p.prepareClients()
	p.settings = append(p.sharedSettings(), "gregor.connect.java.dir="+p.path("java"), "gregor.connect.java.port="+javaPort,
		"gregor.connect.java.options=-XX:TieredStopAtLevel=1 -XX:+UseSerialGC", "gregor.connect.spool.dir="+p.dir,
		"connect.config.providers=file", "connect.config.providers.file.class=FileConfigProvider",
		"gregor.connect.java.worker.scheduled.rebalance.max.delay.ms=5000")
	for _, n := range p.nodes {
		p.issueCertificate(n, certificateLife)
		n.settings = append(p.nodeSettings(n), "gregor.audit.file="+filepath.Join(n.dir, "audit"))
		n.start()
	}
	p.addUser("admin")
	p.awaitBrokers(len(p.nodes))
	p.run("connect install debezium-mariadb avro --add-user java --topic app* --dir " + p.path("java") + " --repository " + repository)

	c := &javaCluster{production: p, database: assert.Must(localmysql.StartMariaDB())}
	t.Cleanup(func() { assert.NoError(t, c.database.Stop()) })
	c.awaitChildren()
	return c
}

// exposeDatabase returns a port at which the nodes reach the database, which listens on the loopback interface.
func (c *javaCluster) exposeDatabase() (port string) {
	listener := assert.Must(net.Listen("tcp", c.lab.testAddr()+":0"))
	c.t.Cleanup(func() { listener.Close() })
	relay := func(to, from net.Conn) {
		io.Copy(to, from)
		to.Close()
	}

	go func() {
		for {
			outer, err := listener.Accept()
			if err != nil {
				return
			}
			if inner, err := net.Dial("tcp", "127.0.0.1:"+c.database.Port); err == nil {
				go relay(inner, outer)
				go relay(outer, inner)
			}
		}
	}()
	_, port, _ = net.SplitHostPort(listener.Addr().String())
	return port
}

func (c *javaCluster) sourceConfig(port string) string {
	return string(assert.Must(json.Marshal(map[string]string{
		"connector.class": "io.debezium.connector.mariadb.MariaDbConnector", "topic.prefix": "app", "database.server.id": "7",
		"database.hostname": c.lab.testAddr(), "database.port": port, "database.user": localmysql.User,
		"database.password": "${file:" + c.path("secrets") + ":password}", "database.include.list": localmysql.Database,
		"include.schema.changes": "false", "skipped.operations": "d", "value.converter": "AvroConverter",
	})))
}

func (c *javaCluster) sinkConfig() string {
	return fmt.Sprintf(`{"connector.class":"FileStreamSink","topics":"app.shop.items","file":%q,"value.converter":"AvroConverter"}`, c.path("rows"))
}

func (c *javaCluster) startCapture() {
	assert.Must(c.database.DB.Exec("CREATE TABLE items (label VARCHAR(20) PRIMARY KEY); INSERT INTO items VALUES ('first')"))
	c.writeFile(c.path("secrets"), "password="+c.database.Password)
	c.run("topic create -p 3 app.shop.items")
	c.await(c.nodes[0], "PUT /connectors/shop/config "+c.sourceConfig(c.exposeDatabase()), `"type":"source"`)
	c.await(c.nodes[1], "PUT /connectors/copy/config "+c.sinkConfig(), `"type":"sink"`)

	// Without a committed offset, a restart takes a new snapshot. Each row is deleted at once, so that no snapshot hides a loss.
	c.await(c.nodes[2], "GET /connectors/shop/offsets", `"pos":`)
	repeat(c.t, 50*time.Millisecond, func(context.Context) {
		statements := fmt.Sprintf("INSERT INTO items VALUES ('item-%d.'); DELETE FROM items", c.inserted.Load())
		if _, err := c.database.DB.Exec(statements); err != nil {
			c.t.Error(err)
		}
		c.inserted.Add(1)
	})
	c.await(c.nodes[2], "GET /connectors/shop/offsets", `"row":`)
}

// ask sends "METHOD PATH [BODY]" to a node's worker, and returns the response or the error.
func (c *javaCluster) ask(n *node, request string) string {
	parts := append(strings.SplitN(request, " ", 3), "")
	body, err := c.call(c.t.Context(), parts[0], n.url(connectPort)+parts[1], parts[2])
	if err != nil {
		return err.Error()
	}
	return string(body)
}

func (c *javaCluster) await(n *node, request, pattern string) (got string) {
	c.t.Helper()
	await.Until(c.t, request, func() (bool, string) {
		got = c.ask(n, request)
		return regexp.MustCompile(pattern).MatchString(got), got
	})
	return got
}

func (c *javaCluster) other(than *node) *node {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return n != than && !n.isDown() })]
}

// awaitRows waits until the file has all rows so far, and some that have yet to be inserted.
func (c *javaCluster) awaitRows(when string) {
	c.t.Helper()
	want := c.inserted.Load() + 20
	await.Until(c.t, "all rows "+when, func() (bool, string) {
		time.Sleep(time.Second) // Reading the file takes time from the nodes.
		file, _ := os.ReadFile(c.path("rows"))
		labels := regexp.MustCompile(`item-\d+\.`).FindAllString(string(file), -1)
		slices.Sort(labels)
		for i := range want {
			if _, found := slices.BinarySearch(labels, fmt.Sprintf("item-%d.", i)); !found {
				return false, fmt.Sprintf("row %d of %d is missing: %s", i, want, c.ask(c.other(nil), "GET /gregor/status"))
			}
		}
		c.t.Logf("%s: all %d rows have arrived; %d repetitions", when, want, len(labels)-len(slices.Compact(labels)))
		return true, ""
	})
}

func (c *javaCluster) awaitChildren() {
	c.t.Helper()
	await.Until(c.t, "the doctor sees three Java workers", func() (bool, string) {
		time.Sleep(time.Second) // The doctor takes time from the nodes.
		out, _ := c.command("doctor --all --metrics " + c.lab.addr(1) + ":" + metricsPort).CombinedOutput()
		return len(regexp.MustCompile(`Java worker of \S+ +runs `).FindAll(out, -1)) == len(c.nodes), string(out)
	})
}

func (c *javaCluster) nodeNamedIn(text string) *node {
	return c.nodes[slices.IndexFunc(c.nodes, func(n *node) bool { return strings.Contains(text, c.lab.addr(n.id)+":"+connectPort) })]
}

func (c *javaCluster) nodeOfTask() *node {
	return c.nodeNamedIn(c.await(c.other(nil), "GET /connectors/shop/tasks/0/status", `"RUNNING"`))
}

// processes returns those in the node's namespace whose program's name begins with a prefix.
func (n *node) processes(prefix string) (pids []int) {
	for pid := range strings.FieldsSeq(string(assert.Must(exec.Command("ip", "netns", "pids", n.c.lab.namespace(n.id)).Output()))) {
		if name, err := os.ReadFile("/proc/" + pid + "/comm"); err == nil && strings.HasPrefix(string(name), prefix) {
			pids = append(pids, assert.Must(strconv.Atoi(pid)))
		}
	}
	return pids
}

func (c *javaCluster) killNode(n *node) {
	assert.Equal(c.t, "Java processes before the kill", len(n.processes("java")), 1)
	n.kill()
	await.Until(c.t, "no process is left", func() (bool, string) { return len(n.processes("")) == 0, fmt.Sprint(n.processes("")) })
}

func (c *javaCluster) restartNode(n *node) {
	n.start()
	c.awaitBrokers(len(c.nodes))
	c.awaitChildren()
}

func creation(name, config string) string {
	return fmt.Sprintf(`POST /connectors {"name":%q,"initial_state":"STOPPED","config":%s}`, name, config)
}

// killLeaderDuringCreation strikes when the name is claimed, and a child is validating against a database that is silent.
func (c *javaCluster) killLeaderDuringCreation() {
	silent := assert.Must(net.ListenTCP("tcp", &net.TCPAddr{IP: net.ParseIP(c.lab.testAddr())}))
	defer silent.Close()
	assert.NoError(c.t, silent.SetDeadline(time.Now().Add(await.Limit)))
	_, port, _ := net.SplitHostPort(silent.Addr().String())

	joins := regexp.MustCompile(`joined the group.*`).FindAllString(c.nodes[0].file("log"), -1)
	leader := c.nodeNamedIn(joins[len(joins)-1])
	var request sync.WaitGroup
	request.Go(func() { c.ask(leader, creation("half", c.sourceConfig(port))) })
	validation := assert.Must(silent.Accept())
	c.killNode(leader)
	validation.Close()
	request.Wait()

	survivor := c.other(leader)
	c.await(survivor, creation("half", c.sinkConfig()), `409 .*is being created`)
	c.awaitRows("without the leader")
	c.await(survivor, creation("half", c.sourceConfig(c.exposeDatabase())), `"type":"source"`)
	c.await(c.other(survivor), "GET /connectors", `\["copy","half","shop"\]`)
}

func (c *javaCluster) raceForName() {
	var both sync.WaitGroup
	nodes := []*node{c.other(nil), c.other(c.other(nil))}
	answers := make([]string, 2)
	for i, config := range []string{c.sourceConfig(c.exposeDatabase()), c.sinkConfig()} {
		both.Go(func() { answers[i] = c.ask(nodes[i], creation("twin", config)) })
	}
	both.Wait()

	if all := strings.Join(answers, "\n"); strings.Count(all, "409 Conflict") != 1 || strings.Count(all, `"tasks":`) != 1 {
		c.t.Errorf("want one creation and one conflict:\n%s", all)
	}
}

func (n *node) file(name string) string {
	return string(assert.Must(os.ReadFile(filepath.Join(n.dir, name))))
}

func (c *javaCluster) wantMatch(what, got, pattern string) {
	c.t.Helper()
	if !regexp.MustCompile(pattern).MatchString(got) {
		c.t.Errorf("%s: %.3000s\ndoes not match %s", what, got, pattern)
	}
}

// checkWitnesses looks at both connectors through the command line, the console and the audit log.
func (c *javaCluster) checkWitnesses() {
	for _, n := range c.nodes {
		args := append([]string{"connect", "status", "--url", n.url(connectPort)}, c.loginFlags...)
		out, _ := exec.Command(gregor, args...).CombinedOutput()
		c.wantMatch("status", string(out), `(?s)copy +sink +RUNNING.*shop +source \(java\) +RUNNING`)
	}

	for _, step := range [][3]string{
		{"login", `{"user":"admin","password":"` + password + `"}`, `<nil>$`},
		{"connectors", `{}`, `"copy".*"shop".*Running`},
		{"connector", `{"name":"shop"}`, `app.shop.items`},
		{"connector/config", `{"name":"shop"}`, `database.hostname`},
		{"connector/validate", `{"name":"new","config":{"connector.class":"MariaDb"}}`, `topic.prefix.*value is required`},
		{"connector/control", `{"name":"shop","action":"restart"}`, `Restarts shop and its 1 task`},
	} {
		body, err := c.call(c.t.Context(), http.MethodPost, c.nodes[2].url(consolePort)+"/console/api/"+step[0], step[1])
		c.wantMatch("console's "+step[0], fmt.Sprint(string(body), err), step[2])
	}

	c.wantMatch("audit log", c.nodes[0].file("audit"), `User:admin.*PUT /connectors/\{name\}/config.*"shop".*succeeded`)
}

func (c *javaCluster) checkChildsPort() {
	settings := c.trust()
	settings.InsecureSkipVerify = true // It is the child that must refuse.
	web := &http.Client{Transport: &http.Transport{TLSClientConfig: settings}}

	response, err := web.Get(c.nodes[0].url(javaPort) + "/connectors")
	if err == nil {
		response.Body.Close()
	}
	c.wantMatch("request without a certificate", fmt.Sprint(err), `certificate|reset by peer|broken pipe`)
}

func (c *javaCluster) checkNoSecrets() {
	client := c.client(kgo.ConsumeTopics("connect-cluster-java-configs"))
	defer client.Close()
	text := c.ask(c.other(nil), "GET /connectors/shop/tasks")
	for _, r := range client.PollFetches(c.t.Context()).Records() {
		text += string(r.Key) + string(r.Value)
	}
	c.wantMatch("config topic", text, `task-shop-0`)
	for _, n := range c.nodes {
		text += n.file("log") + n.file("audit")
	}

	login := regexp.MustCompile(`password="(\w+)"`).FindSubmatch(assert.Must(os.ReadFile(c.path("java/client.properties"))))
	assert.Equal(c.t, "the worker's password is in a log, response or record", strings.Contains(text, string(login[1])), false)
	assert.Equal(c.t, "the database's password is", strings.Contains(text, c.database.Password), false)
}
