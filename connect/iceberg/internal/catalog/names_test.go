// SPDX-License-Identifier: Apache-2.0

package catalog

import (
	"testing"
	"time"
)

func TestManifestNamesTellTheirOwnerAndTime(t *testing.T) {
	at := time.UnixMilli(1_700_000_000_000)
	own := ManifestName("table", at)
	for name, want := range map[string]bool{own: true, ManifestName("other", at): false, own[:36] + "-m0.avro": false} {
		if got, isOwn := FileTime("table", name); isOwn != want || got.Equal(at) != want {
			t.Errorf("FileTime(%s) = %v, %t, want %t", name, got, isOwn, want)
		}
	}
}
