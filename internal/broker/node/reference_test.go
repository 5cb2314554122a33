// SPDX-License-Identifier: Apache-2.0

package node

import (
	"testing"

	"gregor/internal/base/vfs"
)

func TestAPIsAreDocumented(t *testing.T) {
	t.Parallel()
	n := start(t, vfs.NewMem(), "/data")
	defer stop(t, n)
	if !n.server.api.MatchesReference() {
		t.Errorf("docs/reference/apis.md differs from what is served: %v", n.server.api.Served())
	}
}
