// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"os"
	"strings"
	"testing"
)

func TestGuideIsCurrent(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/differences.md")
	if err != nil {
		t.Fatal(err)
	}
	if want, err := Insert(string(page)); err != nil || want != string(page) {
		t.Errorf("docs/reference/differences.md is out of date: run go generate ./interop/raw (%v)", err)
	}
	for _, e := range differences {
		if e.Reason == "" || !strings.HasSuffix(e.Reason, ".") {
			t.Errorf("%s %s: the reason is no sentence: %q", e.API.Name(), e.Path, e.Reason)
		}
	}
}
