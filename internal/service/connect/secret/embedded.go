// SPDX-License-Identifier: Apache-2.0

package secret

import (
	"net/url"
	"strconv"
	"strings"

	"gregor/connect"
)

const (
	headersSetting = "http.headers.additional"
	// keyLength is that of a value which is taken for a key whatever its name.
	keyLength = 20
)

var (
	// A comma ends the query of a URL in a list only if another URL follows, which addQueries checks.
	webQuery  = lazy(`(?i)https?://[^\s?#,]*(\?[^\s#]*)`)
	nextURL   = lazy(`(?i),(?:https?://|[\w.-]+:\d)`)
	parameter = lazy(`([?&;])([^=&;?\s]*)=([^&\s#,]*)`)
	keyName   = lazy(`(?i)key|auth|token|secret|sig|pass|pwd|credential|cookie|session|^code$`)
)

// masks holds the text to show in place of each text that has a secret.
type masks map[string]string

// embeddedMasks finds the secrets that are parts of values: those of HTTP headers and of the parameters of URLs.
//
// Any of them may be a key, so each is hidden behind its name. It is hidden in other text too only if it looks like a key,
// since format=json must not hide every "json".
func embeddedMasks(c connect.Config) masks {
	m := masks{}
	for _, header := range c.List(headersSetting) {
		name, value, found := strings.Cut(header, ":")
		if found {
			m.add(name+":", name, value)
		} else {
			m.add("", "", header) // The header is invalid, or the rest of one whose value has a comma.
		}
	}
	for _, value := range c {
		m.addQueries(value)
		for _, match := range parameter().FindAllStringSubmatch(value, -1) {
			if keyName().MatchString(match[2]) { // Of other URLs, such as JDBC's, the options stay readable.
				m.add(match[1]+match[2]+"=", match[2], match[3])
			}
		}
	}
	return m
}

func (m masks) addQueries(text string) {
	for {
		match := webQuery().FindStringSubmatchIndex(text)
		if match == nil {
			return
		}
		query := text[match[2]:match[3]]
		if next := nextURL().FindStringIndex(query); next != nil {
			query = query[:next[0]]
		}
		separator := "?"
		for item := range strings.SplitSeq(query[1:], "&") {
			if name, value, found := strings.Cut(item, "="); found && strings.Trim(value, "=") != "" {
				m.add(separator+name+"=", name, value)
			} else if !found || len(item) >= keyLength { // A key in base64 may end with "=".
				m.add(separator, "", item)
			}
			separator = "&"
		}
		text = text[match[2]+len(query):]
	}
}

// add hides a value that follows prefix.
func (m masks) add(prefix, name, value string) {
	words := strings.Fields(value) // A scheme such as Bearer may precede a key.
	if len(words) == 0 || reference().FindString(value) == strings.TrimSpace(value) {
		return // A reference is no secret, and an error must be able to name it.
	}
	m[prefix+value] = prefix + hidden
	key := words[len(words)-1]
	if (!keyName().MatchString(name) && len(key) < keyLength) || reference().MatchString(key) {
		return
	}
	quoted := strconv.Quote(key)
	m[key], m[quoted[1:len(quoted)-1]] = hidden, hidden
	if decoded, err := url.QueryUnescape(key); err == nil {
		m[decoded] = hidden
	}
}
