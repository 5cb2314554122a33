// SPDX-License-Identifier: Apache-2.0

package java

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"gregor/internal/client"
)

// Options parses arguments as joptsimple does for most of Kafka's tools:
//
//	--name value   --name=value   -name value   -n=value   --   flags without a value
//
// No abbreviations (Kafka turns them off), repeated options are kept in order,
// an option that takes an argument takes the next word whatever it looks like,
// and everything else is a positional argument.
type Options struct {
	About      string
	All        []*Option
	Positional []string // positional arguments
	given      int      // words on the command line
}

// Option is one option, and after parsing what the command line says about it.
type Option struct {
	Names        []string
	About        string
	hint         string // what the argument is, for usage; "" with takes=false
	kind         string // String, Integer or Long
	takes        bool
	optional     bool // the argument may be left out
	DefaultValue string
	hasDef       bool

	Given  bool
	Values []string
}

// String is how joptsimple names an option in messages: its names in brackets.
func (o *Option) String() string { return "[" + strings.Join(o.sorted(), ", ") + "]" }

// sorted puts short names first, as joptsimple does.
func (o *Option) sorted() []string {
	names := slices.Clone(o.Names)
	slices.SortStableFunc(names, func(a, b string) int {
		if (len(a) == 1) != (len(b) == 1) {
			return len(a) - len(b)
		}
		return strings.Compare(a, b)
	})
	return names
}

// NewOptions returns a parser that knows --help and --version.
func NewOptions(about string) *Options {
	o := &Options{About: about}
	o.Flag("help", "Say what the options are.")
	o.Flag("version", "Print the version of Kafka whose tool this is.")
	return o
}

func (o *Options) add(s *Option) *Option {
	o.All = append(o.All, s)
	return s
}

// Flag adds an option without an argument.
func (o *Options) Flag(name, about string) *Option {
	return o.add(&Option{Names: []string{name}, About: about})
}

// Text adds an option that takes a string. hint names the argument in the usage.
func (o *Options) Text(name, hint, about string) *Option {
	return o.add(&Option{Names: []string{name}, About: about, hint: hint, takes: true, kind: "String"})
}

// Integer adds an option that takes a number of 32 bits.
func (o *Options) Integer(name, hint, about string) *Option {
	return o.add(&Option{Names: []string{name}, About: about, hint: hint, takes: true, kind: "Integer"})
}

// Long adds an option that takes a number of 64 bits.
func (o *Options) Long(name, hint, about string) *Option {
	return o.add(&Option{Names: []string{name}, About: about, hint: hint, takes: true, kind: "Long"})
}

// Default sets the value of an option that is not given.
func (o *Option) Default(v string) *Option {
	o.DefaultValue = v
	o.hasDef = true
	return o
}

// OptionalValue allows the option without its argument.
func (o *Option) OptionalValue() *Option {
	o.optional = true
	return o
}

// Value is the option's one value, or its default, or "".
func (o *Option) Value() string {
	if len(o.Values) > 0 {
		return o.Values[0]
	}
	return o.DefaultValue
}

// Int is value() of an option whose kind was checked while parsing.
func (o *Option) Int() int64 {
	n, _ := strconv.ParseInt(o.Value(), 10, 64)
	return n
}

func (o *Options) find(name string) *Option {
	for _, s := range o.All {
		if slices.Contains(s.Names, name) {
			return s
		}
	}
	return nil
}

func (o *Options) has(name string) bool {
	s := o.find(name)
	return s != nil && s.Given
}

// Parse reads args; the error is the message of joptsimple's exception.
func (o *Options) Parse(args []string) error {
	if err := o.readWords(args); err != nil {
		return err
	}
	return o.checkNumbers()
}

func (o *Options) readWords(args []string) error {
	o.given = len(args)
	for i := 0; i < len(args); i++ {
		word := args[i]
		if word == "--" {
			o.Positional = append(o.Positional, args[i+1:]...)
			break
		}
		if word == "-" || !strings.HasPrefix(word, "-") {
			o.Positional = append(o.Positional, word)
			continue
		}
		s, inline, err := o.lookup(word)
		if err != nil {
			return err
		}
		s.Given = true
		last := i+1 == len(args)
		switch {
		case !s.takes:
		case inline != nil:
			s.Values = append(s.Values, *inline)
		case s.optional && (last || strings.HasPrefix(args[i+1], "-")):
		case last:
			return fmt.Errorf("Option %s requires an argument", strings.Join(s.sorted(), "/"))
		default:
			i++
			s.Values = append(s.Values, args[i])
		}
	}
	return nil
}

// lookup finds the option that a word names, and the argument that is part of the word, if there is one.
func (o *Options) lookup(word string) (s *Option, inline *string, err error) {
	name, value, hasValue := strings.Cut(strings.TrimPrefix(strings.TrimPrefix(word, "-"), "-"), "=")
	if hasValue {
		inline = &value
	}
	s = o.find(name)
	if s == nil && !strings.HasPrefix(word, "--") && name != "" {
		// joptsimple takes an unknown word with one dash for a cluster of one-letter options.
		first, size := utf8.DecodeRuneInString(name)
		if len(name) > size {
			inline = new(name[size:])
		}
		name = string(first)
		s = o.find(name)
	}
	if s == nil {
		return nil, nil, fmt.Errorf("%s is not a recognized option", name)
	}
	return s, inline, nil
}

func (o *Options) checkNumbers() error {
	for _, s := range o.All {
		bits, numeric := map[string]int{"Integer": 32, "Long": 64}[s.kind]
		if !numeric {
			continue
		}
		for _, v := range s.Values {
			if _, err := strconv.ParseInt(v, 10, bits); err != nil {
				return fmt.Errorf("Cannot parse argument '%s' of option %s", v, strings.Join(s.sorted(), "/"))
			}
		}
	}
	return nil
}

// Usage ends the tool with a message above the list of options, status 1.
func (o *Options) Usage(format string, args ...any) error {
	return &Exit{Status: 1, Text: fmt.Sprintf(format, args...), Usage: o.help}
}

// Start parses, and answers no arguments, --help and --version as Kafka's
// tools do: the first two print the usage on standard error with status 1.
func (o *Options) Start(out io.Writer, args []string) error {
	if err := o.Parse(args); err != nil {
		return o.Usage("%s", err)
	}
	return o.MaybeHelp(out)
}

// StartTersely is start for the tools that report what is wrong without the usage,
// want some options, and take each option once.
func (o *Options) StartTersely(out io.Writer, args []string, required ...*Option) error {
	if err := o.Parse(args); err != nil {
		return Failf("%s", err)
	}
	if err := o.MaybeHelp(out); err != nil {
		return err
	}
	if err := o.Require(required...); err != nil {
		return err
	}
	if err := o.CheckRepeats(); err != nil {
		return Failf("%s", err)
	}
	return nil
}

// MaybeHelp ends the tool if there are no arguments, or if they ask for help or for the version.
func (o *Options) MaybeHelp(out io.Writer) error {
	if o.given == 0 || o.has("help") {
		return o.Usage("%s", o.About)
	}
	if o.has("version") {
		fmt.Fprintln(out, client.KafkaVersion)
		return &Exit{}
	}
	return nil
}

// Require names the first option of the list that is missing.
func (o *Options) Require(list ...*Option) error {
	for _, s := range list {
		if !s.Given {
			return o.Usage("Missing required argument \"%s\"", s)
		}
	}
	return nil
}

// Exclude complains when used was given together with any of the others.
func (o *Options) Exclude(used *Option, others ...*Option) error {
	if used.Given {
		for _, s := range others {
			if s.Given {
				return o.Usage("Option \"%s\" can't be used with option \"%s\"", used, s)
			}
		}
	}
	return nil
}

// RequireOneOf wants exactly one of the list.
func (o *Options) RequireOneOf(list ...*Option) error {
	if CountGiven(list...) != 1 {
		return o.Usage("Exactly one of the following arguments is required: %s", Join(list, ", "))
	}
	return nil
}

// KeyValues reads key=value words as Kafka's parseKeyValueArgs does; a key
// without a value means the empty string.
func KeyValues(words []string) map[string]string {
	m := map[string]string{}
	for _, w := range words {
		k, v, _ := strings.Cut(w, "=")
		m[k] = v
	}
	return m
}

// ParseLazily is Parse, but returns as late what joptsimple notices only when a tool asks for a value,
// and the tool then reports in its own way: a value of the wrong type, or several values of an option
// that is not one of many.
func (o *Options) ParseLazily(args []string, many ...*Option) (late, err error) {
	if err := o.readWords(args); err != nil {
		return nil, err
	}
	if late := o.checkNumbers(); late != nil {
		return late, nil
	}
	return o.CheckRepeats(many...), nil
}

// CheckRepeats refuses a second value of any option that is not one of many.
func (o *Options) CheckRepeats(many ...*Option) error {
	for _, s := range o.All {
		if len(s.Values) > 1 && !slices.Contains(many, s) {
			return fmt.Errorf("Found multiple arguments for option %s, but you asked for only one", strings.Join(s.sorted(), "/"))
		}
	}
	return nil
}

// Remove removes options that a tool does not have. They count as not given.
func (o *Options) Remove(list ...*Option) {
	o.All = slices.DeleteFunc(o.All, func(s *Option) bool { return slices.Contains(list, s) })
}

// CountGiven returns how many of the options are on the command line.
func CountGiven(list ...*Option) int {
	n := 0
	for _, s := range list {
		if s.Given {
			n++
		}
	}
	return n
}
