// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"fmt"
	"slices"
	"strings"
)

// Guide returns the section of docs/reference/differences.md about responses.
func Guide() string {
	var b strings.Builder
	b.WriteString(`## Responses

<!-- Printed from the table in interop/raw/differences.go by ` + "`go generate ./interop/raw`" + `. Do not edit. -->

The same requests, thousands of them in all versions of all APIs, are sent to Kafka 4.4 and to
Gregor. All fields of the responses are the same, but for:

`)
	var reasons []string
	apis := map[string][]string{}
	for _, e := range differences {
		if apis[e.Reason] == nil {
			reasons = append(reasons, e.Reason)
		}
		if name := e.API.Name(); !slices.Contains(apis[e.Reason], name) {
			apis[e.Reason] = append(apis[e.Reason], name)
		}
	}
	for _, reason := range reasons {
		fmt.Fprintf(&b, "- %s: %s\n", strings.Join(apis[reason], ", "), reason)
	}
	return b.String()
}

// Insert returns the page with its section about responses replaced.
func Insert(page string) (string, error) {
	before, rest, found := strings.Cut(page, "## Responses\n")
	if !found {
		return "", fmt.Errorf("the page has no section about responses")
	}
	_, after, found := strings.Cut(rest, "\n## ")
	if !found {
		return "", fmt.Errorf("the section about responses is the last")
	}
	return before + Guide() + "\n## " + after, nil
}
