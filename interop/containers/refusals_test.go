// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
	"gregor/interop/fixture"
)

// A container that cannot run ends with a reason that helps, and leaves the volume as it was.
func TestRefusals(t *testing.T) {
	const logDir = "-e KAFKA_LOG_DIRS=/var/lib/kafka/data/log"
	foreign := hostDirectory(t, 1000)
	meta := filepath.Join(foreign, "meta.properties")
	fixture.Check(t, os.WriteFile(meta, []byte("version=1\ncluster.id=other\nnode.id=1\n"), 0o644))

	for _, c := range []struct{ name, options, volume, want string }{
		{"volume of root", logDir, hostDirectory(t, 0), "mkdir /var/lib/kafka/data/log: permission denied for user 1000"},
		{"nothing to write to", readOnly, hostDirectory(t, 0), "permission denied for user 1000"},
		{"volume of another cluster", "-e CLUSTER_ID=4L6g3nShT-eMCtK--X86sw", foreign, "with CLUSTER_ID=4L6g3nShT-eMCtK--X86sw: Invalid cluster.id"},
		{"wrong value", "-e KAFKA_NUM_PARTITIONS=many", hostDirectory(t, 1000), "Invalid value many for configuration num.partitions"},
		{"tiered storage without a store", "-e KAFKA_REMOTE_LOG_STORAGE_SYSTEM_ENABLE=true", hostDirectory(t, 1000), "need a store: set gregor.tier.url"},
		{"settings at the wrong path", "-v " + meta + ":/opt/kafka/config/server.properties:ro", hostDirectory(t, 1000), "open /opt/kafka/config/server.properties"},
	} {
		t.Run(c.name, func(t *testing.T) {
			useImage(t)
			before := run(t, "find", c.volume)
			broker := start(t, append(strings.Fields(c.options), "-v", c.volume+":/var/lib/kafka/data", image)...)
			if broker.awaitExit(t) == "0" {
				t.Error("the container ends with status 0")
			}
			wantText(t, "the log", broker.log(), c.want)
			assert.Equal(t, "the volume's files", run(t, "find", c.volume), before)
		})
	}
}
