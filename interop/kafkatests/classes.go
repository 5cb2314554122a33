// SPDX-License-Identifier: Apache-2.0

package kafkatests

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// layout selects variants of the tests. Kafka runs many tests both with separate controllers and with combined nodes.
type layout int

const (
	firstLayout  layout = iota // every test, with separate controllers if it has both layouts
	secondLayout               // the combined nodes of the tests that have both
)

// group is a list of classes that run in one JVM.
type group struct {
	name    string
	form    string // the smallest form of the suite that runs the group
	threads int
	classes []class
}

type class struct {
	name    string
	tests   [2]int // by layout
	options []string
}

var (
	forms        = []string{"required", "short", "long"}
	classOptions = []string{"whole", "metrics", "first-variant", "latest-release"}
)

// eachLine passes the lines of a file to read, except empty lines and comments. An error names its line.
func eachLine(text string, read func(line string) error) error {
	for i, line := range strings.Split(text, "\n") {
		line = strings.TrimRight(line, " \r")
		if line == "" || line[0] == '#' {
			continue
		}
		if err := read(line); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	return nil
}

// parseGroups reads classes.txt.
func parseGroups(text string) ([]group, error) {
	var groups []group
	seen := map[string]bool{}
	err := eachLine(text, func(line string) error {
		words := strings.Fields(line)
		if len(words) < 3 {
			return errors.New("want a group with its form and threads, or a class with two numbers of tests")
		}
		if seen[words[0]] {
			return fmt.Errorf("%s is listed twice", words[0])
		}
		seen[words[0]] = true

		if line[0] == '[' {
			g, err := parseGroup(words)
			groups = append(groups, g)
			return err
		}
		if len(groups) == 0 {
			return errors.New("the class is in no group")
		}
		c, err := parseClass(words)
		last := &groups[len(groups)-1]
		last.classes = append(last.classes, c)
		return err
	})
	return groups, err
}

func parseGroup(words []string) (group, error) {
	threads, err := strconv.Atoi(words[2])
	if err != nil || threads < 1 || len(words) > 3 || !slices.Contains(forms, words[1]) {
		return group{}, fmt.Errorf("want [NAME], one of %v, and a number of threads", forms)
	}
	return group{name: strings.Trim(words[0], "[]"), form: words[1], threads: threads}, nil
}

func parseClass(words []string) (class, error) {
	c := class{name: words[0], options: words[3:]}
	for i := range c.tests {
		n, err := strconv.Atoi(words[1+i])
		if err != nil || n < 0 {
			return c, fmt.Errorf("%s is no number of tests", words[1+i])
		}
		c.tests[i] = n
	}
	if c.tests[firstLayout] == 0 {
		return c, errors.New("a class needs at least one test")
	}

	for _, option := range c.options {
		if !slices.Contains(classOptions, option) {
			return c, fmt.Errorf("%s is none of the options %v", option, classOptions)
		}
	}
	return c, nil
}
