// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gregor/internal/cli/command"
	"gregor/internal/protocol/batch"
	"gregor/internal/testing/assert"
)

func TestGapsAreFoundWithinAndBetweenSegments(t *testing.T) {
	t.Parallel()
	dir, env := t.TempDir(), &command.Env{Err: io.Discard}
	twoAt := func(base int64) []byte {
		b := batch.NewBuilder(batch.None)
		b.SetBaseOffset(base)
		b.Append(1, nil, []byte("a"))
		b.Append(1, nil, []byte("b"))
		return assert.Must(b.Bytes())
	}
	write := func(replica string, base int, parts ...[]byte) {
		assert.NoError(t, os.MkdirAll(filepath.Join(dir, replica), 0o755))
		assert.NoError(t, os.WriteFile(filepath.Join(dir, replica, fmt.Sprintf("%020d.log", base)), slices.Concat(parts...), 0o600))
	}

	write("lacking-0", 0, twoAt(0), twoAt(5))
	write("lacking-0", 10, twoAt(11))
	write("whole-0.1f-delete", 0, twoAt(4))
	write("whole-0", 100, twoAt(100), make([]byte, 200))
	write("whole-0", 102, twoAt(102), twoAt(104)[:batch.HeaderSize+1])
	want := []replicaGaps{{Dir: filepath.Join(dir, "lacking-0"), Gaps: 3, Offsets: 7, First: 2}}
	assert.Equal(t, "gaps", assert.Must(findGaps(env, dir)), want)

	write("damaged-0", 0, twoAt(0), make([]byte, 80), twoAt(4))
	_, err := findGaps(env, dir)
	assert.Result(t, "a damaged segment", "", err, "error: its gaps are unknown")
}
