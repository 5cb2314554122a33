// SPDX-License-Identifier: Apache-2.0

package rows

import (
	"fmt"
	"slices"
)

// These bound the start of a file in which titles are recognised.
const (
	sampleRecords = 100
	sampleBytes   = 64 << 10
)

// readAhead fills r.ahead with the records that follow the first one.
func (r *csvReader) readAhead() {
	for size := 0; len(r.ahead) < sampleRecords && size < sampleBytes; {
		record, err := r.record()
		if err != nil {
			r.aheadErr = err
			return
		}

		record.cells = slices.Clone(record.cells)
		r.ahead = append(r.ahead, record)
		size += len(record.text)
	}
}

// nextRecord yields what was read ahead, and then the rest of the file.
func (r *csvReader) nextRecord() (csvRecord, error) {
	if len(r.ahead) > 0 {
		record := r.ahead[0]
		r.ahead = r.ahead[1:]
		return record, nil
	}
	if r.aheadErr != nil {
		return csvRecord{}, r.aheadErr
	}
	return r.record()
}

// checkTitles refuses a file in which most of the sample is one table of another width than the first record has. If that were
// left to the rows, errors.tolerance=all would skip the table, and send further titles and footnotes as its records.
func (c *columns) checkTitles(firstLine int, sample []csvRecord) error {
	run := 0
	for i, record := range sample {
		switch {
		case c.fits(record) || len(record.cells) == 1: // Lines of one cell are notes, and not a table.
			run = 0
		case run > 0 && len(record.cells) == len(sample[i-1].cells):
			run++
		default:
			run = 1
		}

		if run > max(1, len(sample)/2) {
			start := sample[i+1-run].line
			return fmt.Errorf("line %d sets the number of columns to %d, but the rows from line %d on have %d; "+
				"if titles precede them, set csv.skip.lines=%d", firstLine, c.count, start, len(record.cells), start-1)
		}
	}
	return nil
}
