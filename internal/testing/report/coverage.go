// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
)

const (
	modulePrefix   = "gregor/"
	minimumPercent = 80
)

type coverage struct{ covered, statements int }

func (c coverage) percent() float64 { return 100 * float64(c.covered) / float64(c.statements) }

// readProfile returns the coverage by package. With -coverpkg a block is listed once for each test program that links
// it, and it is covered if any of them has run it.
func readProfile(profile io.Reader) (map[string]coverage, error) {
	isCovered := map[string]bool{} // by a block's place and its number of statements
	lines := bufio.NewScanner(profile)
	for lines.Scan() {
		line := lines.Text()
		if strings.HasPrefix(line, "mode:") {
			continue
		}
		block, count := cutLastWord(line)
		isCovered[block] = isCovered[block] || count != "0"
	}
	packages := map[string]coverage{}
	for block, covered := range isCovered {
		place, number := cutLastWord(block)
		statements, err := strconv.Atoi(number)
		if err != nil {
			return nil, fmt.Errorf("block %q of the profile: %w", block, err)
		}
		if statements == 0 {
			continue
		}
		name := strings.TrimPrefix(path.Dir(place), modulePrefix)
		c := packages[name]
		c.statements += statements
		if covered {
			c.covered += statements
		}
		packages[name] = c
	}
	return packages, lines.Err()
}

func cutLastWord(text string) (before, word string) {
	i := strings.LastIndexByte(text, ' ')
	return text[:max(i, 0)], text[i+1:]
}

// reportCoverage prints a table, and returns an error for each package of the list that has too little coverage.
func reportCoverage(profile io.Reader, out io.Writer, list string) error {
	packages, err := readProfile(profile)
	if err != nil {
		return err
	}
	fmt.Fprintln(out, "coverage  statements  package")
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		c := packages[name]
		fmt.Fprintf(out, "%6.1f %%  %10d  %s\n", c.percent(), c.statements, name)
	}
	var errs []error
	for line := range strings.Lines(list) {
		name := strings.TrimSpace(line)
		if name == "" || strings.HasPrefix(name, "#") {
			continue
		}
		c, found := packages[name]
		if !found {
			errs = append(errs, fmt.Errorf("%s is listed, but is not in the profile", name))
		} else if c.percent() < minimumPercent {
			errs = append(errs, fmt.Errorf("%s has %d of %d statements covered, want %d %%", name, c.covered, c.statements, minimumPercent))
		}
	}
	return errors.Join(errs...)
}
