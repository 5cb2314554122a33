// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/renderer/html"

	"gregor/internal/testing/assert"
)

func TestOnlyLinksToMissingFilesBecomeText(t *testing.T) {
	const unchanged = ""
	for page, want := range map[string]string{
		"See [the code](a.go).":                   "See the code.",
		"[`a[i]` in *Go*](a.go#L3 \"title\")\n":   "`a[i]` in *Go*\n",
		"One [two\nlines](a.go)\nthree":           "One two\nlines\nthree",
		"- [a](a.go)\r\n  and [b](b(1).go)\r\n":   "- a\r\n  and b\r\n",
		"> [a](a.go)\n> b":                        "> a\n> b",
		"[a [b] c](a.go)":                         "a [b] c",
		`[a\]b](a.go) and [](a.go)![](a.svg)!`:    `a\]b and !`,
		"![chart](a.svg)":                         "chart",
		"[![chart](a.svg)](here.md)":              "[chart](here.md)",
		"| a | b |\n|-|-|\n| [c](a.go) | d |\n":   "| a | b |\n|-|-|\n| c | d |\n",
		"| a | b |\n|-|-|\n| ` | [c](a.go) ` |\n": "| a | b |\n|-|-|\n| ` | c ` |\n",

		"[a](here.md) [b](here.md#part) [c](#part) [d](https://example.org/a.go)": unchanged,

		"`db[.](.*)` and ``Get[K](`name`)``":            unchanged,
		"```go\nstore := KeyValue[K, V](name)\n```\n":   unchanged,
		"1. Run:\n\n   ~~~\n   db[.](.*)\n   ~~~\n":     unchanged,
		"Text\n\n    indented[0](call)\n":               unchanged,
		`\[escaped](a.go)`:                              unchanged,
		"An open [bracket\n\nand another one](a.go) ok": unchanged,
	} {
		got := withoutDeadLinks([]byte(page), func(file string) bool { return file == "here.md" })
		assert.Equal(t, "the result for "+page, string(got), cmp.Or(want, page))
	}
}

func TestLinksAreResolvedFromTheirPage(t *testing.T) {
	root := t.TempDir()
	const links = "[up](../top.md) [gone](top.md)"
	assert.NoError(t, os.Mkdir(filepath.Join(root, "docs"), 0o700))
	for _, file := range []string{"top.md", "docs/page.md", "docs/script.py"} {
		assert.NoError(t, os.WriteFile(filepath.Join(root, file), []byte(links), 0o600))
	}

	assert.NoError(t, rewritePages(root))

	for file, want := range map[string]string{"docs/page.md": "[up](../top.md) gone", "docs/script.py": links} {
		assert.Equal(t, file, string(assert.Must(os.ReadFile(filepath.Join(root, file)))), want)
	}
}

// Even without any of its targets, each page of the manual must show the same text and code.
func TestThePagesOfTheManualLoseNothingButLinks(t *testing.T) {
	linkMarkup := regexp.MustCompile(`</?a\b[^>]*>|<img src="[^"]*" alt="([^"]*)">`)
	shown := func(page []byte) []string {
		var rendered bytes.Buffer
		tree := parser.New(parser.WithExtensions(extension.NewTableParser())).Parse(page)
		assert.NoError(t, html.New(html.WithExtensions(extension.NewTableHTMLRenderer())).Render(&rendered, page, tree))
		return strings.Split(linkMarkup.ReplaceAllString(rendered.String(), "$1"), "\n")
	}

	changed := 0
	docs := os.DirFS("../../docs")
	assert.NoError(t, fs.WalkDir(docs, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(name) != ".md" {
			return err
		}
		page := assert.Must(fs.ReadFile(docs, name))
		packaged := withoutDeadLinks(page, func(string) bool { return false })
		if !bytes.Equal(page, packaged) {
			changed++
		}

		got, want := shown(packaged), shown(page)
		for i := range min(len(got), len(want)) {
			assert.Equal(t, "a line of "+name, got[i], want[i])
		}
		assert.Equal(t, "the number of lines of "+name, len(got), len(want))
		return nil
	}))
	if changed == 0 {
		t.Error("no page has lost a link, so nothing was compared")
	}
}
