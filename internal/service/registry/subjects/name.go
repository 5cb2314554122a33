// SPDX-License-Identifier: Apache-2.0

package subjects

import (
	"cmp"
	"strings"
	"unicode"
	"unicode/utf8"
)

const maxNameLength = 1024

// Name is a subject in a context. The default context is "", others start with
// a dot. A name without a subject stands for the whole context.
type Name struct{ Context, Subject string }

// ParseName reads "subject" or ":.context:subject". The first form is in the given context.
func ParseName(text, context string) Name {
	if strings.HasPrefix(text, ":.") {
		context, text, _ = strings.Cut(text[1:], ":")
	}
	if context == "." {
		context = ""
	}
	return Name{context, text}
}

func (n Name) String() string {
	if n.Context == "" {
		return n.Subject
	}
	return ":" + n.Context + ":" + n.Subject
}

// Check refuses names that cannot be stored, or would be read back differently.
func (n Name) Check() error {
	text := n.String()
	if len(text) > maxNameLength || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) ||
		ParseName(text, "") != n || n.Subject == "__GLOBAL" || strings.HasPrefix(text, ":*:") {
		return InvalidSubject.Errorf("The subject %.100q is not valid: it is reserved, has control characters or is longer than %d bytes", text, maxNameLength)
	}
	return nil
}

func (n Name) compare(other Name) int {
	return cmp.Or(strings.Compare(n.Context, other.Context), strings.Compare(n.Subject, other.Subject))
}
