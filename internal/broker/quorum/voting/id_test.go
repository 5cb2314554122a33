// SPDX-License-Identifier: Apache-2.0

package voting

import (
	"testing"

	"gregor/internal/broker/meta"
)

func TestIDFile(t *testing.T) {
	t.Parallel()
	for _, want := range []ID{
		{Directory: meta.UUID{1}, ID: meta.UUID{2}},
		{Directory: meta.UUID{1}, ID: meta.UUID{2}, Replaces: meta.UUID{3}, Removed: true},
	} {
		if got, err := ParseID(want.Encode()); err != nil || got != want {
			t.Errorf("%+v reads as %+v, %v", want, got, err)
		}
	}
	for _, bad := range []string{"", "directory.id=AQAAAAAAAAAAAAAAAAAAAA\n", "color=red\n", "voter.id=?\n"} {
		if id, err := ParseID([]byte(bad)); err == nil {
			t.Errorf("%q reads as %+v", bad, id)
		}
	}
}
