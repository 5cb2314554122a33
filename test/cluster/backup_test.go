// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/await"
	"gregor/internal/testing/process"
	"gregor/internal/testing/seeds"
	"gregor/internal/testing/sim/load"
)

// TestBackupScenarios: a cluster under transactional load is destroyed, and the copy that is restored from its last
// point has each transaction whole or not at all, with its offsets, and all that were committed before the point.
// Method: real processes and the commands, with a directory as the store. The new cluster is killed during the restore.
func TestBackupScenarios(t *testing.T) {
	t.Parallel()
	t.Run("Destroyed", func(t *testing.T) {
		for i := range rounds(t) {
			t.Run(strconv.Itoa(i), restoreDestroyed)
		}
	})
}

func restoreDestroyed(t *testing.T) {
	seed := seeds.Fresh(t)
	c := newCluster(t, 3, "gregor.tier.url="+t.TempDir(), "gregor.backup.enable=true", "transaction.state.log.num.partitions=5")
	process.SetUp(t, c.start)
	w, err := load.StartTxns(load.TxnConfig{
		Options: c.options, Seed: seed, Partitions: 3, Replicas: 3, MinISR: 2,
		Transformers: 2, Pause: 10 * time.Millisecond, Timeout: 5 * time.Second,
	})
	if err != nil {
		t.Fatal(err)
	}
	var point struct {
		Cluster string
		Number  int64
	}
	var committed int64
	func() {
		defer w.Abandon()
		for range 3 {
			awaitCommits(t, w)
			committed = w.Committed()
			if err := json.Unmarshal(c.run("backup now --json"), &point); err != nil {
				t.Fatal(err)
			}
		}
		awaitCommits(t, w)
		c.killAll()
	}()
	for _, n := range c.nodes {
		if err := os.RemoveAll(n.data); err != nil {
			t.Fatal(err)
		}
	}

	c.start()
	c.run("backup verify --read --cluster=" + point.Cluster)
	restore := c.command("restore --all --cluster=" + point.Cluster + " --point " + strconv.FormatInt(point.Number, 10))
	if err := restore.Start(); err != nil {
		t.Fatal(err)
	}
	stopRestore := func() {
		_ = restore.Process.Kill() // It may have ended.
		_ = restore.Wait()
	}
	defer stopRestore()
	err = await.Success(time.Minute, func() error {
		if !bytes.Contains(c.run("backup list --json"), []byte(`"restore"`)) {
			return errors.New("the restore has not begun")
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	stopRestore()
	c.killAll()
	c.start()
	c.run("restore --wait")
	wrong, outputs := w.CheckRestored(c.options, committed)
	for _, x := range wrong {
		t.Error(x)
	}
	t.Logf("%v; the copy has %d outputs", w, outputs)
}

func (c *cluster) killAll() {
	for _, n := range c.nodes {
		n.kill()
	}
}

func (c *cluster) command(line string) *exec.Cmd {
	return exec.Command(gregor, slices.Concat(strings.Fields(line), []string{"-b", strings.Join(c.addrs(), ",")}, c.loginFlags)...)
}

// run runs a command that must succeed, and returns its standard output.
func (c *cluster) run(line string) []byte {
	c.t.Helper()
	var errs bytes.Buffer
	cmd := c.command(line)
	cmd.Stderr = &errs
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("gregor %s: %v\n%s%s", line, err, out, &errs)
	}
	return out
}
