// SPDX-License-Identifier: Apache-2.0

// Package jaas reads the logins that Kafka's property sasl.jaas.config holds, in the form of Java's
// authentication service:
//
//	org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="...";
//
// Errors never repeat what was read, because any of it may be a password that a missing quote has
// put in the wrong place.
package jaas

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// The login modules that Kafka has.
const (
	PlainModule = "org.apache.kafka.common.security.plain.PlainLoginModule"
	ScramModule = "org.apache.kafka.common.security.scram.ScramLoginModule"
	OAuthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
	Krb5Module  = "com.sun.security.auth.module.Krb5LoginModule"
)

// userPrefix begins the options that name users of PLAIN.
const userPrefix = "user_"

// Login is one login module with its options.
type Login struct {
	Module string
	// Package fmt does not call the methods of unexported fields, but does not follow their pointers.
	options *map[string]string
}

// Username is the name by which the owner of the setting logs in.
func (l Login) Username() string { return l.Text("username") }

// Password belongs to Username.
func (l Login) Password() string { return l.Text("password") }

// Option returns another option.
func (l Login) Option(name string) (string, bool) {
	if l.options == nil {
		return "", false
	}
	v, ok := (*l.options)[name]
	return v, ok
}

// UserPassword returns the password of a user that may log in by PLAIN.
func (l Login) UserPassword(user string) (string, bool) { return l.Option(userPrefix + user) }

// String names the module only.
func (l Login) String() string { return l.Module + " [hidden]" }

// GoString names the module only.
func (l Login) GoString() string { return l.String() }

// Parse reads a setting, which has exactly one login module.
func Parse(text string) (Login, error) {
	t := tokens{text: []rune(text)}
	var found []Login
	for {
		first := t.next()
		if first.kind == end {
			break
		}
		l, err := t.login(first)
		if err != nil {
			return Login{}, fmt.Errorf("%w, at character %d", err, t.start+1)
		}
		found = append(found, l)
	}
	switch {
	case len(found) == 0:
		return Login{}, errors.New("there is no login module")
	case len(found) > 1:
		return Login{}, fmt.Errorf("there are %d login modules, and there must be one", len(found))
	}
	return found[0], nil
}

var flags = []string{"required", "requisite", "sufficient", "optional"}

// login reads a module that begins with the token first, up to its semicolon.
func (t *tokens) login(first token) (Login, error) {
	known := []string{PlainModule, ScramModule, OAuthModule, Krb5Module}
	// Some products put a prefix before the names of the classes that they contain.
	module := slices.IndexFunc(known, func(k string) bool { return first.text == k || strings.HasSuffix(first.text, "."+k) })
	if first.kind != word || module < 0 {
		return Login{}, errors.New("a login module is missing or not known; Kafka's are " + strings.Join(known, ", "))
	}
	options := map[string]string{}
	l := Login{Module: known[module], options: &options}
	if flag := t.next(); flag.kind != word || !slices.Contains(flags, strings.ToLower(flag.text)) {
		return Login{}, errors.New("the control flag after the login module is missing; use required")
	}
	for {
		key := t.next()
		switch {
		case key.kind == end:
			return Login{}, errors.New("the semicolon at the end is missing")
		case key.kind == other && key.text == ";":
			return l, nil
		case key.kind == unclosed:
			return Login{}, errUnclosed
		case key.kind != word:
			return Login{}, errors.New("the name of an option is missing")
		}
		if eq := t.next(); eq.kind != other || eq.text != "=" {
			return Login{}, errors.New("an option has no value; use name=\"value\"")
		}
		value := t.next()
		switch value.kind {
		case word:
			options[key.text] = value.text
		case unclosed:
			return Login{}, errUnclosed
		default:
			return Login{}, errors.New("the value of an option is missing, or needs quotes because it begins with a digit or a sign")
		}
	}
}

var errUnclosed = errors.New("a quote is not closed on its line")
