// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/net/html"
)

// cleanse makes plain text of an article and normalizes its link. An error makes it a dead letter.
func cleanse(a Article) (Article, error) {
	link, err := canonicalLink(a.Link)
	clean := Article{Link: link, Title: plainText(a.Title), Text: plainText(a.Text)}
	for _, tag := range a.Tags {
		tag = strings.ToLower(oneLine(tag))
		if tag != "" {
			clean.Tags = append(clean.Tags, tag)
		}
	}
	return clean, err
}

// canonicalLink removes the tracking parameters in which two links to one article differ.
func canonicalLink(link string) (string, error) {
	if link == "" {
		return "", errors.New("it has no link")
	}
	u, err := url.Parse(link)
	if err != nil || u.Host == "" || (u.Scheme != "http" && u.Scheme != "https") {
		return "", fmt.Errorf("%q is not a web address", link)
	}
	u.Host = strings.ToLower(u.Host)
	kept := slices.DeleteFunc(strings.Split(u.RawQuery, "&"), func(p string) bool { return strings.HasPrefix(p, "utm_") })
	u.RawQuery = strings.Join(kept, "&")
	return u.String(), nil
}

func plainText(markup string) string {
	var text strings.Builder
	hidden := false
	for tokens := html.NewTokenizer(strings.NewReader(markup)); tokens.Next() != html.ErrorToken; {
		switch t := tokens.Token(); {
		case t.Type == html.TextToken:
			if !hidden {
				text.WriteString(t.Data)
			}
		case t.Data == "script" || t.Data == "style":
			hidden = t.Type == html.StartTagToken
		case !slices.Contains([]string{"a", "b", "code", "em", "i", "span", "strong", "sub", "sup"}, t.Data):
			text.WriteByte(' ')
		}
	}
	return oneLine(text.String())
}

func oneLine(s string) string {
	return strings.Join(strings.FieldsFunc(s, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " ")
}

// terms returns the tags and the words of the title.
func (a Article) terms() []string {
	words := strings.FieldsFunc(strings.ToLower(a.Title), func(r rune) bool {
		return !unicode.In(r, unicode.Letter, unicode.Mark, unicode.Digit)
	})
	return slices.Compact(slices.Sorted(slices.Values(append(words, a.Tags...))))
}
