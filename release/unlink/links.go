// SPDX-License-Identifier: Apache-2.0

package main

import (
	"net/url"

	"github.com/yuin/goldmark/v2/ast"
	"github.com/yuin/goldmark/v2/extension"
	"github.com/yuin/goldmark/v2/parser"
	"github.com/yuin/goldmark/v2/text"
	"github.com/yuin/goldmark/v2/util"
)

// link is a link or an image in a page. Its opening is "[" or "![", and its closing runs from "]"
// to the end of the destination. The link's text lies between the two.
type link struct {
	opening, closing text.Segment
	destination      string
}

// withoutDeadLinks replaces each link to a missing file by the link's text, and keeps all other
// bytes. Only a parser can tell a link from code such as db[.](.*) or Get[K, V](name).
func withoutDeadLinks(page []byte, exists func(file string) bool) []byte {
	isMarkup := make([]bool, len(page))
	for _, l := range linksIn(page) {
		target, err := url.Parse(l.destination)
		isFile := err == nil && target.Scheme == "" && target.Host == "" && target.Path != ""
		if !isFile || exists(target.Path) {
			continue
		}
		for _, markup := range []text.Segment{l.opening, l.closing} {
			for i := markup.Start; i < markup.Stop; i++ {
				isMarkup[i] = true
			}
		}
	}

	var kept []byte
	for i, b := range page {
		if !isMarkup[i] {
			kept = append(kept, b)
		}
	}
	return kept
}

// linksIn parses a page as CommonMark with GitHub's tables.
func linksIn(page []byte) []link {
	const beforeDefaultLinkParser = 199
	recorder := &linkRecorder{InlineParser: parser.NewLinkParser()}
	parser.New(
		parser.WithInlineParsers(util.Prioritized[parser.InlineParser](recorder, beforeDefaultLinkParser)),
		parser.WithExtensions(extension.NewTableParser()),
	).Parse(page)
	return recorder.links
}

// linkRecorder is goldmark's parser of links, but also notes where each link ends. The syntax tree
// has only the beginning of a link.
type linkRecorder struct {
	parser.InlineParser
	links []link
}

// Parse is called at each "!", "[" and "]" outside of code. A link whose text has no markup is
// returned at its opening, with that text as its only child. Any other link is returned at its "]".
func (r *linkRecorder) Parse(parent ast.Node, block text.Reader, pc parser.Context) ast.Node {
	line, before := block.Position()
	node := r.InlineParser.Parse(parent, block, pc)
	_, after := block.Position()

	page := block.Source()
	var opening, destination string
	switch n := node.(type) {
	case *ast.Link:
		opening, destination = "[", n.Destination.Str(page)
	case *ast.Image:
		opening, destination = "![", n.Destination.Str(page)
	case nil:
		// Without a node, the default parser would get the same "]" and close a second bracket with it.
		block.SetPosition(line, before)
		block.Advance(1)
		return ast.NewText(text.NewSingleLineValueFromSegment(before.WithStop(before.Start+1), text.IdentityDecoder))
	default:
		return node
	}

	closing := text.NewSegment(before.Start, after.Start)
	if page[before.Start] != ']' {
		closing.Start = node.LastChild().(*ast.Text).Value.Index().Stop
	}
	r.links = append(r.links, link{text.NewSegment(node.Pos(), node.Pos()+len(opening)), closing, destination})
	return node
}
