// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package model

import (
	"context"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/localgregor"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/logload"
)

// The short form of the suite runs shortSeeds seeds, with shortSteps steps each.
const shortSeeds, shortSteps = 2, 9

func TestRealProcesses(t *testing.T) {
	if os.Getenv("GREGOR") == "" {
		t.Fatal("set GREGOR to the absolute path of the program")
	}

	for seed := range seeds.All(t, shortSeeds, 1) {
		t.Run(strconv.FormatUint(seed, 10), func(t *testing.T) {
			t.Parallel()
			world := logload.Draw(seed, false)
			if seed < shortSeeds {
				world.Steps = shortSteps
			}
			t.Logf("world: %+v", world)
			c := start(t, world)

			counts, err := logload.New(world).Run(c)
			t.Logf("%+v", counts)
			if err == nil && seed >= shortSeeds {
				err = c.compressForMany()
			}
			for i := range int32(world.Brokers) {
				c.checkProcess(i + 1)
			}
			if err != nil || t.Failed() {
				// The cause comes last, because a report of CI may show only the end of the output.
				c.showLogs()
				t.Fatalf("SEED=%d has failed: %v", seed, err)
			}
			if counts.Records == 0 || counts.Bytes == 0 {
				t.Error("nothing was written and read")
			}
		})
	}
}

// cluster implements logload.Cluster.
type cluster struct {
	t     *testing.T
	world logload.World
	nodes localgregor.Cluster // nodes[i] has the id i+1
}

func start(t *testing.T, world logload.World) *cluster {
	folder := t.TempDir()
	var tiering []string
	if world.Tiering {
		store := filepath.Join(folder, "store")
		assert.NoError(t, os.Mkdir(store, 0o700))
		tiering = []string{"gregor.tier.url=" + store}
	}

	quorum := assert.Must(localgregor.NewQuorum(world.Controllers))
	c := &cluster{t: t, world: world, nodes: assert.Must(localgregor.NewCluster(os.Getenv("GREGOR"), folder, world.Brokers, quorum))}
	t.Cleanup(c.nodes.Kill)
	for i, n := range c.nodes {
		dirs := "log.dirs=" + strings.Join(c.Dirs(int32(i+1)), ",")
		n.Settings = slices.Concat(n.Settings, []string{dirs}, tiering, world.Properties)
		assert.NoError(t, n.Launch())
	}
	return c
}

func (c *cluster) Up(node int32) { assert.NoError(c.t, c.nodes[node-1].Launch()) }

func (c *cluster) Down(node int32, how logload.Ending) {
	n := c.nodes[node-1]
	c.checkProcess(node)
	if how == logload.Kill {
		n.Kill()
		return
	}
	if err := n.Stop(time.Minute); err != nil {
		c.t.Logf("node %d: %v", node, err) // It may have had no controller to hand its partitions over.
	}
}

// checkProcess requires that a node still runs, and has never exceeded its memory limit.
func (c *cluster) checkProcess(node int32) {
	p := c.nodes[node-1].Process
	if p == nil {
		c.t.Errorf("node %d is down, want it started again", node)
		return
	}

	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", p.Pid()))
	_, peak, isRunning := strings.Cut(string(status), "VmHWM:")
	if !isRunning {
		c.t.Errorf("node %d has ended by itself: %v", node, p.Wait())
		return
	}

	peakBytes := assert.Must(strconv.Atoi(strings.Fields(peak)[0])) << 10
	c.Note("node %d has used up to %d MiB", node, peakBytes>>20)
	if peakBytes > logload.MemoryLimit {
		c.t.Errorf("memory of node %d: got %d MiB, want at most %d MiB", node, peakBytes>>20, logload.MemoryLimit>>20)
	}
}

// Files counts blocks, because the size of a file does not show the space that is allocated ahead.
func (c *cluster) Files(node int32) map[string]int64 {
	files := map[string]int64{}
	for _, dir := range c.Dirs(node) {
		// The node may remove any file during the walk, so errors are ignored.
		_ = filepath.WalkDir(dir, func(name string, entry fs.DirEntry, _ error) error {
			var stat syscall.Stat_t
			if entry != nil && !entry.IsDir() && syscall.Stat(name, &stat) == nil {
				files[name] = stat.Blocks * 512
			}
			return nil
		})
	}
	return files
}

func (c *cluster) Dial(ctx context.Context, node int32) (net.Conn, error) {
	return new(net.Dialer).DialContext(ctx, "tcp", c.nodes[node-1].Addr)
}

func (c *cluster) Client(opts ...kgo.Opt) *kgo.Client {
	opts = append(opts, kgo.SeedBrokers(c.nodes.Addrs()...), kgo.AlwaysRetryEOF(), kgo.MetadataMinAge(100*time.Millisecond))
	return assert.Must(kgo.NewClient(opts...))
}

func (c *cluster) Dirs(node int32) (dirs []string) {
	for i := range c.world.Dirs {
		dirs = append(dirs, fmt.Sprint(c.nodes[node-1].DataDir, "-", i))
	}
	return dirs
}

func (c *cluster) Note(format string, args ...any) {
	c.t.Logf("%s %s", time.Now().Format("15:04:05.000"), fmt.Sprintf(format, args...))
}

func (c *cluster) showLogs() {
	for i, n := range c.nodes {
		c.t.Logf("node %d:\n%s", i+1, n.LogTail(20_000))
	}
}
