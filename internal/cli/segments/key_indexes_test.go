// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/broker/storage/keyindex"
	"gregor/internal/testing/assert"
)

func TestOnlyFinishedFilesOfAKeyIndexAreVerified(t *testing.T) {
	root := t.TempDir()
	run := filepath.Join(root, "t-0", keyindex.DirName, fmt.Sprintf("%020d-%020d-1.keys", 0, 5))
	assert.NoError(t, os.MkdirAll(filepath.Dir(run), 0o755))
	assert.NoError(t, os.WriteFile(run+".tmp", make([]byte, 8192), 0o600))
	assert.Equal(t, "damage in an unfinished file", len(assert.Must(verifyKeyIndexes(root))), 0)

	assert.NoError(t, os.Rename(run+".tmp", run))
	if bad := assert.Must(verifyKeyIndexes(root)); len(bad) != 1 || !strings.Contains(bad[0].Reason, run) {
		t.Errorf("%+v, want the damage of %s", bad, run)
	}
}
