// SPDX-License-Identifier: Apache-2.0

package command

import (
	"fmt"
	"strconv"
	"strings"
	"unicode"
)

func Deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// JoinIDs formats ids with commas between.
func JoinIDs(ids []int32) string {
	var b strings.Builder
	for i, id := range ids {
		if i > 0 {
			b.WriteByte(',')
		}
		fmt.Fprint(&b, id)
	}
	return b.String()
}

// EscapeControls keeps text that clients have chosen from controlling the terminal.
func EscapeControls(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return !strconv.IsPrint(r) }) {
		return strconv.Quote(s)
	}
	return s
}

// WithoutControlCodes keeps records that are quoted in an error from controlling the terminal.
func WithoutControlCodes(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return unicode.ReplacementChar
		}
		return r
	}, text)
}

// ACLWord spells one of Kafka's constants as the commands do: describe-configs.
func ACLWord(s string) string { return strings.ToLower(strings.ReplaceAll(s, "_", "-")) }
