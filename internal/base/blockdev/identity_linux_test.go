// SPDX-License-Identifier: Apache-2.0

package blockdev

import (
	"os"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAPartitionHasTheIdentityOfItsDisk(t *testing.T) {
	t.Parallel()
	sys := t.TempDir()
	assert.NoError(t, os.MkdirAll(sys+"/nvme1n1/nvme1n1p1", 0o700))
	for name, content := range map[string]string{"wwid": "eui.01\n", "serial": "\n", "nvme1n1p1/partition": "1\n"} {
		assert.NoError(t, os.WriteFile(sys+"/nvme1n1/"+name, []byte(content), 0o600))
	}
	assert.NoError(t, os.Symlink("nvme1n1/nvme1n1p1", sys+"/259:2"))

	for _, dir := range []string{"/nvme1n1", "/259:2"} {
		identity := diskIdentity(sys + dir)
		assert.Equal(t, dir+" differs from itself", identity.Differs(Identity{"wwid": "eui.01", "serial": "new"}), false)
		assert.Equal(t, dir+" differs from another disk", identity.Differs(Identity{"wwid": "eui.02"}), true)
	}
}
