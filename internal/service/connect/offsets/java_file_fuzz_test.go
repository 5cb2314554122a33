// SPDX-License-Identifier: Apache-2.0

package offsets

import (
	"bytes"
	"testing"
)

// FuzzJavaFile checks that keys and values are parts of the file, and that a file which is cut off never gives other offsets.
func FuzzJavaFile(f *testing.F) {
	f.Add(javaFile(f), uint16(100))

	f.Fuzz(func(t *testing.T, content []byte, cut uint16) {
		entries, err := parseJava(content)
		if err != nil {
			return
		}
		for _, e := range entries {
			if !bytes.Contains(content, e.Key) || !bytes.Contains(content, e.Value) {
				t.Fatalf("%q has no entry %q", content, e)
			}
		}

		short := content[:int(cut)%len(content)]
		if got, err := parseJava(short); err == nil && len(got) != len(entries) {
			t.Fatalf("%q has %d entries, want an error or %d", short, len(got), len(entries))
		}
	})
}
