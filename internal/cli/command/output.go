// SPDX-License-Identifier: Apache-2.0

package command

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/jedib0t/go-pretty/v6/table"
	"github.com/jedib0t/go-pretty/v6/text"
)

// PrintTable prints rows as a table, or v as JSON with --json.
func (c *Connection) PrintTable(v any, header []string, rows [][]any) error {
	c.printed = true
	if c.JSON {
		return PrintJSON(c.Env.Out, v)
	}
	t := table.NewWriter()
	t.SetStyle(table.StyleLight)
	t.Style().Options = table.OptionsNoBordersAndSeparators
	t.Style().Format.Header = text.FormatUpper
	t.Style().Box.PaddingLeft = ""
	t.Style().Box.PaddingRight = "  "
	var head table.Row
	for _, h := range header {
		head = append(head, h)
	}
	t.AppendHeader(head)
	for _, r := range rows {
		t.AppendRow(escapeRow(r))
	}
	for line := range strings.SplitSeq(t.Render(), "\n") {
		if _, err := fmt.Fprintln(c.Env.Out, strings.TrimRight(line, " ")); err != nil {
			return err
		}
	}
	return nil
}

// PrintResult prints a line, or v as JSON with --json.
func (c *Connection) PrintResult(v any, format string, args ...any) error {
	c.printed = true
	if c.JSON {
		return PrintJSON(c.Env.Out, v)
	}
	_, err := fmt.Fprintf(c.Env.Out, format+"\n", args...)
	return err
}

// PrintJSON prints one indented document.
func PrintJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetIndent("", "  ")
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
}
