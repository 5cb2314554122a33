// SPDX-License-Identifier: Apache-2.0

// scale measures three brokers with many partitions: real processes on this machine.
// ../README.md describes each line of its output.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"

	"gregor/bench/proc"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/localgregor"
)

var (
	gregor  = flag.String("gregor", "", "the gregor to measure")
	topics  = flag.Int("topics", 10, "topics")
	perEach = flag.Int("partitions", 1000, "partitions of each topic")
	rest    = flag.Duration("rest", 10*time.Second, "how long the brokers rest before idle CPU is measured")
	idle    = flag.Duration("idle", 30*time.Second, "how long idle CPU is measured")
	keep    = flag.Bool("keep", false, "leave the data directory")
	profile = flag.String("profile", "", "directory for CPU profiles of each phase, where brokers serve /debug/pprof")
)

const patience = 3 * time.Minute

func main() {
	flag.Parse()
	if *gregor == "" {
		fmt.Fprintln(os.Stderr, "-gregor is missing")
		os.Exit(2)
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "scale:", err)
		os.Exit(1)
	}
}

func run() (err error) {
	dir, err := os.MkdirTemp("", "gregor-scale-")
	if err != nil {
		return err
	}
	if !*keep {
		defer os.RemoveAll(dir)
	} else {
		fmt.Println("data in", dir)
	}
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Minute)
	defer cancel()
	c, err := start(ctx, dir)
	if err != nil {
		return err
	}
	defer c.nodes.Kill()
	a, err := ask(c.nodes.Addrs())
	if err != nil {
		return err
	}
	defer a.close()
	m := &measuring{cluster: c, asker: a, out: os.Stdout}
	for _, phase := range []func(context.Context) error{
		m.atStart, m.create, m.idleEmpty, m.writeEach, m.idleWritten, m.scrape,
		m.cleanRestart, m.failover(false), m.failover(true),
	} {
		if err := phase(ctx); err != nil {
			return err
		}
	}
	return nil
}

// cluster has three brokers, all of them also controllers.
type cluster struct {
	nodes   localgregor.Cluster
	brokers [3]*broker
}

// broker is one node of the cluster.
type broker struct {
	node *localgregor.Node
	id   int32
	pid  int // It is that of the latest start, also after the process has ended.
	http string
}

func start(ctx context.Context, dir string) (*cluster, error) {
	c := &cluster{}
	quorum, err := localgregor.NewQuorum(len(c.brokers))
	if err != nil {
		return nil, err
	}
	c.nodes, err = localgregor.NewCluster(*gregor, dir, len(c.brokers), quorum, fmt.Sprint("gregor.http.pprof.enable=", *profile != ""))
	if err != nil {
		return nil, err
	}

	for i, n := range c.nodes {
		addr, err := freeport.Addr()
		if err != nil {
			return nil, err
		}
		n.Settings = append(n.Settings, "gregor.http.listener="+addr)
		n.Prefix = []string{"sh", "-c", `ulimit -n 20000; exec "$0" "$@"`}
		n.Spawn = proc.StartTied
		c.brokers[i] = &broker{node: n, id: int32(i + 1), http: "http://" + addr}
	}

	if err := c.nodes.Start(ctx); err != nil {
		return nil, err
	}
	for _, b := range c.brokers {
		b.pid = b.node.Pid()
	}
	return c, nil
}

// restart executes the broker again, and does not wait.
func (b *broker) restart() error {
	if err := b.node.Launch(); err != nil {
		return err
	}
	b.pid = b.node.Pid()
	return nil
}

// get reads a page of the broker's HTTP listener.
func get(ctx context.Context, url string) (bytes int, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	n, err := io.Copy(io.Discard, resp.Body)
	if resp.StatusCode != http.StatusOK {
		return 0, fmt.Errorf("%s: %s", url, resp.Status)
	}
	return int(n), err
}

// save writes a page to a file.
func save(url, file string) error {
	resp, err := http.Get(url)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	if _, err = io.Copy(f, resp.Body); err == nil {
		err = f.Close()
	}
	return err
}
