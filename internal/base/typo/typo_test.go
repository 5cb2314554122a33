// SPDX-License-Identifier: Apache-2.0

package typo

import "testing"

func TestOf(t *testing.T) {
	for names, want := range map[[2]string]bool{
		{"userId", "user_id"}: true, {"naem", "name"}: true, {"nam", "name"}: true, {"names", "name"}: true, {"nane", "name"}: true,
		{"ID", "id"}: true, {"ip", "id"}: false, {"note", "name"}: false, {"", "name"}: false, {"surname", "name"}: false,
	} {
		if got := Of(names[0], names[1]); got != want {
			t.Errorf("Of(%q) = %v, want %v", names, got, want)
		}
	}
}
