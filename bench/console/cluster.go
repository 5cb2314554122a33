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
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
)

const tolerance = 3 * time.Second

type cluster struct {
	dir       string
	addresses []string // three each of brokers, controllers and HTTP
	nodes     localgregor.Cluster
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
	c.prepareNodes()
	check(c.nodes.Start(ctx))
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

func (c *cluster) prepareNodes() {
	quorum := localgregor.Quorum{1: c.addresses[3], 2: c.addresses[4], 3: c.addresses[5]}
	for i, addr := range c.addresses[:3] {
		data := filepath.Join(c.dir, fmt.Sprint(i))
		settings := append(quorum.Settings(i+1, addr),
			"gregor.http.listener="+c.addresses[6+i], "gregor.http.pprof.enable=true",
			fmt.Sprint("gregor.console.tolerance.ms=", tolerance.Milliseconds()), "transaction.state.log.num.partitions=3")
		node := &localgregor.Node{Program: *program, Addr: addr, DataDir: data, LogFile: data + ".log", Settings: settings}
		c.nodes = append(c.nodes, node)
	}
}

func (c *cluster) launch(i int) { check(c.nodes[i].Launch()) }

func (c *cluster) stop(i int) { check(c.nodes[i].Stop(patience)) }

func (c *cluster) close() {
	c.profiling.Wait()
	c.nodes.Kill()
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
