// SPDX-License-Identifier: Apache-2.0

package logevent

import (
	"strings"
	"testing"
	"unicode/utf8"

	"gregor/internal/testing/seeds"
)

func TestCutTextKeepsEveryCharacter(t *testing.T) {
	random, characters := seeds.Random(t), []string{"a", "ä", "€", "😀", "\x80", "\x00"}
	for range 1000 {
		text, n := "", 1+random.IntN(20)
		for range random.IntN(50) {
			text += characters[random.IntN(len(characters))]
		}

		pieces, count := CutText(text, n), 0
		for _, piece := range pieces {
			count += utf8.RuneCountInString(piece)
		}
		if len(pieces) > n || strings.Join(pieces, "") != text || count != utf8.RuneCountInString(text) {
			t.Fatalf("%q was cut into %q, want its whole characters in at most %d pieces", text, pieces, n)
		}
	}
}
