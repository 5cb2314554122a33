// SPDX-License-Identifier: Apache-2.0

package expr

import (
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/service/connect/convert/values"
)

// CompileFilter reads an expression, or words that must all occur in a record.
// Text that was meant as an expression gives its error, not a search without results.
func CompileFilter(text string) (*Expr, error) {
	e, err := Compile(text)
	switch {
	case slices.Contains(variables, strings.TrimSpace(text)):
	case err == nil && len(e.paths) > 0, err != nil && meantAsExpression(text):
		return e, err
	}
	words := splitWords(strings.ToLower(text))
	return &Expr{words: words, term: term{schema: typeOf(true), eval: func(r *Record) (any, error) {
		return !slices.ContainsFunc(words, func(word string) bool {
			return !occurs(word, r.Key) && !occurs(word, r.Value) && !occurs(word, r.Headers)
		}), nil
	}}}, nil
}

// unspacedComparison finds total>499.9 and state=="paid" outside of quotes. It leaves out XML, arrows and the padding of base64.
var unspacedComparison = lazyregexp.New(`^(?:[^"]*"[^"]*")*?(?:[^"]*[\s(&|!])?[\pL_][\pL\w.]*` +
	`(?:(?:[<>]=?\s*|[=!]=)-?\d[\d.]*(?:$|[\s)&|])|(?:[=!]=|[<>]=)[\pL"'])`)

func meantAsExpression(text string) bool {
	if len(text) > maxLength || unspacedComparison().MatchString(text) {
		return true
	}
	l := lexer{text: text}
	for l.advance(); l.token != ""; {
		spaced := l.start > 0 && text[l.start-1] == ' '
		switch token := l.advance(); {
		case slices.Contains(variables, token):
			if l.token == "." || l.token == "[" || l.token == "=" || (l.token != "in" && slices.Contains(operators[comparisons], l.token)) {
				return true
			}
		case spaced && slices.Contains([]string{"==", "!=", "<", "<=", ">", ">=", "&&", "||"}, token):
			return true
		}
	}
	return false
}

// splitWords takes what stands in double quotes as one word.
func splitWords(text string) []string {
	words := []string{}
	for i, part := range strings.Split(text, `"`) {
		if i%2 == 1 && part != "" {
			words = append(words, part)
		} else {
			words = append(words, strings.Fields(part)...)
		}
	}
	return words
}

func occurs(word string, v any) bool {
	switch v := v.(type) {
	case []any:
		return slices.ContainsFunc(v, func(e any) bool { return occurs(word, e) })
	case map[string]any:
		for name, e := range v {
			if strings.Contains(strings.ToLower(name), word) || occurs(word, e) {
				return true
			}
		}
		return false
	}
	text, ok := scalarText(v)
	if !ok && v != nil {
		text = values.Literal(v)
	}
	return strings.Contains(strings.ToLower(text), word)
}
