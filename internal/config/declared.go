// SPDX-License-Identifier: Apache-2.0

package config

import (
	"regexp"
	"slices"
	"strings"
	"sync"
)

// This file finds the declaration of a setting under any prefix, and judges the names that have none.

// Hidden is printed in place of a secret.
const Hidden = hidden

// longestName bounds the names of all declared properties.
const longestName = 200

// foreignTable declares the secrets and paths of settings that others read: services, converters and the plugins of
// tiered storage.
var foreignTable = newTable("foreign", []Property{
	{Name: "basic.auth.user.info", Type: Password},
	{Name: "bearer.auth.token", Type: Password},
	{Name: "bearer.auth.client.secret", Type: Password},
	{Name: "gregor.connect.java.client.config", Type: String, Path: PathPrivate},
	{Name: "schema.registry.url", Type: List},
	{Name: "storage.aws.credentials.file", Type: String, Path: PathPrivate},
	{Name: "storage.aws.secret.access.key", Type: Password},
	{Name: "storage.aws.session.token", Type: Password},
	{Name: "storage.azure.account.key", Type: Password},
	{Name: "storage.azure.connection.string", Type: Password},
	{Name: "storage.azure.sas.token", Type: Password},
	{Name: "storage.gcs.credentials.json", Type: Password},
	{Name: "storage.gcs.credentials.path", Type: String, Path: PathPrivate},
})

// Declaration returns the property that a name sets, or nil. The properties of TLS and SASL, and those of foreignTable, are
// found after any prefix, as in registry.kafkastore.ssl.key.password.
func Declaration(name string) *Property {
	if base, ok := listenerOverride(name); ok {
		name = base
	}
	if p := Brokers.Lookup(name); p != nil {
		return p
	}

	for rest := name; rest != ""; _, rest, _ = strings.Cut(rest, ".") {
		if len(rest) > longestName {
			continue // Looking up every suffix of a long name would take quadratic time.
		}
		if p := foreignTable.Lookup(rest); p != nil {
			return p
		}
		if p := Brokers.Lookup(rest); p != nil && (strings.HasPrefix(rest, "ssl.") || strings.HasPrefix(rest, "sasl.")) {
			return p
		}
	}
	return nil
}

// MayShow reports whether a name is declared, and not as a secret. A setting that nobody has declared is thus hidden.
func MayShow(name string) bool {
	p := Declaration(name)
	for _, table := range []*Table{Topics, Groups, ClientMetrics} {
		if p == nil {
			p = table.Lookup(name)
		}
	}
	return p != nil && !p.Sensitive()
}

var wordOfName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`[A-Z]?[a-z]+|[A-Z]+`) })

// NameWords splits a name at its punctuation, digits and capitals, and returns the words in lower case.
func NameWords(name string) []string {
	words := wordOfName().FindAllString(name, -1)
	for i, word := range words {
		words[i] = strings.ToLower(word)
	}
	return words
}

// SuggestsCredential reports whether a name without a trustworthy declaration has a word for a credential. It may only add
// to what is hidden: the absence of such a word proves nothing.
func SuggestsCredential(name string) bool {
	words := NameWords(name)
	if len(words) == 0 {
		return false
	}

	// Within a name, "key" is more often that of a record, and "auth" begins a group of settings.
	last := words[len(words)-1]
	if strings.HasSuffix(last, "key") || slices.Contains([]string{"auth", "pass", "pin", "sas", "sig", "signature", "dsn"}, last) {
		return true
	}

	joined := strings.Join(words, "")
	return slices.ContainsFunc([]string{
		"password", "passwd", "pwd", "passphrase", "passcode", "secret", "token", "credential", "authorization", "cookie",
		"privatekey", "apikey", "accesskey", "accountkey", "keyfile", "connectionstring", "jaas", "userinfo",
	}, func(word string) bool { return strings.Contains(joined, word) })
}
