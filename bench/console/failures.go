// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/twmb/franz-go/pkg/kgo"
)

// measureRestart restarts the nodes in turn. The first one serves the page.
func measureRestart(ctx context.Context, c *cluster) {
	tab := c.openPage(ctx)
	inPage(tab, "opening()")
	c.stop(0)
	report("marked as not live, after its node has stopped", "nothing old is live", "%.1f s", inPage(tab, `shows("Not live", true)`)/1000)
	c.launch(0)
	await(ctx, 20*time.Millisecond, func() bool {
		_, err := c.post(ctx, "session", "{}")
		return err == nil
	})
	c.profile("restart", 2*time.Second)
	report("live again after its restarted node answers", "2 s", "%.1f s", inPage(tab, `shows("Not live", false)`)/1000)
	for i := 1; i < len(c.nodes); i++ {
		c.awaitReplicas(ctx)
		c.stop(i)
		stopped := fmt.Sprintf("Broker %d is stopped", i+1)
		inPage(tab, fmt.Sprintf("shows(%q, true)", stopped))
		c.launch(i)
		c.awaitBrokers(ctx, len(c.nodes))
		report(fmt.Sprintf("broker %d is shown again after the cluster lists it", i+1),
			"5 s, as for a cause", "%.1f s", inPage(tab, fmt.Sprintf("shows(%q, false)", stopped))/1000)
	}
	c.awaitReplicas(ctx)
}

func measureCauses(ctx context.Context, c *cluster) {
	disk := c.addSmallDisk(ctx, 1)
	tab := c.openPage(ctx)
	inPage(tab, "opening()")
	measure := func(what, title string, provoke func()) {
		inPage(tab, "noteCauses()")
		provoke()
		delay := inPage(tab, fmt.Sprintf("showsCause(%q, true)", title))
		report(what, "5 s, one cause", "%.1f s, %q", delay/1000, must(chromedp.Run(tab, chromedp.Evaluate[[]string]("bench.newCauses()"))))
	}
	producer := must(kgo.NewClient(kgo.SeedBrokers(c.addresses[:3]...), kgo.TransactionalID("open")))
	defer producer.Close()
	measure("an open transaction is a cause, after the tolerance", "open transaction", func() {
		check(producer.BeginTransaction())
		r := must(producer.ProduceSync(ctx, &kgo.Record{Topic: "searched"}).First())
		time.Sleep(time.Until(r.Timestamp.Add(tolerance)))
	})
	check(producer.EndTransaction(ctx, kgo.TryAbort))
	measure("a full disk is a cause", "is full", func() {
		if err := os.WriteFile(filepath.Join(disk, "ballast"), make([]byte, smallDiskBytes), 0o600); !errors.Is(err, syscall.ENOSPC) {
			panic(fmt.Sprint("the disk is not full: ", err))
		}
	})
	check(os.Remove(filepath.Join(disk, "ballast")))
	inPage(tab, `showsCause("is full", false)`)
	measure("a killed broker is a cause, after the cluster drops it", "Broker 3", func() {
		c.nodes[2].Kill()
		c.awaitBrokers(ctx, len(c.nodes)-1)
	})
	c.launch(2)
	c.awaitReplicas(ctx)
}

const smallDiskBytes = 256 << 20

// addSmallDisk restarts a node with a second log directory, and returns a path to it. It is a tmpfs in a
// mount namespace that ends with the node.
func (c *cluster) addSmallDisk(ctx context.Context, node int) string {
	disk := filepath.Join(c.dir, "small")
	check(os.MkdirAll(disk, 0o700))
	c.stop(node)
	n := c.nodes[node]
	mount := fmt.Sprintf(`mount -t tmpfs -o size=%d none "$0" && exec "$@"`, smallDiskBytes)
	n.Prefix = []string{"unshare", "--map-root-user", "--mount", "sh", "-c", mount, disk}
	check(n.Launch("log.dirs=" + n.DataDir + "," + disk))
	n.Prefix = nil

	c.awaitReplicas(ctx)
	return fmt.Sprintf("/proc/%d/root%s", n.Pid(), disk)
}
