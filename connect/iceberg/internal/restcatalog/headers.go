// SPDX-License-Identifier: Apache-2.0

package restcatalog

import (
	"errors"
	"maps"
	"net/http"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// ParseHeaders reads a text such as "Name: value | Other: value". Its errors do not quote the text, which may have secrets.
func ParseHeaders(text string) (http.Header, error) {
	headers := http.Header{}
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '|' }) {
		name, value, hasColon := strings.Cut(item, ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if !hasColon || !httpguts.ValidHeaderFieldName(name) || !httpguts.ValidHeaderFieldValue(value) {
			return nil, errors.New("must have the form Name: value | Name: value, on one line")
		}

		switch http.CanonicalHeaderKey(name) {
		case "Host", "Content-Length", "Content-Type", "Transfer-Encoding", "Accept", "Accept-Encoding", "User-Agent":
			return nil, errors.New("must not have " + name + ", which the connector sets itself")
		}
		headers.Add(name, value)
	}
	return headers, nil
}

// addHeaders leaves out a token endpoint on another server, for which the headers' secrets are not meant.
func (c *Catalog) addHeaders(r *http.Request) {
	if strings.HasPrefix(strings.ToLower(c.options.URI)+"/", strings.ToLower(r.URL.Scheme+"://"+r.URL.Host+"/")) {
		maps.Copy(r.Header, c.options.Headers.Clone())
	}
}

// hideHeaders removes the values that are long enough to be secrets from a server's message.
func (c *Catalog) hideHeaders(message string) string {
	const shortestSecret = 8
	for _, values := range c.options.Headers {
		for _, value := range values {
			if len(value) >= shortestSecret {
				message = strings.ReplaceAll(message, value, "[hidden]")
			}
		}
	}
	return message
}
