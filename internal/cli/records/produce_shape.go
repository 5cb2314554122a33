// SPDX-License-Identifier: Apache-2.0

package records

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"gregor/internal/base/jsontext"
	"gregor/internal/base/plural"
	"gregor/internal/base/textfile"
	"gregor/internal/service/recordtext"
)

// This file notices JSON whose lines are not the records that the user means: indented JSON, empty lines between objects, an
// export that is sent as values or is incomplete, and values that are taken for an export.

// inputShape is what the lines of an input have been so far.
type inputShape struct {
	hasText  bool // A line was not empty.
	hasOther bool // A line was neither empty nor a JSON object.
	skipped  int  // empty lines between objects
}

// examine takes each line, and tells whether it goes on to become a record. A flag that says what a line is turns the rules off.
func (f *inputFormat) examine(line []byte) (isRecord bool, _ error) {
	if f.shape.hasOther {
		return true, nil
	}
	line = bytes.TrimSpace(line)
	isUndeclared := !f.lines && f.separator == "" && f.valueFormat == ""

	if len(line) == 0 {
		skips := isUndeclared && f.shape.hasText && !f.tombstones && !f.encodeValues
		if skips {
			f.shape.skipped++
		}
		return !skips, nil
	}
	if isUndeclared && !f.shape.hasText && beginsLongerJSON(line) {
		return false, f.indentedJSON()
	}
	if f.lines && !f.shape.hasText && f.encoder.TimestampUnit == 0 && isReading(line) {
		return false, errReading
	}
	f.shape.hasText = true
	f.shape.hasOther = line[0] != '{' || line[len(line)-1] != '}'
	return true, nil
}

var errReading = errors.New(`it looks like a measurement, and --jsonl would send only its field "value" as the value. ` +
	"To send each line whole, leave out --jsonl. If the lines do describe records, confirm that with --timestamp-unit, " +
	"such as --timestamp-unit milliseconds")

// isReading tells whether a line has a timestamp and a number or a boolean as its value, and no field that only records have.
func isReading(line []byte) bool {
	members := membersOf(line)
	delete(members, "topic") // Messages of MQTT have it too.
	return len(members) == 2 && members["timestamp"] != nil && members["value"] != nil && !bytes.ContainsAny(members["value"][:1], `{["n`)
}

// membersOf returns nil unless a trimmed line is an object with few members. The names are in lower case.
func membersOf(line []byte) map[string][]byte {
	if !bytes.HasPrefix(line, []byte("{")) {
		return nil
	}

	members := map[string][]byte{}
	for name, value := range jsontext.Items(line) {
		if len(members) > maxExportMembers {
			return nil
		}
		members[strings.ToLower(string(jsontext.Unquote(name)))] = value
	}
	return members
}

// beginsLongerJSON takes a line that is trimmed and not empty.
func beginsLongerJSON(line []byte) bool {
	return bytes.ContainsAny(line[:1], "[{") && bytes.ContainsAny(line[len(line)-1:], "[{,") && isUnfinishedJSON(line)
}

func isUnfinishedJSON(text []byte) bool {
	s := jsontext.Scanner[[]byte]{Text: text}
	fault, ok := errors.AsType[*jsontext.SyntaxError](s.Skip())
	return ok && fault.Offset == len(text)
}

func (f *inputFormat) indentedJSON() error {
	const cause = "it begins a JSON value that has several lines, and each line would become a record. Put each value on one line " +
		"with jq -c ., or each element of an array with jq -c '.[]'. To send the input as one record, add --whole"
	if f.encodeValues {
		return errors.New(cause)
	}
	return errors.New(cause + ". To send the lines as they are, add --value-format text")
}

// formWarning takes the first line, and returns why --jsonl may be missing, or "".
func (f *inputFormat) formWarning(line []byte) string {
	if f.lines || f.valueFormat != "" {
		return ""
	}

	members := membersOf(bytes.TrimSpace(line))
	has := func(name string) bool { return members[name] != nil }
	if has("topic") && has("partition") && has("offset") && (has("value") || has("valuebase64")) {
		return "looks like an exported record, and is sent whole as a value; to send the record that it describes, add --jsonl"
	}
	return ""
}

// maxExportMembers is more than the fields of docs/formats/json-lines.md.
const maxExportMembers = 20

func (p *producer) reportSkippedLines() {
	if n := p.input.shape.skipped; n > 0 {
		fmt.Fprintf(p.Env.Err, "note: skipped %s after JSON objects; --value-format text sends every line\n",
			plural.Count(n, "empty line"))
	}
}

// tailBytes is how much of a file checkEndOfFile reads. It is even, as the characters of UTF-16 are.
const tailBytes = 1 << 20

// checkEndOfFile refuses JSON Lines whose last line shows that they are incomplete, before any record is sent. It does not move
// the position of the input. The end of a pipe cannot be seen in advance, because its writer may never stop.
func checkEndOfFile(in io.Reader) error {
	file, ok := in.(interface {
		io.ReaderAt
		io.Seeker
	})
	if !ok {
		return nil
	}
	start, end, ok := unreadRange(file)
	if !ok {
		return nil
	}

	from := max(start, end-tailBytes)
	tail := make([]byte, end-from)
	n, _ := file.ReadAt(tail, from) // The reading of the lines reports the errors of the file and of its encoding.
	tail, _ = textfile.Decode(tail[:n])

	text := bytes.TrimSpace(tail)
	lastEnd := bytes.LastIndexAny(text, "\r\n")
	last := bytes.TrimSpace(text[lastEnd+1:])
	if !bytes.HasPrefix(last, []byte("{")) || (lastEnd < 0 && from > start) {
		return nil
	}
	if !bytes.ContainsAny(tail[len(tail)-1:], "\r\n") && lastEnd >= 0 && isUnfinishedJSON(last) {
		return errors.New("the last line ends in the middle of a record, so the file is cut off; to send the other records, remove that line")
	}
	if err := recordtext.CheckComplete(last); err != nil {
		return fmt.Errorf("the last line: %w", err)
	}
	return nil
}

// unreadRange fails for a pipe or a terminal.
func unreadRange(file io.Seeker) (start, end int64, ok bool) {
	start, err := file.Seek(0, io.SeekCurrent)
	if err != nil {
		return 0, 0, false
	}
	if end, err = file.Seek(0, io.SeekEnd); err != nil {
		return 0, 0, false
	}
	_, err = file.Seek(start, io.SeekStart)
	return start, end, err == nil && end > start
}
