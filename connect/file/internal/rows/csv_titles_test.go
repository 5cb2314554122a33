// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

func TestOneSignOfATitleIsADoubt(t *testing.T) {
	for text, want := range map[string]string{
		"Sales,March\nid,name\n1,a\n": "line 2",
		"Report\n\"\"\nname\nAnn\n":   "line 3",
		"name\n\nAnn\n\nBob\n":        "",
		"id,name\n1,a\n2,b\n":         "",
	} {
		r := open(t, CSV, "", strings.NewReader(text))
		_, err := r.Next()
		assert.NoError(t, err)
		if got, _, _ := strings.Cut(r.(Doubter).Doubt(), " looks like a header"); got != want {
			t.Errorf("%q: the doubt is %q, want %q", text, got, want)
		}
	}
}
