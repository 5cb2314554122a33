//go:build interop

// SPDX-License-Identifier: Apache-2.0

package lake

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestATableResumesAfterARestore deletes the topic under its running sink twice. The second time, the table is ahead of the backup, and
// producers pass the table's offset before it resumes.
func TestATableResumesAfterARestore(t *testing.T) {
	t.Parallel()
	backups := []string{
		"gregor.tier.url=" + t.TempDir(), "gregor.backup.enable=true",
		"group.min.session.timeout.ms=1000", "offsets.topic.num.partitions=1",
	}
	broker, p := fixture.StartGregor(t, backups...), inDirectory(t)
	w, sink := startWorker(t, broker, "lake"), sinkOf("orders", "orders", p).with(plainJSON, settings{"mode": "append"})
	gregor := func(line string) {
		fixture.Tool(t, "", broker.Program, append(strings.Fields(line), "-b", broker.Addr)...).Good(t)
	}

	var all []string
	produce := func(values string) {
		client := fixture.Connect(t, broker.Addr)
		defer client.Close()
		for v := range strings.FieldsSeq(values) {
			fixture.Check(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte(`{"v":"` + v + `"}`)}).FirstErr())
			all = append(all, v)
		}
	}
	catchUp := func() { w.awaitRows(t, p.table("orders"), []column{{"v", "string"}}, rowsOf(all...)) }

	gregor("topic create orders --partitions 1")
	w.apply(t, "orders", sink)
	produce("a b")
	for _, round := range []struct{ lost, early, late string }{{"", "", "c"}, {"d e", "f g h", "i"}} {
		gregor("backup now")
		produce(round.lost)
		catchUp()
		gregor("topic delete orders")
		gregor("restore --topic orders --yes")
		produce(round.early)
		if round.early != "" { // The restart begins another leader epoch behind the restore's own.
			broker.Stop()
			broker.Start(backups...)
			produce("z")
		}

		await.Until(t, "the advice", func() (bool, string) {
			trace := w.failure("orders")
			return strings.Contains(trace, "restored.topic.ids"), trace
		})
		sink["restored.topic.ids"] = regexp.MustCompile(`now has the id "(.*?)"`).FindStringSubmatch(w.failure("orders"))[1]
		w.apply(t, "orders", sink)
		produce(round.late)
		catchUp()

		_, status := w.call(http.MethodGet, "/gregor/status", nil)
		assert.Equal(t, "a gap in "+string(status), strings.Contains(string(status), `"has_gap":true`), round.lost != "")
	}
}
