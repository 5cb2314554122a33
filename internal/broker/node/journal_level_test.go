// SPDX-License-Identifier: Apache-2.0

package node

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

// Until the level is raised, release 0.5 must be able to replay the journal.
func TestTheJournalIsMarkedForCompressionFromItsLevelOn(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	v.features = olderFeatures()
	defer v.close()
	v.startAllWhole()
	assert.NoError(t, v.nodes[0].Close(t.Context()))
	v.features = SupportedFeatures()
	v.startWhole(0)
	v.await("a broker", func(n *Node) bool { return inService(n) == 1 })
	v.create(v.nodes[0], "t", 1, 1)

	producer := assert.Must(kgo.NewClient(kgo.SeedBrokers(v.addrs...), kgo.DefaultProduceTopic("t"), kgo.ProducerLinger(0)))
	defer producer.Close()
	for _, c := range []struct {
		level int16
		mark  string
	}{{meta.SafeguardLevel, "version=2"}, {meta.JournalLevel, "version=3"}} {
		assert.NoError(t, v.level(v.nodes[0], map[string]int16{meta.GregorVersion: c.level}))
		v.await(c.mark, func(n *Node) bool {
			for range 20 {
				assert.NoError(t, producer.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr())
			}
			text := assert.Must(vfs.ReadFile(v.disks[0], filepath.Join(n.dirs.Hosting()[0].Path(), "meta.properties")))
			return strings.Contains(string(text), c.mark)
		})
	}
}
