// SPDX-License-Identifier: Apache-2.0

package file

import (
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

func TestSink(t *testing.T) {
	for format, want := range map[string]string{"text": "a\nnull\n{n=1}\n", "json": "\"a\"\nnull\n{\"n\":1}\n"} {
		f := newFixture(t, "format="+format)
		f.append("app.log", "torn")
		task, err := f.task.OpenSink(Sink(), f.config)
		assert.NoError(f.t, err)
		records := []connect.Record{{Value: connect.Data{Value: "a"}}, {}, {Value: connect.Data{Value: map[string]any{"n": int64(1)}}}}
		assert.NoError(f.t, task.Write(t.Context(), records))
		f.rename("app.log", "app.log.1")
		assert.NoError(f.t, task.Write(t.Context(), records))
		_, err = task.Flush(t.Context(), false)
		assert.NoError(f.t, err)
		assert.NoError(f.t, task.Close())
		if old, current := f.content("app.log.1"), f.content("app.log"); old != "torn\n"+want || current != want {
			t.Errorf("%s: %q and %q", format, old, current)
		}
	}
}
