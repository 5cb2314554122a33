// SPDX-License-Identifier: Apache-2.0

// Package sheet streams rows of text as files for spreadsheets, which neither run nor convert any cell.
//
// XLSX is written here instead of by a library, because an export needs only one sheet of text cells. That takes about
// a hundred lines with archive/zip and holds one row at a time, whereas the libraries model whole workbooks with their
// styles and formulas, and would add more to the binary than this feature is worth.
package sheet

import (
	"bufio"
	"encoding/csv"
	"io"
	"regexp"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"gregor/internal/base/textfile"
)

// Writer writes rows. Close completes the file and leaves the underlying writer open.
type Writer interface {
	Write(row []string) error
	Close() error
}

type csvWriter struct {
	out   *csv.Writer
	exact bool
	cells []string
}

// NewCSV returns a writer of CSV. Unless exact is set, the file has a byte order mark, and an apostrophe
// precedes each cell that a spreadsheet could run or convert.
func NewCSV(w io.Writer, exact bool) Writer {
	buffered := bufio.NewWriter(w) // Package csv adopts this buffer, and so flushes the mark too.
	if !exact {
		_, _ = buffered.WriteString(textfile.Mark)
	}
	return &csvWriter{out: csv.NewWriter(buffered), exact: exact}
}

func (c *csvWriter) Write(row []string) error {
	c.cells = c.cells[:0]
	for _, cell := range row {
		if !c.exact {
			cell = protect(cell)
		}
		c.cells = append(c.cells, cell)
	}
	return c.out.Write(c.cells)
}

func (c *csvWriter) Close() error {
	c.out.Flush()
	return c.out.Error()
}

func lazily(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

var (
	plainInteger  = lazily(`^(0|[1-9][0-9]{0,10})$`) // Excel shows longer ones with an exponent
	convertedWord = lazily(`^(?i)((true|false)\s*$|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*[-./ ]*[0-9])`)
	// Where the list separator is a semicolon or a tab, a spreadsheet starts a cell in the middle of ours.
	innerFormula = lazily(`([;\t\r\n])([ "]*[-=+@])`)
)

func protect(cell string) string {
	if strings.ContainsAny(cell, ";\t\r\n") {
		cell = innerFormula().ReplaceAllString(cell, "$1'$2")
	}
	first, _ := utf8.DecodeRuneInString(cell)
	isPlainWord := unicode.IsLetter(first) && !convertedWord().MatchString(cell)
	if cell == "" || first == '{' || first == '[' || isPlainWord || plainInteger().MatchString(cell) {
		return cell
	}
	return "'" + cell
}
