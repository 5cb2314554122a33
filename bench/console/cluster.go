// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/bench/internal/servers"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
)

const tolerance = 3 * time.Second

type cluster struct {
	dir       string
	addresses []string // three each of brokers, controllers and HTTP
	nodes     [3]*process.Process
	client    *kgo.Client
	browsers  sync.WaitGroup
	profiling sync.WaitGroup
	stolen    float64 // proc.Stolen when the last page was opened
}

func freeAddresses(n int) (all []string) {
	for range n {
		all = append(all, must(freeport.Addr()))
	}
	return all
}

// start fills the cluster, unless its directory is that of an earlier run.
func (c *cluster) start(ctx context.Context) {
	c.dir = must(filepath.Abs(c.dir))
	check(os.MkdirAll(c.dir, 0o700))
	file := filepath.Join(c.dir, "addresses")
	saved, missing := os.ReadFile(file)
	c.addresses = strings.Fields(string(saved))
	if missing != nil {
		c.addresses = freeAddresses(9)
	}
	for i := range c.nodes {
		c.launch(i)
	}
	c.client = must(kgo.NewClient(kgo.SeedBrokers(c.addresses[:3]...),
		kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ProducerBatchMaxBytes(64<<10), kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(100*time.Millisecond)))
	c.awaitBrokers(ctx, len(c.nodes))
	if missing != nil {
		c.fill(ctx)
		check(os.WriteFile(file, []byte(strings.Join(c.addresses, "\n")), 0o600))
	}
	c.awaitReplicas(ctx)
	var records []*kgo.Record
	for i := range 100 * busyTopics {
		records = append(records, &kgo.Record{Topic: topicName(i % busyTopics), Key: fmt.Append(nil, i)})
	}
	check(c.client.ProduceSync(ctx, records...).FirstErr())
}

func (c *cluster) command(i int, moreDirs ...string) []string {
	a := c.addresses
	dirs := append([]string{filepath.Join(c.dir, fmt.Sprint(i))}, moreDirs...)
	settings := []string{
		fmt.Sprint("node.id=", i+1), "process.roles=broker,controller", "controller.listener.names=CONTROLLER",
		"listeners=PLAINTEXT://" + a[i] + ",CONTROLLER://" + a[3+i], fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", a[3], a[4], a[5]),
		"gregor.http.listener=" + a[6+i], "gregor.http.pprof.enable=true",
		fmt.Sprint("gregor.console.tolerance.ms=", tolerance.Milliseconds()),
		"transaction.state.log.num.partitions=3",
	}
	return servers.Node{Program: *program, Addr: a[i], Dir: strings.Join(dirs, ","), Settings: settings}.CommandLine()
}

func (c *cluster) launch(i int) { c.run(i, c.command(i)) }

func (c *cluster) run(i int, command []string) {
	log := must(os.Create(filepath.Join(c.dir, fmt.Sprint(i, ".log"))))
	defer log.Close()
	node := exec.Command(command[0], command[1:]...)
	node.Stderr = log
	c.nodes[i] = must(process.Start(node))
}

func (c *cluster) stop(i int, how os.Signal) {
	if n := c.nodes[i]; n != nil {
		check(n.Signal(how))
		_ = n.Wait() // The signal may be the cause of an error.
	}
}

func (c *cluster) close() {
	c.profiling.Wait()
	for i := range c.nodes {
		c.stop(i, os.Kill)
	}
}

func (c *cluster) awaitBrokers(ctx context.Context, count int) {
	await(ctx, 50*time.Millisecond, func() bool {
		m, err := kmsg.NewPtrDescribeClusterRequest().RequestWith(ctx, c.client.SeedBrokers()[0])
		return err == nil && len(m.Brokers) == count
	})
}

// awaitReplicas waits until all are in sync.
func (c *cluster) awaitReplicas(ctx context.Context) {
	lags := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 || len(p.ISR) < len(p.Replicas) }
	await(ctx, time.Second, func() bool {
		m, err := new(kmsg.MetadataRequest).RequestWith(ctx, c.client.SeedBrokers()[0])
		return err == nil && !slices.ContainsFunc(m.Topics, func(t kmsg.MetadataResponseTopic) bool {
			return slices.ContainsFunc(t.Partitions, lags)
		})
	})
}

// awaitIdleConsole waits until the console has no goroutine.
func (c *cluster) awaitIdleConsole(ctx context.Context) {
	await(ctx, time.Second, func() bool {
		return !strings.Contains(c.get(0, "/debug/pprof/goroutine?debug=1"), "internal/service/console")
	})
}

func topicName(i int) string { return fmt.Sprintf("topic-%05d", i%*topics) }

// busyTopics are written, and fill the first screen of the list.
const busyTopics = 50

const searchedRecords = 150_000

var order = []byte(`{"id":73314510714175488,"lines":[` + strings.Repeat(`{"sku":"LAMP-02","title":"Desk lamp with a green shade","count":1,"price":89.90},`, 5) + `{}],"total":449.50}`)

func (c *cluster) fill(ctx context.Context) {
	admin, names := kadm.NewClient(c.client), []string{"searched"}
	admin.SetTimeoutMillis(120_000)
	for i := range *topics {
		names = append(names, topicName(i))
	}
	for some := range slices.Chunk(names, max(2000 / *partitions, 1)) {
		for _, t := range must(admin.CreateTopics(ctx, int32(*partitions), int16(*replicas), nil, some...)) {
			if !errors.Is(t.Err, kerr.TopicAlreadyExists) { // the client repeats the request after an election
				check(t.Err)
			}
		}
	}
	var records []*kgo.Record
	for range searchedRecords {
		records = append(records, &kgo.Record{Topic: "searched", Value: order})
	}
	check(c.client.ProduceSync(ctx, records...).FirstErr())
	for i := range *groups {
		offsets := kadm.Offsets{}
		for p := range int32(*partitions) {
			offsets.AddOffset(topicName(i), p, 0, -1)
		}
		check(admin.CommitAllOffsets(ctx, fmt.Sprint("group-", i), offsets))
	}
}

func (c *cluster) url(node int) string { return "http://" + c.addresses[6+node] }

// get returns "" if the node does not respond.
func (c *cluster) get(node int, path string) string {
	resp, err := http.Get(c.url(node) + path)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	return string(body)
}

// profile saves a CPU profile of the time to come, if -profiles asks for it.
func (c *cluster) profile(name string, length time.Duration) {
	if *profiles == "" {
		return
	}
	c.profiling.Wait()
	c.profiling.Go(func() {
		content := c.get(0, fmt.Sprintf("/debug/pprof/profile?seconds=%.0f", length.Seconds()))
		if err := os.WriteFile(filepath.Join(*profiles, name+".pprof"), []byte(content), 0o600); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
	})
}

func (c *cluster) saveHeap() {
	if *profiles != "" {
		check(os.WriteFile(filepath.Join(*profiles, "heap.pprof"), []byte(c.get(0, "/debug/pprof/heap?gc=1")), 0o600))
	}
}

// post reads the whole response of one of the console's routes.
func (c *cluster) post(ctx context.Context, route, input string) ([]byte, error) {
	req := must(http.NewRequestWithContext(ctx, http.MethodPost, c.url(0)+"/console/api/"+route, strings.NewReader(input)))
	req.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK || bytes.Contains(body, []byte("event: failure")) {
		return nil, fmt.Errorf("%s has the status %d: %s", route, resp.StatusCode, body[max(len(body)-300, 0):])
	}
	return body, err
}
