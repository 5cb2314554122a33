// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
)

func TestUpdateRemovesABroker(t *testing.T) {
	t.Parallel()
	first, controller := assert.Must(freeport.Addr()), assert.Must(freeport.Addr())
	var confs []string
	for id, more := range []string{"", "process.roles=broker\nlisteners=PLAINTEXT://127.0.0.1:0\nbroker.rack=rack-0\n"} {
		dir := t.TempDir()
		properties := fmt.Sprintf(nodeProperties, id, "0@"+controller, first, controller, filepath.ToSlash(dir)) + more
		confs = append(confs, filepath.Join(dir, "server.properties"))
		assert.NoError(t, os.WriteFile(confs[id], []byte(properties), 0o600))
	}
	stops := startNodes(t, confs...)
	at := " -b " + first
	mustDo(t, "cluster finish-update --replicas 2"+at)
	mustDo(t, "topic create t -p 4 -r 1"+at)

	mustDo(t, "cluster prepare-update --replicas 1"+at)
	assert.NoError(t, stops[1]())
	_, status := runLine(t, "cluster prepare-update --replicas 2 --wait 0s"+at)
	assert.Equal(t, "the status while a broker is down", status, 1)

	assert.Equal(t, "the output", mustDo(t, "cluster finish-update --replicas 1"+at), "broker 1 is unregistered\n")
	if out := mustDo(t, "cluster prepare-update --replicas 1"+at); !strings.Contains(out, "4 partitions, every replica is in sync") {
		t.Errorf("the cluster is not healthy afterwards:\n%s", out)
	}
}

func TestUpdateOfAClusterThatIsDown(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	prepare := "cluster prepare-update --wait 0s --installed " + dir + " -b " + assert.Must(freeport.Addr())
	mustDo(t, prepare+" --replicas 5")

	assert.NoError(t, os.WriteFile(filepath.Join(dir, "release.json"), []byte(`{"replicas":5}`), 0o600))
	for flags, want := range map[string]int{" --replicas 5": 1, " --replicas 5 --skip-check": 0, " --replicas 4 --skip-check": 1} {
		_, status := runLine(t, prepare+flags)
		assert.Equal(t, "the status with"+flags, status, want)
	}
}
