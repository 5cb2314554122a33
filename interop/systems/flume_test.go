//go:build interop

// SPDX-License-Identifier: Apache-2.0

package systems

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/testing/process"
	"gregor/interop/fixture"
)

func readFile(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	fixture.Check(t, err)
	return string(text)
}

func startFlume(j *job) {
	j.start("org.apache.flume.node.Application", "-n", "a", "-f", j.File("agent.properties"), "--no-reload-conf")
}

func TestFlume(t *testing.T) {
	j := newJob(t, "flume")
	j.createTopics("channel")
	j.Write("agent.properties", strings.ReplaceAll(readFile(t, "flume/agent.properties"), "BROKERS", j.brokers.Seeds()))
	j.feed(2000)
	startFlume(j)
	j.awaitOutput(each(copied, atLeastOnce))
	for range fixture.Rounds(t) {
		j.feedAcrossKills(2000)
		j.awaitOutput(each(copied, atLeastOnce))
		j.feed(2000)
		j.jvm.Kill()
		j.feed(2000)
		startFlume(j)
		j.awaitOutput(each(copied, atLeastOnce))
	}
	j.awaitCommits("flume-source", j.fed)
}

// The page on Flume says that its two configurations do the same.
func TestFlumeAndFileSourceOfTheManual(t *testing.T) {
	j := newJob(t, "flume")
	j.createTopics("ours")
	page := readFile(t, "../../docs/guide/uses/logs.md")
	configuration := func(name, topic string) string {
		block := regexp.MustCompile("(?s)```properties\n# " + name + "\n(.*?)```").FindStringSubmatch(page)
		if block == nil {
			t.Fatalf("the page has no block of properties with the name %s", name)
		}
		return strings.NewReplacer("localhost:9092", j.brokers.Seeds(), "/var/log/shop", j.Dir+"/shop", "/var/lib/flume", j.Dir,
			"topic=logs", "topic="+topic).Replace(block[1])
	}
	j.Write("agent.properties", configuration("flume.properties", "out"))
	j.Write("shop.properties", configuration("shop.properties", "ours"))
	var lines strings.Builder
	for ; j.fed < 1000; j.fed++ {
		fmt.Fprintln(&lines, j.fed)
	}
	fixture.Check(t, os.Mkdir(j.File("shop"), 0o700))
	j.Write("shop/orders.log", lines.String())

	startFlume(j)
	startConnector(t, j.brokers, j.File("shop.properties"))
	j.awaitOutput(each(copied, atLeastOnce))
	j.await("the lines of file-source", func() error {
		records, err := fixture.Committed(t, "ours")
		if err != nil {
			return err
		}
		return each(copied, atLeastOnce)(records, j.fed)
	})
}

// startConnector runs a connector's file with the binary until the test ends.
func startConnector(t *testing.T, brokers *fixture.Cluster, file string) {
	cmd := exec.Command(fixture.Cache("gregor"), "connect", "run", file, "--brokers", brokers.Seeds())
	cmd.Dir = t.TempDir()
	cmd.Stderr = t.Output()
	process.StartInTest(t, cmd)
}
