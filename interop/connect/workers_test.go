//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connect

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/seeds"
	"gregor/interop/fixture"
)

// mixedGroup is a Connect cluster of Java's workers and ours. Two exactly-once sources follow growing files,
// and a sink copies their topic to a third file.
type mixedGroup struct {
	t                 *testing.T
	dir, group, topic string
	revision          int
}

var mixedSources = []string{"a", "b"}

func (g *mixedGroup) start(program ...string) *worker {
	w := &worker{t: g.t, file: filepath.Join(g.t.TempDir(), "worker.properties"), rest: "http://" + fixture.FreeAddr(g.t)}
	settings := []string{
		"bootstrap.servers=" + fixture.Bootstrap(g.t), "group.id=" + g.group, "listeners=" + w.rest, "plugin.discovery=service_load",
		"key.converter=org.apache.kafka.connect.storage.StringConverter", "value.converter=org.apache.kafka.connect.storage.StringConverter",
		"exactly.once.source.support=enabled", "offset.storage.partitions=3",
		"offset.flush.interval.ms=500", "scheduled.rebalance.max.delay.ms=500",
		"session.timeout.ms=6000", "heartbeat.interval.ms=300", "consumer.session.timeout.ms=6000", "consumer.heartbeat.interval.ms=500",
	}
	for _, kind := range []string{"config", "offset", "status"} {
		settings = append(settings, kind+".storage.topic="+g.group+"-"+kind, kind+".storage.replication.factor=-1")
	}
	fixture.Check(g.t, os.WriteFile(w.file, []byte(strings.Join(settings, "\n")), 0o600))
	w.p = fixture.Launch(g.t, program[0], append(program, w.file))
	g.t.Cleanup(func() {
		w.kill()
		log := w.p.Stderr.String()
		unreadable := regexp.MustCompile(`(?i).*(Discarding (config update )?record|Failed to deserialize|Invalid data for|skipped a.* record of).*`)
		for _, found := range unreadable.FindAllString(log, -1) {
			// Kafka's workers are meant to skip this record, as docs/formats/connect-topics.md says.
			if !strings.Contains(found, "invalid key gregor-seen-topic-") {
				g.t.Errorf("a worker cannot read what another wrote: %s", found)
			}
		}
		if g.t.Failed() {
			g.t.Logf("%s at %s:\n%s", program[0], w.rest, log[max(0, len(log)-4000):])
		}
	})
	return w
}

func (g *mixedGroup) startJava() *worker {
	classPath := fixture.Cache("java-workers", "libs", "*") + ":" + fixture.Cache("java") + ":" + fixture.Cache("java", "libs", "*")
	return g.start(append(fixture.JavaWith(classPath), "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "org.apache.kafka.connect.cli.ConnectDistributed")...)
}

func (g *mixedGroup) startOurs() *worker {
	return g.start(fixture.Cache("gregor"), "connect-distributed")
}

// eventually polls slowly, to leave the processor to the JVM, and fails in time for the workers to be stopped.
func (g *mixedGroup) eventually(what string, ok func() (bool, string)) {
	g.t.Helper()
	await.Until(g.t, what, func() (bool, string) {
		good, state := ok()
		if deadline, limited := g.t.Deadline(); !good && limited && time.Until(deadline) < 10*time.Second {
			g.t.Fatalf("%s: out of time; %s", what, state)
		} else if !good {
			time.Sleep(150 * time.Millisecond)
		}
		return good, state
	})
}

func (g *mixedGroup) send(w *worker, method, path, body string) {
	g.t.Helper()
	g.eventually(method+" "+path, func() (bool, string) {
		err := w.ask(method, path, body, nil)
		return err == nil, fmt.Sprint(err)
	})
}

func (g *mixedGroup) await(w *worker, path, pattern string) {
	g.t.Helper()
	want := regexp.MustCompile(pattern)
	g.eventually(path+" matches "+pattern, func() (bool, string) {
		var body json.RawMessage
		err := w.ask("GET", path, "", &body)
		got := fmt.Sprint(string(body), err)
		return want.MatchString(got), got
	})
}

// configure changes all connectors, so that their workers send tasks and requests for fencing to the leader.
func (g *mixedGroup) configure(w *worker) {
	g.t.Helper()
	g.revision++
	const format = `{"connector.class":%q,%q:%q,"file":%q,"errors.retry.timeout":"%d"}`
	for _, source := range mixedSources {
		g.send(w, "PUT", "/connectors/"+source+"/config",
			fmt.Sprintf(format, "FileStreamSource", "topic", g.topic, filepath.Join(g.dir, source), g.revision))
	}
	g.send(w, "PUT", "/connectors/copy/config",
		fmt.Sprintf(format, "FileStreamSink", "topics", g.topic, filepath.Join(g.dir, "copy"), g.revision))
	for _, connector := range append(mixedSources, "copy") {
		g.await(w, "/connectors/"+connector+"/tasks", fmt.Sprintf(`"errors.retry.timeout":"%d"`, g.revision))
	}
}

// awaitWorking waits until all tasks run on just these workers, and both sources have made progress there.
func (g *mixedGroup) awaitWorking(workers ...*worker) {
	g.t.Helper()
	want := map[string]bool{}
	for _, w := range workers {
		want["RUNNING "+w.rest] = true
	}
	var before map[string][]string
	g.eventually(fmt.Sprint("tasks make progress as ", want), func() (bool, string) {
		if got := g.taskStates(workers[0]); !maps.Equal(got, want) {
			before = nil
			return false, fmt.Sprint(got)
		}
		now := g.produced()
		if before == nil {
			before = now
		}
		return len(now["a"]) > len(before["a"]) && len(now["b"]) > len(before["b"]), "no new records"
	})
	g.t.Log(time.Now().Format(time.TimeOnly), want)
}

// taskStates also restarts failed tasks, which Java's workers leave to the operator.
func (g *mixedGroup) taskStates(w *worker) map[string]bool {
	states := map[string]bool{}
	for _, connector := range append(mixedSources, "copy") {
		var task struct {
			State, Trace string
			Worker       string `json:"worker_id"`
		}
		if w.ask("GET", "/connectors/"+connector+"/tasks/0/status", "", &task) == nil && task.State == "FAILED" {
			g.t.Logf("restarting %s: %.300s (%v)", connector, task.Trace,
				w.ask("POST", "/connectors/"+connector+"/tasks/0/restart", "", nil))
		}
		states[task.State+" http://"+task.Worker] = true
	}
	return states
}

// produced returns the committed lines by source.
func (g *mixedGroup) produced() map[string][]string {
	records, _ := fixture.Committed(g.t, g.topic) // the callers try again
	lines := map[string][]string{}
	for _, r := range records {
		source, _, _ := strings.Cut(string(r.Value), "-")
		lines[source] = append(lines[source], string(r.Value))
	}
	return lines
}

// write appends to the sources' files until stop, which returns all lines.
func (g *mixedGroup) write() (stop func() map[string][]string) {
	ctx, cancel := context.WithCancel(g.t.Context())
	lines := map[string][]string{}
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := 0; ctx.Err() == nil; i++ {
			source := mixedSources[i%2]
			line := fmt.Sprintf("%s-%06d", source, i)
			if err := appendLine(filepath.Join(g.dir, source), line); err != nil {
				g.t.Error(err)
				return
			}
			lines[source] = append(lines[source], line)
			time.Sleep(25 * time.Millisecond)
		}
	})
	g.t.Cleanup(writer.Wait)
	return func() map[string][]string {
		cancel()
		writer.Wait()
		return lines
	}
}

func appendLine(file, line string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, line)
	return errors.Join(err, f.Close())
}

// share lets a follower take over tasks and forward requests, and then kills the leader at a random moment.
func (g *mixedGroup) share(leader, follower *worker) {
	g.t.Helper()
	g.awaitWorking(leader, follower)
	g.configure(follower)
	for _, source := range mixedSources {
		g.send(follower, "POST", "/connectors/"+source+"/tasks/0/restart", "")
	}
	g.awaitWorking(follower, leader)
	g.send(follower, "PUT", "/connectors/a/stop", "")
	g.await(leader, "/connectors/a/status", `STOPPED.*"tasks":\[\]`)
	g.compareResponses(leader, follower)
	g.send(follower, "PUT", "/connectors/a/resume", "")
	g.awaitWorking(follower, leader)
	time.Sleep(time.Duration(seeds.Random(g.t).IntN(300)) * time.Millisecond)
	leader.kill()
	g.awaitWorking(follower)
}

func (g *mixedGroup) compareResponses(one, other *worker) {
	g.t.Helper()
	for _, path := range []string{
		"?expand=info&expand=status", "/b", "/b/config", "/b/tasks",
		"/b/tasks/0/status", "/b/topics", "/a/offsets", "/none", "/b/tasks/9/status",
	} {
		g.eventually("both workers respond alike to "+path, func() (bool, string) {
			var bodies [2]any
			for i, w := range []*worker{one, other} {
				if err := w.ask("GET", "/connectors"+path, "", &bodies[i]); err != nil {
					bodies[i] = strings.TrimSpace(err.Error())
				}
			}
			return reflect.DeepEqual(bodies[0], bodies[1]), fmt.Sprintf("\n%v\n%v", bodies[0], bodies[1])
		})
	}
}

// TestConnectMixedGroup: Kafka's worker and ours lead and follow each other in one group, and take over when
// the other is killed. Each line is in the topic once, and reaches the sink.
func TestConnectMixedGroup(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	fixture.OwnCluster(t, 1)
	g := &mixedGroup{t: t, dir: t.TempDir(), group: fixture.Name(t, "workers"), topic: fixture.Name(t, "lines")}
	stopWriting := g.write()
	java := g.startJava()
	g.configure(java)
	g.awaitWorking(java)
	for range fixture.Rounds(t) {
		ours := g.startOurs()
		g.share(java, ours)
		java = g.startJava()
		g.share(ours, java)
	}

	// Our worker stays out while Java's has a connector that it lacks, and takes its turn when that has gone.
	g.send(java, "POST", "/connectors", `{"name":"java","initial_state":"PAUSED","config":{"connector.class":"Numbers","topic":"unused","n":"0"}}`)
	ours := g.startOurs()
	g.await(ours, "/health", "connector java needs the class Numbers")
	java.kill()
	g.awaitWorking(ours)
	g.await(ours, "/connectors/java/status", "FAILED.*Numbers")

	g.checkArrived(stopWriting())
}

func (g *mixedGroup) checkArrived(written map[string][]string) {
	g.t.Helper()
	g.eventually("the sink has all lines", func() (bool, string) {
		copied, err := os.ReadFile(filepath.Join(g.dir, "copy"))
		missing := slices.DeleteFunc(slices.Concat(written["a"], written["b"]), func(line string) bool {
			return bytes.Contains(copied, []byte(line))
		})
		return len(missing) == 0, fmt.Sprint(len(missing), " are missing; ", err)
	})
	g.eventually("the topic has each line once, in order", func() (bool, string) {
		got := g.produced()
		return reflect.DeepEqual(got, written),
			fmt.Sprintf("%d+%d records for %d+%d lines", len(got["a"]), len(got["b"]), len(written["a"]), len(written["b"]))
	})
}

// TestConnectInServers: the workers of three nodes start with the first connector, and two of them take over
// when the third node is killed.
func TestConnectInServers(t *testing.T) {
	t.Parallel()
	c := fixture.OwnCluster(t, 3, "connect.enable=true", "connect.listeners=http://127.0.0.1:0", "connect.value.converter=StringConverter",
		"connect.exactly.once.source.support=enabled", "connect.offset.storage.partitions=3", "connect.scheduled.rebalance.max.delay.ms=500",
		"connect.session.timeout.ms=6000", "connect.heartbeat.interval.ms=300", "connect.consumer.session.timeout.ms=6000")
	g := &mixedGroup{t: t, dir: t.TempDir(), topic: fixture.Name(t, "lines")}
	var workers []*worker
	address := regexp.MustCompile(`connect +(http://\S+)\n`)
	for _, node := range c.Nodes {
		g.eventually("the node prints its worker's address", func() (bool, string) {
			log, _ := os.ReadFile(node.Log())
			found := address.FindSubmatch(log)
			if found != nil {
				workers = append(workers, &worker{t: t, rest: string(found[1])})
			}
			return found != nil, string(log)
		})
	}
	stopWriting := g.write()
	g.configure(workers[0])
	g.awaitWorking(workers...)
	g.configure(workers[1])
	c.Nodes[0].Kill()
	g.awaitWorking(workers[1:]...)
	c.Nodes[0].Start()
	c.Await()
	g.checkArrived(stopWriting())
}
