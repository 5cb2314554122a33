// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"gregor/connect"
	"gregor/connect/internal/remote"
)

const titleAdvice = "if titles precede the header, set csv.skip.lines"

// CSVSettings defines the settings of [CSV], apart from those of [SchemaSettings] and the encoding.
func CSVSettings() []connect.Setting {
	const group = "CSV"
	return slices.Concat([]connect.Setting{
		{Name: "csv.first.row.as.header", Group: group, Type: connect.SettingBoolean, Default: "false", Importance: "HIGH", Doc: "Whether the first row names the columns."},
		{Name: "csv.skip.lines", Group: group, Type: connect.SettingInt, Default: "0", Check: connect.AtLeast(0), Doc: "Lines before the header or the first row. A sep= line counts as one."},
		{Name: "csv.separator.char", Group: group, Default: "44", Check: checkCharacter, Doc: "The number of the character between cells: 44 for a comma, 59 for a semicolon, 9 for a tab, 0 for none. A first line such as sep=; overrides it."},
		{Name: "csv.quote.char", Group: group, Default: "34", Check: checkCharacter, Doc: "The number of the character around cells; 0 for none."},
		{Name: "csv.escape.char", Group: group, Check: checkCharacter, Doc: "The number of the character that escapes a quote, a separator and itself: 92 for a backslash, 0 for none. By default a file is refused where a backslash could be either."},
		{Name: "csv.rfc.4180.parser.enabled", Group: group, Type: connect.SettingBoolean, Default: "false", Doc: "There is no escape character, as in the files of spreadsheets."},
		{Name: "csv.null.field.indicator", Group: group, Default: "NEITHER", OneOf: []string{"EMPTY_SEPARATORS", "EMPTY_QUOTES", "BOTH", "NEITHER"}, Doc: "Which empty cells of a string field are null: those without quotes, those with quotes, all or none."},
		{Name: "csv.case.sensitive.field.names", Group: group, Type: connect.SettingBoolean, Default: "false", Doc: "Whether a column must have the case of its field in value.schema."},
		{Name: "csv.ignore.leading.whitespace", Group: group, Type: connect.SettingBoolean, Default: "true", Importance: "LOW", Doc: "Whether white space may precede an opening quote."},
		{Name: "csv.keep.carriage.return", Group: group, Type: connect.SettingBoolean, Default: "false", Importance: "LOW", Doc: "Keep CR and CRLF inside quotes, instead of turning them into LF."},
		{Name: "gregor.csv.strict.titles", Group: group, Type: connect.SettingBoolean, Default: "true", Importance: "LOW", Doc: "Refuse a file whose first line looks like a title, even if that line is as wide as the table."},
		{Name: "gregor.csv.decimal.comma", Group: group, Type: connect.SettingBoolean, Default: "false", Doc: "The floats and decimals of value.schema are written as 1,5. A point is then refused."},
		remote.Refused("csv.strict.quotes", "it would drop all text outside quotes; leave it out, and such text is kept or reported", "false"),
		remote.Refused("csv.ignore.quotations", "set csv.quote.char=0 to read quotes as text", "false"),
	}, remote.Ignored("csv.verify.reader"))
}

func checkCharacter(number string) error {
	code := connect.Config{"": number}.Int("")
	if connect.Between(0, utf8.MaxRune)(number) != nil || code == '\n' || code == '\r' || !utf8.ValidRune(rune(code)) {
		return errors.New("must be the number of a character, such as 44 for a comma, 59 for a semicolon, 9 for a tab or 124 for |")
	}
	return nil
}

func character(c connect.Config, setting string) string {
	if c.Int(setting) == 0 {
		return ""
	}
	return string(rune(c.Int(setting)))
}

func newDialect(c connect.Config) (dialect, error) {
	d := dialect{
		separator: character(c, "csv.separator.char"), quote: character(c, "csv.quote.char"), escape: character(c, "csv.escape.char"),
		trimsToQuote: c.Bool("csv.ignore.leading.whitespace"), keepsCR: c.Bool("csv.keep.carriage.return"),
	}
	switch {
	case !c.Has("csv.separator.char") || !c.Has("csv.quote.char"):
		return d, connect.InvalidSetting("csv.separator.char", "neither it nor csv.quote.char may be blank; a tab is 9, and 0 is no character")
	case c.Bool("csv.rfc.4180.parser.enabled") || d.separator == "" || (d.escape != "" && d.escape == d.quote):
		d.escape = ""
	case !c.Has("csv.escape.char") && d.separator != `\` && d.quote != `\`:
		d.escape, d.unsureOfEscape = `\`, true
	}
	if d.separator != "" && (d.separator == d.quote || d.separator == d.escape) {
		return d, connect.InvalidSetting("csv.separator.char", "must differ from csv.quote.char and csv.escape.char")
	}
	return d, nil
}

// csvOptions are the same for all files.
type csvOptions struct {
	schemas                     *schemas
	skipLines                   int
	hasHeader, caseSensitive    bool
	nullIfQuoted, nullIfNoQuote bool
	refusesWideTitles           bool
}

// CSV returns the format in which each row of a table is a struct.
func CSV(c connect.Config) (Format, error) {
	d, err := newDialect(c)
	if err != nil {
		return nil, err
	}
	s, err := newSchemas(c)
	if err != nil {
		return nil, err
	}
	nulls := c.String("csv.null.field.indicator")
	o := csvOptions{
		schemas: s, skipLines: c.Int("csv.skip.lines"),
		hasHeader: c.Bool("csv.first.row.as.header"), caseSensitive: c.Bool("csv.case.sensitive.field.names"),
		nullIfQuoted: nulls == "BOTH" || nulls == "EMPTY_QUOTES", nullIfNoQuote: nulls == "BOTH" || nulls == "EMPTY_SEPARATORS",
		refusesWideTitles: c.Bool("gregor.csv.strict.titles"),
	}
	l := newLimits(c, "csv.file.charset")
	return func(text io.Reader) Reader {
		return &csvReader{csvOptions: o, parser: csvParser{dialect: d, lines: newLineReader(text, l)}}
	}, nil
}

type csvReader struct {
	csvOptions
	doubts
	parser  csvParser
	columns *columns // nil before the first record
	rows    int

	// ahead has the records that were parsed but not yet returned, and aheadErr is the error that follows them.
	ahead    []csvRecord
	aheadErr error
}

// begin finds the columns of the file.
func (r *csvReader) begin() error {
	first, err := r.record()
	if err != nil {
		return err
	}
	if r.columns, err = r.columnsOf(first); err != nil {
		return fmt.Errorf("line %d: %w", first.line, err)
	}

	// A given schema does not take its columns from a title.
	if r.schemas.given == nil {
		first.cells = slices.Clone(first.cells)
		r.readAhead()
		if err := r.columns.checkTitles(first.line, r.ahead); err != nil {
			return err
		}
		if err := r.checkLaterHeader(first); err != nil {
			return err
		}
	}

	if !r.hasHeader {
		r.ahead = slices.Insert(r.ahead, 0, first)
	}
	return nil
}

func (r *csvReader) Next() (Row, error) {
	if r.columns == nil {
		if err := r.begin(); err != nil {
			return Row{}, err
		}
	}

	record, err := r.nextRecord()
	if err != nil {
		return Row{}, err
	}
	if err := r.columns.checkUnnamed(record); err != nil {
		return Row{}, err
	}

	r.rows++
	row, err := r.convert(record)
	if err != nil {
		row = badRow(record.text, err)
	} else {
		r.observe(record)
	}
	row.Unterminated = record.unterminated
	return row, nil
}

// record returns the next record that is not blank. Spreadsheets save an empty row as separators alone.
func (r *csvReader) record() (csvRecord, error) {
	for lines := r.parser.lines; ; {
		l, err := lines.line()
		if err != nil {
			return csvRecord{}, err
		}
		if separator := declaredSeparator(l.text); separator != "" && lines.number == 1 {
			r.parser.separator = separator
			continue
		}
		const endOfFileInDOS = "\x1a"
		if lines.number <= r.skipLines || l.text == endOfFileInDOS {
			continue
		}
		record, err := r.parser.parse(l)
		if err != nil || slices.ContainsFunc(record.cells, hasContent) {
			return record, err
		}
	}
}

func hasContent(c cell) bool { return !c.isBlank() }

// declaredSeparator reads the line by which Excel is told a separator.
func declaredSeparator(line string) string {
	const prefix = "sep="
	line = strings.Trim(line, `"`)
	if len(line) <= len(prefix) || !strings.EqualFold(line[:len(prefix)], prefix) || utf8.RuneCountInString(line) != len(prefix)+1 {
		return ""
	}
	return line[len(prefix):]
}

func (r *csvReader) convert(record csvRecord) (Row, error) {
	if err := r.checkCells(record); err != nil {
		return Row{}, err
	}
	shape := r.columns.shape
	value := connect.NewStruct(shape.value)
	for i, field := range shape.value.Fields {
		column := r.columns.ofField[i]
		if column < 0 {
			value.Values[i] = field.Schema.Default
			continue
		}
		c := record.cells[column]
		if r.columns.spaced && column > 0 && !c.quoted {
			c.text = strings.TrimPrefix(c.text, " ")
		}
		var err error
		if value.Values[i], err = r.valueOf(field.Schema, c); err != nil {
			return Row{}, fmt.Errorf("line %d, column %d (%s): %w", record.line, column+1, field.Name, err)
		}
	}
	row, err := shape.row(value, len(record.text))
	if err != nil {
		return Row{}, fmt.Errorf("line %d: %w", record.line, err)
	}
	return row, nil
}

func (r *csvReader) checkCells(record csvRecord) error {
	if record.err != nil {
		return record.err
	}
	count, want := len(record.cells), r.columns.count
	if !r.columns.fits(record) {
		advice := "a cell that contains a separator needs quotes"
		if r.hasHeader && (r.rows == 1 || want == 1) {
			advice = titleAdvice
		} else if count < want {
			advice = "remove lines that are not rows, such as totals"
		}
		return fmt.Errorf("line %d: the number of columns is %d instead of %d; %s", record.line, count, want, advice)
	}
	if r.columns.isHeader(record) {
		return fmt.Errorf("line %d repeats the header; do not join files with their headers", record.line)
	}
	return nil
}

func (r *csvReader) valueOf(s *connect.Schema, c cell) (any, error) {
	if c.text == "" && ((c.quoted && r.nullIfQuoted) || (!c.quoted && r.nullIfNoQuote)) {
		return null(s)
	}
	return r.schemas.parser.fromText(s, c.text)
}
