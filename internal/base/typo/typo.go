// SPDX-License-Identifier: Apache-2.0

// Package typo tells a misspelled name from another name.
package typo

import "strings"

var separators = strings.NewReplacer("_", "", "-", "", ".", "", " ", "")

// Fold returns a name in lower case and without separators.
func Fold(name string) string { return separators.Replace(strings.ToLower(name)) }

// Of reports whether given equals name after Fold, except for one byte that is added, missing, replaced or swapped.
func Of(given, name string) bool {
	a, b := Fold(given), Fold(name)
	if min(len(a), len(b)) < 3 { // Any two such names are close.
		return a == b
	}

	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return (len(a) <= 1 && len(b) <= 1) || (len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0])
}
