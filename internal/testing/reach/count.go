// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"io"
	"io/fs"
	"strings"

	"gregor/internal/testing/overlay"
)

// branch is a rare branch of the product. Its text occurs once in the file, and ends where the branch begins.
type branch struct{ name, file, text string }

// position is a place in a file. Lines and columns count from 1, and columns in bytes.
type position struct{ line, column int }

func (p position) before(q position) bool {
	return p.line < q.line || (p.line == q.line && p.column < q.column)
}

func (b branch) locate(root fs.FS) (position, error) {
	content, err := fs.ReadFile(root, b.file)
	if err != nil {
		return position{}, err
	}
	at, err := overlay.FindOnce(b.file, string(content), b.text)
	if err != nil {
		return position{}, fmt.Errorf("branch %q: %w", b.name, err)
	}

	body := strings.TrimLeft(string(content[at+len(b.text):]), " \t\n")
	head := string(content[:len(content)-len(body)])
	return position{strings.Count(head, "\n") + 1, len(head) - strings.LastIndex(head, "\n")}, nil
}

// count returns how often the block at a position has run. A profile of several runs lists a block several times.
func count(profile, file string, at position) (total int64, _ error) {
	for line := range strings.Lines(profile) {
		block, ok := strings.CutPrefix(line, "gregor/"+file+":")
		if !ok {
			continue
		}

		var from, upTo position
		var statements, runs int64
		_, err := fmt.Sscanf(block, "%d.%d,%d.%d %d %d", &from.line, &from.column, &upTo.line, &upTo.column, &statements, &runs)
		if err != nil {
			return 0, fmt.Errorf("line %q of the profile: %w", line, err)
		}
		if !at.before(from) && at.before(upTo) {
			total += runs
		}
	}
	return total, nil
}

func countBranches(root fs.FS, branches []branch, profile string, out io.Writer) error {
	var missed []string
	for _, b := range branches {
		at, err := b.locate(root)
		if err != nil {
			return err
		}
		runs, err := count(profile, b.file, at)
		if err != nil {
			return err
		}

		fmt.Fprintf(out, "%10d  %s (%s:%d)\n", runs, b.name, b.file, at.line)
		if runs == 0 {
			missed = append(missed, b.name)
		}
	}

	if len(missed) > 0 {
		return fmt.Errorf("never reached: %s", strings.Join(missed, "; "))
	}
	return nil
}
