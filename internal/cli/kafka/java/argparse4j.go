// SPDX-License-Identifier: Apache-2.0

package java

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
)

// Arguments parses as argparse4j does for the other half of Kafka's tools:
// options with one or two names, subcommands, groups of which one may be
// given, unambiguous prefixes of long names, -h on every level. Help goes to
// standard output with status 0, complaints to standard error with status 1.
type Arguments struct {
	prog   string
	text   string
	args   []*Argument
	groups []choiceGroup
	subs   []*Arguments
	Name   string // of a subcommand
}

// choiceGroup is options of which at most one may be given, or exactly one.
type choiceGroup struct {
	args []*Argument
	must bool
}

// Argument is one option. The methods that define it return it, so that their calls can be chained.
type Argument struct {
	names  []string // empty for a positional
	dest   string
	help   string
	must   bool
	flag   bool
	many   bool // repeated options are collected
	nargs  bool // takes one or more words
	kind   string
	bits   int // of an integer, if it has fewer than 64
	byDef  string
	hasDef bool
	choice []string
}

// NewArguments returns the parser of a program.
func NewArguments(prog, text string) *Arguments { return &Arguments{prog: prog, text: text} }

// Sub adds a subcommand. Its name becomes the value of "command".
func (a *Arguments) Sub(name, help string) *Arguments {
	s := &Arguments{prog: a.prog + " " + name, text: help, Name: name}
	a.subs = append(a.subs, s)
	return s
}

func (a *Arguments) add(names []string) *Argument {
	x := &Argument{names: names}
	for _, n := range names {
		if strings.HasPrefix(n, "--") && x.dest == "" {
			x.dest = strings.ReplaceAll(strings.TrimPrefix(n, "--"), "-", "_")
		}
	}
	a.args = append(a.args, x)
	return x
}

// Store adds an option with a value. The last value counts.
func (a *Arguments) Store(names ...string) *Argument { return a.add(names) }

// Toggle adds an option without a value.
func (a *Arguments) Toggle(names ...string) *Argument {
	x := a.add(names)
	x.flag = true
	return x
}

// Collect adds an option that may be repeated.
func (a *Arguments) Collect(names ...string) *Argument {
	x := a.add(names)
	x.many = true
	return x
}

// Exclusive allows at most one of the options.
func (a *Arguments) Exclusive(list ...*Argument) {
	a.groups = append(a.groups, choiceGroup{args: list})
}

// RequireOneOf requires exactly one of the options.
func (a *Arguments) RequireOneOf(list ...*Argument) {
	a.groups = append(a.groups, choiceGroup{args: list, must: true})
}

// Dest sets the key of the value. By default it is the long name, with underscores for dashes.
func (x *Argument) Dest(dest string) *Argument {
	x.dest = dest
	return x
}

// Required makes the option mandatory.
func (x *Argument) Required() *Argument {
	x.must = true
	return x
}

// Help sets the text for --help.
func (x *Argument) Help(text string) *Argument {
	x.help = text
	return x
}

// Default sets the value of an option that is not given.
func (x *Argument) Default(value string) *Argument {
	x.byDef = value
	x.hasDef = true
	return x
}

// Words lets the option take one or more words.
func (x *Argument) Words() *Argument {
	x.nargs = true
	return x
}

// Integer requires what Java's tool reads as an Integer.
// Differs from Kafka: it takes 64 bits, since counts and durations work with them. See Bits.
func (x *Argument) Integer() *Argument {
	x.kind = "number"
	return x
}

// Bits limits an Integer to the size of the field that it is sent in, where a larger one would name something else.
func (x *Argument) Bits(n int) *Argument {
	x.bits = n
	return x
}

// Long requires what Java's tool reads as a Long.
func (x *Argument) Long() *Argument {
	x.kind = "long"
	return x
}

// Double requires what Java's tool reads as a Double.
func (x *Argument) Double() *Argument {
	x.kind = "real"
	return x
}

// OneOf allows only the listed values.
func (x *Argument) OneOf(list ...string) *Argument {
	x.choice = list
	return x
}

// String returns the names of the option as messages have them.
func (x *Argument) String() string { return strings.Join(x.names, "/") }

// Namespace is what was given, by destination.
type Namespace struct {
	values map[string][]string
	given  map[string]bool
}

// Get returns the last value or the default, and otherwise "".
func (n *Namespace) Get(dest string) string {
	if v := n.values[dest]; len(v) > 0 {
		return v[len(v)-1]
	}
	return ""
}

// List returns all values.
func (n *Namespace) List(dest string) []string { return n.values[dest] }

// Has reports whether the option is on the command line.
func (n *Namespace) Has(dest string) bool { return n.given[dest] }

// On returns the value of a toggle.
func (n *Namespace) On(dest string) bool { return n.Get(dest) == "true" }

// Int returns a number that the parser has checked, or 0 if there is none.
func (n *Namespace) Int(dest string) int64 {
	v, _ := strconv.ParseInt(n.Get(dest), 10, 64)
	return v
}

// Parse reads a command line. After --help, which it prints to out, the error is an Exit with status 0.
func (a *Arguments) Parse(out io.Writer, words []string) (*Namespace, error) {
	ns := &Namespace{values: map[string][]string{}, given: map[string]bool{}}
	return ns, a.into(out, words, ns)
}

// Errorf ends the tool with the usage and a message.
func (a *Arguments) Errorf(format string, args ...any) error {
	return &Exit{Status: 1, Text: a.usageLine() + "\n" + a.prog + ": error: " + fmt.Sprintf(format, args...)}
}

func (a *Arguments) match(name string) (*Argument, error) {
	var hits []*Argument
	for _, x := range a.args {
		for _, n := range x.names {
			if n == name {
				return x, nil
			}
			if strings.HasPrefix(name, "--") && len(name) > 2 && strings.HasPrefix(n, name) && !slices.Contains(hits, x) {
				hits = append(hits, x)
			}
		}
	}
	if len(hits) > 1 {
		return nil, a.Errorf("ambiguous option: %s could match several", name)
	}
	if len(hits) == 1 {
		return hits[0], nil
	}
	return nil, nil
}

// command finds a subcommand by its name or the beginning of it.
func (a *Arguments) command(word string) (*Arguments, error) {
	var all, begin []string
	var found *Arguments
	for _, s := range a.subs {
		if s.Name == word {
			return s, nil
		}
		all = append(all, "'"+s.Name+"'")
		if strings.HasPrefix(s.Name, word) {
			begin = append(begin, s.Name)
			found = s
		}
	}
	switch len(begin) {
	case 0:
		return nil, a.Errorf("invalid choice: '%s' (choose from %s)", word, strings.Join(all, ", "))
	case 1:
		return found, nil
	}
	return nil, a.Errorf("ambiguous command: %s could match %s", word, strings.Join(begin, ", "))
}

func (a *Arguments) into(out io.Writer, words []string, ns *Namespace) error {
	for _, x := range a.args {
		if x.hasDef {
			ns.values[x.dest] = []string{x.byDef}
		} else if x.flag {
			ns.values[x.dest] = []string{"false"}
		}
	}

	seen := map[*Argument]bool{}
	for len(words) > 0 {
		word := words[0]
		words = words[1:]
		if word == "-h" || word == "--help" {
			a.help(out)
			return &Exit{}
		}
		if !strings.HasPrefix(word, "-") || word == "-" {
			return a.intoSubcommand(out, word, words, seen, ns)
		}

		x, values, err := a.lookup(word)
		if err != nil {
			return err
		}
		if err := a.checkExclusive(x, seen); err != nil {
			return err
		}
		if x.flag {
			// Differs from Kafka: it refuses every value of a toggle. Scripts may rely on --dry-run=true here.
			if values != nil && slices.Contains([]string{"false", "f", "no", "n", "off", "0"}, strings.ToLower(values[0])) {
				return a.Errorf("argument %s: ignore implicit argument '%s'", x, values[0])
			}
			values = []string{"true"}
		} else if values == nil {
			values, words = x.takeValues(words)
		}
		if err := a.checkValues(x, values); err != nil {
			return err
		}

		if !seen[x] || !x.many {
			ns.values[x.dest] = nil
		}
		ns.values[x.dest] = append(ns.values[x.dest], values...)
		ns.given[x.dest] = true
		seen[x] = true
	}

	if len(a.subs) > 0 {
		return a.Errorf("too few arguments")
	}
	return a.checkRequired(seen)
}

// intoSubcommand leaves the rest of the words to the subcommand that name stands for.
func (a *Arguments) intoSubcommand(out io.Writer, name string, rest []string, seen map[*Argument]bool, ns *Namespace) error {
	if len(a.subs) == 0 {
		return a.Errorf("unrecognized arguments: '%s'", name)
	}
	s, err := a.command(name)
	if err != nil {
		return err
	}
	ns.values["command"] = []string{s.Name}
	if err := a.checkRequired(seen); err != nil {
		return err
	}
	return s.into(out, rest, ns)
}

// lookup finds the option that a word names, and the value that is part of the word, as in --id=1 and -i1.
func (a *Arguments) lookup(word string) (x *Argument, inline []string, err error) {
	name, value, hasValue := strings.Cut(word, "=")
	x, err = a.match(name)
	if err != nil {
		return nil, nil, err
	}
	if x == nil && !strings.HasPrefix(word, "--") && len(word) > 2 {
		x, _ = a.match(word[:2]) // Only long names can be ambiguous.
		value = strings.TrimPrefix(word[2:], "=")
		hasValue = true
	}
	switch {
	case x == nil:
		return nil, nil, a.Errorf("unrecognized arguments: '%s'", word)
	case hasValue:
		return x, []string{value}, nil
	}
	return x, nil, nil
}

// takeValues splits the option's values from the words that follow it. A negative number is a value.
func (x *Argument) takeValues(words []string) (values, rest []string) {
	n := 0
	for n < len(words) && (n == 0 || x.nargs) {
		if strings.HasPrefix(words[n], "-") && words[n] != "-" && !isNumber(words[n]) {
			break
		}
		n++
	}
	return words[:n], words[n:]
}

func (a *Arguments) checkExclusive(x *Argument, seen map[*Argument]bool) error {
	for _, g := range a.groups {
		if !slices.Contains(g.args, x) {
			continue
		}
		for _, other := range g.args {
			if other != x && seen[other] {
				return a.Errorf("argument %s: not allowed with argument %s", x, other)
			}
		}
	}
	return nil
}

func (a *Arguments) checkValues(x *Argument, values []string) error {
	if len(values) == 0 && x.nargs {
		return a.Errorf("argument %s: expected at least one argument", x)
	}
	if len(values) == 0 {
		return a.Errorf("argument %s: expected one argument", x)
	}
	for _, v := range values {
		switch {
		case x.kind == "number" && !isInteger(v, 64):
			return a.Errorf("argument %s: could not convert '%s' to Integer (32 bits)", x, v)
		case x.bits > 0 && !isInteger(v, x.bits):
			return a.Errorf("argument %s: could not convert '%s' to Integer (%d bits)", x, v, x.bits)
		case x.kind == "long" && !isInteger(v, 64):
			return a.Errorf("argument %s: could not convert '%s' to Long", x, v)
		case x.kind == "real" && !isNumber(v):
			return a.Errorf("argument %s: could not convert '%s' to Double", x, v)
		case len(x.choice) > 0 && !slices.Contains(x.choice, v):
			return a.Errorf("argument %s: invalid choice: '%s' (choose from {%s})", x, v, strings.Join(x.choice, ","))
		}
	}
	return nil
}

func isInteger(s string, bits int) bool {
	_, err := strconv.ParseInt(s, 10, bits)
	return err == nil
}

func isNumber(s string) bool {
	_, err := strconv.ParseFloat(s, 64)
	return err == nil
}

func (a *Arguments) checkRequired(seen map[*Argument]bool) error {
	for _, x := range a.args {
		if x.must && !seen[x] {
			return a.Errorf("argument %s is required", x)
		}
	}
	for _, g := range a.groups {
		if !g.must || slices.ContainsFunc(g.args, func(x *Argument) bool { return seen[x] }) {
			continue
		}
		var names []string
		for _, x := range g.args {
			names = append(names, x.names[0])
		}
		return a.Errorf("one of the arguments %s is required", strings.Join(names, " "))
	}
	return nil
}

// ParseHelpIsError parses for the tools of which Kafka's end with status 1 after
// --help.
func (a *Arguments) ParseHelpIsError(out io.Writer, args []string) (*Namespace, error) {
	ns, err := a.Parse(out, args)
	if quit := (*Exit)(nil); errors.As(err, &quit) && quit.Status == 0 {
		return ns, &Exit{Status: 1}
	}
	return ns, err
}

// ParseEmptyIsHelp is parseHelpIsError for the tools that answer no arguments at all with
// their help, on standard output and with status 0.
func (a *Arguments) ParseEmptyIsHelp(out io.Writer, args []string) (*Namespace, error) {
	if len(args) == 0 {
		a.help(out)
		return nil, &Exit{}
	}
	return a.ParseHelpIsError(out, args)
}
