// SPDX-License-Identifier: Apache-2.0

package command

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"
)

// Escaping returns a writer that passes on text and nothing that controls a terminal. Commands get their Out and Err in
// this form, so none has to remember which of its words a client has chosen. See EscapeText.
func Escaping(w io.Writer) io.Writer {
	if _, escapes := w.(*escapingWriter); escapes || w == nil {
		return w
	}
	return &escapingWriter{w: w}
}

// Unescaped returns the writer that was passed to Escaping. It is for output with control codes of its own, such as colours.
func Unescaped(w io.Writer) io.Writer {
	if e, escapes := w.(*escapingWriter); escapes {
		return e.w
	}
	return w
}

// escapingWriter is safe for concurrent use.
type escapingWriter struct {
	w io.Writer

	mu sync.Mutex
	// partial is the beginning of a character at the end of the last write. It waits for the rest.
	partial string
}

func (e *escapingWriter) Write(p []byte) (int, error) {
	e.mu.Lock()
	defer e.mu.Unlock()

	text := e.partial + string(p)
	end := len(text)
	for i := max(0, end-utf8.UTFMax+1); i < end; i++ {
		if !utf8.FullRuneInString(text[i:]) {
			end = i
		}
	}
	e.partial = text[end:]

	if _, err := io.WriteString(e.w, EscapeText(text[:end])); err != nil {
		return 0, err
	}
	return len(p), nil
}

// EscapeText spells out the characters that move the cursor, begin an escape sequence or reorder a line, and bytes that are
// not UTF-8. Line feeds and tabs stay. A character becomes \uXXXX, so that a JSON document keeps its value.
func EscapeText(text string) string {
	var out strings.Builder
	for len(text) > 0 {
		r, size := utf8.DecodeRuneInString(text)
		switch {
		case r == utf8.RuneError && size == 1:
			fmt.Fprintf(&out, `\x%02x`, text[0])
		case controlsTerminal(r):
			fmt.Fprintf(&out, `\u%04x`, r)
		default:
			out.WriteString(text[:size])
		}
		text = text[size:]
	}
	return out.String()
}

func controlsTerminal(r rune) bool {
	return (unicode.IsControl(r) && r != '\n' && r != '\t') || unicode.Is(unicode.Bidi_Control, r)
}

// escapeRow escapes cells before their widths are measured. Only the last cell may have several lines: these are indented,
// while those of a first cell could pass for rows.
func escapeRow(row []any) []any {
	escaped := make([]any, len(row))
	for i, cell := range row {
		text := fmt.Sprint(cell)
		safe := EscapeControls(text)
		if i > 0 && i == len(row)-1 {
			safe = EscapeText(text)
		}

		escaped[i] = cell // Numbers keep their type, which decides their alignment.
		if safe != text {
			escaped[i] = safe
		}
	}
	return escaped
}
