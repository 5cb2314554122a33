// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"gregor/internal/base/plural"
)

// Text is prose in which names are marked, so that a page can emphasize them.
type Text []Span

// Span is a part of a Text.
type Span struct {
	Text   string
	IsName bool
}

// Name marks an argument of Say as a name.
type Name string

// Say puts the arguments in the places of {}.
func Say(pattern string, args ...any) (t Text) {
	for i, literal := range strings.Split(pattern, "{}") {
		t = append(t, Span{Text: literal})
		if i < len(args) {
			_, isName := args[i].(Name)
			t = append(t, Span{fmt.Sprint(args[i]), isName})
		}
	}
	return t
}

func (t Text) and(pattern string, args ...any) Text { return append(t, Say(" "+pattern, args...)...) }

func (t Text) String() string {
	var b strings.Builder
	for _, s := range t {
		b.WriteString(s.Text)
	}
	return b.String()
}

// MarshalJSON writes a string.
func (t Text) MarshalJSON() ([]byte, error) { return json.Marshal(t.String()) }

// UnmarshalJSON reads a string.
func (t *Text) UnmarshalJSON(b []byte) error {
	*t = Text{{}}
	return json.Unmarshal(b, &(*t)[0].Text)
}

// Number groups the digits of a count.
func Number[N ~int | ~int32 | ~int64](n N) string {
	s := strconv.FormatInt(int64(n), 10)
	for i := len(s) - 3; i > 0 && s[i-1] != '-'; i -= 3 {
		s = s[:i] + "," + s[i:]
	}
	return s
}

// Count is plural.Count with grouped digits.
func Count[N plural.Integer](n N, noun string) string { return Number(n) + " " + plural.Noun(n, noun) }

const day = 24 * time.Hour

// Duration formats a duration in one unit.
func Duration(d time.Duration) string {
	switch {
	case d >= 2*day:
		return Count(d/day, "day")
	case d >= 2*time.Hour:
		return Count(d/time.Hour, "hour")
	case d >= 2*time.Minute:
		return Count(d/time.Minute, "minute")
	}
	return Count(max(d, 0)/time.Second, "second")
}

// List joins the first three names and counts the others.
func List(names []string) string {
	if len(names) > 3 {
		return fmt.Sprintf("%s and %s more", strings.Join(names[:3], ", "), Number(len(names)-3))
	}
	return strings.Join(names, ", ")
}

// Command returns a command line of gregor for a POSIX shell. The pattern has the words of the command,
// with {} in the place of each argument; further arguments follow it. There is no command if an argument
// would be read as a flag, or has characters that cannot be seen.
func Command(pattern string, args ...any) string {
	special := func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-/:=,@+", r)
	}
	invisible := func(r rune) bool { return !unicode.IsPrint(r) || r == unicode.ReplacementChar }
	quoted := make([]any, len(args))
	for i, a := range args {
		word := fmt.Sprint(a)
		if strings.HasPrefix(word, "-") || strings.ContainsFunc(word, invisible) {
			return ""
		}
		if word == "" || strings.ContainsFunc(word, special) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		quoted[i] = word
	}
	return Say("gregor "+pattern+strings.Repeat(" {}", max(len(args)-strings.Count(pattern, "{}"), 0)), quoted...).String()
}
