// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"strings"
	"testing"
)

func TestExposedPaths(t *testing.T) {
	got := exposedPaths("# TYPE gregor_path_exposed gauge\ngregor_path_exposed{path=\"/srv/my \\\"store\\\"\"} 1\nother{path=\"/a\"} 1\n")
	if len(got) != 1 || got[0].State != stateWarning || !strings.HasSuffix(got[0].Found, `/srv/my "store"`) {
		t.Errorf("the findings are %+v, want one warning about the store", got)
	}
}
