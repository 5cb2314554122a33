// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"errors"
	"regexp"
	"regexp/syntax"
	"time"

	"github.com/dlclark/regexp2"
)

const (
	maxPatternSize  = 200_000     // instructions of all patterns of a schema
	maxBacktracking = time.Second // for all matches of one payload
)

// pattern is a regular expression of JSON Schema. It is matched in linear time,
// unless it needs a feature that Go lacks, such as look-around.
type pattern struct {
	source       string
	linear       *regexp.Regexp
	backtracking *regexp2.Regexp
}

// patternSet compiles the patterns of one schema.
type patternSet struct {
	compiled map[string]*pattern
	size     int
}

func (s *patternSet) compile(source string) (*pattern, error) {
	if p := s.compiled[source]; p != nil {
		return p, nil
	}
	tree, err := syntax.Parse(source, syntax.Perl)
	s.size += len(source)
	if err == nil {
		s.size += expandedSize(tree)
	}
	if s.size > maxPatternSize {
		return nil, errors.New("the patterns of the schema are too large")
	}
	p := &pattern{source: source}
	if p.linear, err = regexp.Compile(source); err != nil {
		if p.backtracking, err = regexp2.Compile(source, regexp2.ECMAScript); err != nil {
			return nil, err
		}
		p.backtracking.MatchTimeout = maxBacktracking
	}
	if s.compiled == nil {
		s.compiled = map[string]*pattern{}
	}
	s.compiled[source] = p
	return p, nil
}

func expandedSize(tree *syntax.Regexp) int {
	size := 1
	if tree.Op == syntax.OpLiteral {
		size = len(tree.Rune)
	}
	for _, sub := range tree.Sub {
		size += expandedSize(sub)
	}
	return size * max(tree.Min, tree.Max, 1)
}

// budget is the work that a validation or comparison may still do.
type budget struct {
	steps       int // negative when the budget is exhausted
	backtracked time.Duration
}

func (b *budget) spend(steps int) bool {
	b.steps = max(b.steps-steps, -1)
	return b.steps >= 0
}

func (b *budget) matches(p *pattern, text []byte) bool {
	if !b.spend(1 + len(text)) {
		return false
	}
	if p.linear != nil {
		return p.linear.Match(text)
	}
	start := time.Now()
	ok, err := p.backtracking.MatchString(string(text))
	b.backtracked += time.Since(start)
	if err != nil || b.backtracked > maxBacktracking {
		b.steps = -1
	}
	return ok
}
