// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/textfile"
)

// The limits of a file, and of all files of a run. An alias counts as a copy of what it stands for.
const (
	maxBytes      = 16 << 20
	maxValues     = 1_000_000
	maxDepth      = 32
	maxValueBytes = 32767 // the longest string of the protocol
	maxACLs       = 500_000
)

// readText returns a file as UTF-8 with line feeds.
func readText(r io.Reader) (string, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxBytes+1))
	if err != nil {
		return "", err
	}
	if len(data) > maxBytes {
		return "", fmt.Errorf("the file is larger than %s; split it", bytesize.Text(maxBytes))
	}

	data, err = textfile.Decode(data)
	if err != nil {
		return "", err
	}
	data = bytes.TrimSuffix(data, []byte("\x1a")) // The copy command of Windows ends a file so.
	text := strings.NewReplacer("\r\n", "\n", "\r", "\n", "\n"+textfile.Mark, "\n").Replace(string(data))

	// The parser needs 200 bytes for each value, so their number is estimated before it runs.
	estimate := 0
	for _, separator := range []string{"\n", ",", "[", "{", "- ", "? "} {
		estimate += strings.Count(text, separator)
	}
	if estimate > maxValues {
		return "", fmt.Errorf("the file has more than %d lines and values; split it", maxValues)
	}

	number := 0
	for line := range strings.Lines(text) {
		number++
		if !utf8.ValidString(line) || strings.Contains(line, "\x00") {
			return "", Problems{{number, errors.New("this is not UTF-8 or UTF-16 text; save the file as UTF-8")}}
		}
	}
	return text, nil
}

// parse returns the root of each document and the number of lines. It adds to the total size, which has limits.
func parse(in io.Reader, total *size) (roots []*yaml.Node, lines int, _ error) {
	text, err := readText(in)
	if err != nil {
		return nil, 0, err
	}

	input := strings.NewReader(text)
	roots, err = decode(input)
	if err != nil {
		return nil, 0, syntaxProblem(text[:len(text)-input.Len()], err)
	}

	for _, root := range roots {
		if err := total.add(root, 0); err != nil {
			return nil, 0, err
		}
	}

	// The parser also counts Unicode's line breaks.
	for _, lineBreak := range []string{"\n", "\u0085", "\u2028", "\u2029"} {
		lines += strings.Count(text, lineBreak)
	}
	return roots, lines + 1, nil
}

// shiftLines renumbers a document. It does not follow aliases, so it changes each node once.
func shiftLines(n *yaml.Node, by int) {
	n.Line += by
	for _, child := range n.Content {
		shiftLines(child, by)
	}
}

func decode(r io.Reader) (roots []*yaml.Node, _ error) {
	decoder := yaml.NewDecoder(r)
	for {
		var document yaml.Node
		err := decoder.Decode(&document)
		if errors.Is(err, io.EOF) {
			return roots, nil
		}
		if err != nil {
			return nil, err
		}

		if root := document.Content[0]; !isNull(root) {
			roots = append(roots, root)
		}
	}
}

var syntaxMessage = lazyregexp.New(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)`)

// syntaxProblem finds the line of an error in the text that the parser has consumed. The parser names no line, or the
// one at which the surrounding list begins. So this searches the last lines for the first that causes the same error.
func syntaxProblem(consumed string, failure error) Problems {
	const searched = 127
	lines := strings.SplitAfter(consumed, "\n")
	first := max(len(lines)-searched, 1)
	message := failure.Error()
	line := first + sort.Search(len(lines)-first, func(i int) bool {
		_, err := decode(strings.NewReader(strings.Join(lines[:first+i], "")))
		return fmt.Sprint(err) == message
	})

	parts := syntaxMessage().FindStringSubmatch(message)
	if named, err := strconv.Atoi(parts[1]); err == nil && line == first {
		line = min(named, line)
	}
	return Problems{{line, fmt.Errorf("this is not valid YAML: %s%s", parts[2], syntaxHint(lines[:line]))}}
}

func syntaxHint(lines []string) string {
	line := lines[len(lines)-1]
	switch {
	case strings.Contains(line, "\t"):
		return "; indent with spaces, not tabs"
	case strings.Contains(line, "\u00a0"):
		return "; the line has a no-break space"
	case len(lines) > 1 && strings.Contains(lines[len(lines)-2], "\u00a0"):
		return "; the line before has a no-break space"
	case strings.HasPrefix(line, "```"):
		return "; remove the lines with ```, which belong to Markdown"
	case strings.Contains(line, " *"), strings.Contains(line, "[*"):
		return `; a name that begins with * needs quotes, as in "*"`
	}
	return ""
}

// size is the size of documents whose aliases are written out.
type size struct{ values, bytes int }

func (s *size) add(n *yaml.Node, depth int) error {
	line := n.Line
	n = resolve(n)
	s.values++
	s.bytes += len(n.Value)

	var problems Problems
	switch {
	case depth > maxDepth:
		problems.Addf(line, "this is nested more than %d levels deep, or an alias contains itself", maxDepth)
	case s.values > maxValues || s.bytes > maxBytes:
		problems.Addf(line, "with its aliases written out, the input has more than %d values or %s; apply it in several runs",
			maxValues, bytesize.Text(maxBytes))
	case len(n.Value) > maxValueBytes:
		problems.Addf(line, "a value is longer than %d bytes", maxValueBytes)
	case !strings.HasPrefix(n.Tag, "!!") || n.Tag == "!!binary":
		problems.Addf(line, "the tag %s is not supported", n.Tag)
	}
	if len(problems) > 0 {
		return problems
	}

	for _, child := range n.Content {
		if err := s.add(child, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func resolve(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n == nil || n.Tag == "!!null" }
