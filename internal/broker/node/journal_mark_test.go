// SPDX-License-Identifier: Apache-2.0

package node

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/vfs"
	"gregor/internal/testing/assert"
)

// The mark keeps out the releases that cannot replay compressed commits.
func TestTheJournalIsMarkedForCompression(t *testing.T) {
	t.Parallel()
	v := newVoters(t, 1)
	defer v.close()
	v.startAllWhole()
	v.await("a broker", func(n *Node) bool { return inService(n) == 1 })
	v.create(v.nodes[0], "t", 1, 1)

	producer := assert.Must(kgo.NewClient(kgo.SeedBrokers(v.addrs...), kgo.DefaultProduceTopic("t"), kgo.ProducerLinger(0)))
	defer producer.Close()
	v.await("the mark", func(n *Node) bool {
		for range 20 {
			assert.NoError(t, producer.ProduceSync(t.Context(), kgo.StringRecord("a")).FirstErr())
		}
		text := assert.Must(vfs.ReadFile(v.disks[0], filepath.Join(n.dirs.Hosting()[0].Path(), "meta.properties")))
		return strings.Contains(string(text), "version=3")
	})
}
