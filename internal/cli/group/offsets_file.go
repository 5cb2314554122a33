// SPDX-License-Identifier: Apache-2.0

package group

import (
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"gregor/internal/base/bytesize"
	"gregor/internal/base/textfile"
	"gregor/internal/client"
)

// offsets has an offset for each of some partitions.
type offsets = map[client.TopicPartition]int64

// offsetsFile is what a file says of a group.
type offsetsFile struct {
	offsets   offsets
	groupType string // It is "" for a table, which does not name the type.
}

// maxOffsetsFile is several times the output of gregor group show --json for 100,000 partitions.
const maxOffsetsFile = 128 << 20

// readOffsetsFile reads the offsets that a file has for a group. The path "-" stands for stdin.
func readOffsetsFile(path string, stdin io.Reader, group string) (*offsetsFile, error) {
	in := stdin
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}

	data, err := io.ReadAll(io.LimitReader(in, maxOffsetsFile+1))
	if err != nil {
		return nil, err
	}
	if len(data) > maxOffsetsFile {
		return nil, fmt.Errorf("%s is larger than %s, which is the limit for a file of offsets", path, bytesize.Text(maxOffsetsFile))
	}

	found, err := parseOffsets(data, group)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return found, nil
}

// offsetRow is one entry of a file, as text. place names the entry in messages.
type offsetRow struct{ place, group, topic, partition, offset string }

// parseOffsets reads the JSON of gregor group show, or a table.
func parseOffsets(data []byte, group string) (*offsetsFile, error) {
	data, err := textfile.Decode(data)
	if err != nil {
		return nil, err
	}

	text := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(data))
	found := &offsetsFile{offsets: offsets{}}
	var rows []offsetRow
	if strings.HasPrefix(strings.TrimSpace(text), "{") {
		rows, found.groupType, err = jsonRows(text)
	} else {
		rows, err = tableRows(text)
	}
	if err != nil {
		return nil, err
	}
	if rows, err = rowsOfGroup(rows, group); err != nil {
		return nil, err
	}

	for _, r := range rows {
		if err := r.addTo(found.offsets); err != nil {
			return nil, fmt.Errorf("%s: %w", r.place, err)
		}
	}
	if len(found.offsets) == 0 {
		return nil, errors.New("the file has no offsets")
	}
	return found, nil
}

// rowsOfGroup takes the rows of a single group whatever its name is, because a file may be made for copying a group.
func rowsOfGroup(rows []offsetRow, group string) ([]offsetRow, error) {
	groups := map[string]bool{}
	for _, r := range rows {
		groups[r.group] = true
	}
	if len(groups) <= 1 {
		return rows, nil
	}
	if !groups[group] {
		return nil, fmt.Errorf("the file has offsets of several groups, but none of %s: %.200q", group, slices.Sorted(maps.Keys(groups)))
	}
	if i := slices.IndexFunc(rows, func(r offsetRow) bool { return r.group == "" }); i >= 0 {
		return nil, fmt.Errorf("%s: the group is missing", rows[i].place)
	}
	return slices.DeleteFunc(rows, func(r offsetRow) bool { return r.group != group }), nil
}

func (r offsetRow) addTo(found offsets) error {
	if r.topic == "" {
		return errors.New("the topic is missing")
	}
	partition, err := strconv.ParseUint(r.partition, 10, 31)
	if err != nil {
		return fmt.Errorf("the partition %.40q is not a whole number", r.partition)
	}
	if r.offset == "-1" || r.offset == "-" { // The exported group has no offset in this partition.
		return nil
	}
	offset, err := strconv.ParseUint(r.offset, 10, 63)
	if err != nil {
		return fmt.Errorf("the offset %.40q is not a whole number; write it with digits only", r.offset)
	}

	at := client.TopicPartition{Topic: r.topic, Partition: int32(partition)}
	if other, listed := found[at]; listed && other != int64(offset) {
		return fmt.Errorf("%.300s is listed twice, with the offsets %d and %d", at, other, offset)
	}
	found[at] = int64(offset)
	return nil
}

func jsonRows(text string) (rows []offsetRow, groupType string, _ error) {
	var doc struct {
		Type       string
		Partitions []struct {
			Topic                string
			Partition, Committed json.Number
		}
	}
	if err := json.Unmarshal([]byte(text), &doc); err != nil {
		return nil, "", fmt.Errorf("expected the output of gregor group show --json: %w", err)
	}

	for i, p := range doc.Partitions {
		place := fmt.Sprintf("entry %d of partitions", i+1)
		if p.Committed == "" {
			return nil, "", fmt.Errorf(`%s has no "committed"; expected the output of gregor group show --json`, place)
		}
		rows = append(rows, offsetRow{place: place, topic: p.Topic, partition: p.Partition.String(), offset: p.Committed.String()})
	}
	return rows, doc.Type, nil
}

// separators are those of tables. A space stands for any run of white space.
const separators = "\t;,| "

// tableLayout has the separator of a table, and its columns. A column that is missing is -1.
type tableLayout struct {
	separator                       rune
	group, topic, partition, offset int
	// width is the number of columns. A table whose columns are aligned with spaces has 0, because its empty cells vanish.
	width int
}

// tableRows skips the lines above a header. Without a header every line must be a row, so that no damaged row is taken for a title.
func tableRows(text string) (rows []offsetRow, _ error) {
	lines := strings.Split(text, "\n")
	var layout *tableLayout
	first := 0
	for i := 0; i < min(len(lines), maxTitleLines) && layout == nil; i++ {
		layout = headerLayout(lines[i])
		if layout != nil {
			first = i + 1
		}
	}

	for i := first; i < len(lines); i++ {
		line := lines[i]
		if strings.Trim(line, separators+`"`+"\u00a0\x1a") == "" || strings.HasPrefix(line, "#") || strings.HasPrefix(line, "sep=") {
			continue
		}

		place := fmt.Sprint("line ", i+1)
		if layout == nil {
			layout = plainLayout(line)
		}
		if layout == nil {
			return nil, fmt.Errorf("%s: expected topic,partition,offset, or a header with these names, not %.80q", place, line)
		}
		row, ok := layout.row(line)
		if !ok {
			return nil, fmt.Errorf("%s does not have the columns of the table: %.80q", place, line)
		}
		row.place = place
		rows = append(rows, row)
	}
	return rows, nil
}

// maxTitleLines is how far down a header is looked for.
const maxTitleLines = 100

// headerLayout returns nil unless the line names the columns.
func headerLayout(line string) *tableLayout {
	for _, separator := range separators {
		names := splitCells(strings.ToLower(strings.TrimPrefix(line, "#")), separator)
		column := func(wanted ...string) int {
			return slices.IndexFunc(names, func(name string) bool { return slices.Contains(wanted, name) })
		}
		l := &tableLayout{
			separator: separator, group: column("group"), topic: column("topic"), partition: column("partition"),
			offset: column("offset", "committed", "current-offset"), width: len(names),
		}
		if separator == ' ' && l.width > 4 {
			l.width = 0
		}
		if min(l.topic, l.partition, l.offset) >= 0 {
			return l
		}
	}
	return nil
}

// plainLayout is for a table without a header, whose rows are [group,]topic,partition,offset as Kafka's tools export them.
func plainLayout(line string) *tableLayout {
	for _, separator := range separators {
		cells := splitCells(line, separator)
		if n := len(withoutEmptyTail(cells)); n == 3 || n == 4 {
			return &tableLayout{separator: separator, group: n - 4, topic: n - 3, partition: n - 2, offset: n - 1, width: n}
		}
	}
	return nil
}

// row refuses additional cells, which a number such as 1,234 would give.
func (l *tableLayout) row(line string) (r offsetRow, ok bool) {
	cells := splitCells(line, l.separator)
	if len(cells) <= max(l.group, l.topic, l.partition, l.offset) || (l.width > 0 && len(withoutEmptyTail(cells)) > l.width) {
		return r, false
	}

	r = offsetRow{topic: cells[l.topic], partition: cells[l.partition], offset: cells[l.offset]}
	if l.group >= 0 {
		r.group = cells[l.group]
	}
	return r, true
}

func splitCells(line string, separator rune) []string {
	if separator == ' ' {
		return strings.Fields(line)
	}

	reader := csv.NewReader(strings.NewReader(line))
	reader.Comma, reader.LazyQuotes = separator, true
	cells, _ := reader.Read() // A line that cannot be read has too few cells.
	for i, cell := range cells {
		cells[i] = strings.Trim(strings.TrimSpace(cell), `"`)
	}
	return cells
}

func withoutEmptyTail(cells []string) []string {
	for len(cells) > 0 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	return cells
}
