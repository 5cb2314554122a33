// SPDX-License-Identifier: Apache-2.0

package lazyregexp

import "testing"

func TestAPatternIsCompiledOnceAndOnlyWhenUsed(t *testing.T) {
	invalid := New(`(`)
	digits := New(`^\d+$`)

	first, second := digits(), digits()
	if first != second {
		t.Error("the second call compiled the pattern again")
	}
	if !first.MatchString("12") || first.MatchString("x") {
		t.Errorf("%s must match 12 and not x", first)
	}

	defer func() {
		if recover() == nil {
			t.Error("the use of an invalid pattern did not panic")
		}
	}()
	invalid()
}
