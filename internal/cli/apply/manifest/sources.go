// SPDX-License-Identifier: Apache-2.0

package manifest

import (
	"fmt"
	"sort"
)

// Sources are the files of one run, in the order in which they were read. Their lines are numbered as if they were one
// file, so that a declaration needs only one number. Line 0 belongs to no file.
type Sources []source

type source struct {
	name        string
	linesBefore int
}

// Locate returns the file of a line, and the line's number in that file.
func (s Sources) Locate(line int) (file string, number int) {
	next := sort.Search(len(s), func(i int) bool { return s[i].linesBefore >= line })
	if next == 0 {
		return "", line
	}
	return s[next-1].name, line - s[next-1].linesBefore
}

// place returns a line as messages name it.
func (s Sources) place(line int) string {
	file, number := s.Locate(line)
	switch {
	case line == 0:
		return "--prune"
	case file == "":
		file = "the file"
	}
	return fmt.Sprintf("%s, line %d", file, number)
}

// mention returns how a message about one line refers to another.
func (s Sources) mention(line, from int) string {
	file, number := s.Locate(line)
	if own, _ := s.Locate(from); own != file {
		return s.place(line)
	}
	return fmt.Sprintf("line %d", number)
}
