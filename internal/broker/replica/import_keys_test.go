// SPDX-License-Identifier: Apache-2.0

package replica

import (
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestImportTellsGapsOfTheSourceFromLostRecords(t *testing.T) {
	t.Parallel()
	const whole, refused = "[2 5]", "CORRUPT_MESSAGE"
	for name, c := range map[string]struct {
		mode                                   config.KeyMode
		wasCompacted, salvages, hasPlaceholder bool
		want                                   string
	}{
		"indexed":                            {mode: config.KeysIndexed, want: whole},
		"compacted during the copy":          {mode: config.KeysConditional, wasCompacted: true, want: whole},
		"unexplained in a conditional topic": {mode: config.KeysConditional, want: refused},
		"skipped damage":                     {mode: config.KeysIndexed, salvages: true, want: refused},
		"lost in the source":                 {mode: config.KeysIndexed, hasPlaceholder: true, want: refused},
	} {
		t.Run(name, func(t *testing.T) {
			w := begin(t, vfs.NewMem(), 1)
			defer w.stop()
			p := w.topic(1, "t", 1, func(x *TopicConfig) {
				copying(x)
				x.Keys, x.Log.Compact = c.mode, c.wasCompacted
			})[0]
			batches := []batch.View{foreign(t, 2, 1, false), foreign(t, 5, 2, false)}
			if c.hasPlaceholder {
				batches = append(batches, batch.Filler(6, 1))
			}
			if c.salvages {
				awaitImport(t, p)(p.ImportWith(0, batches, batch.Filler))
			} else {
				awaitImport(t, p)(p.Import(0, batches))
			}

			after := *w.configs["t"]
			after.Log.Compact = false
			w.configs["t"] = &after
			w.setImport(nil)
			assert.Equal(t, "the history", pageOfKey(p, "k", 0), c.want)
		})
	}
}
