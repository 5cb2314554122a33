// SPDX-License-Identifier: Apache-2.0

// Package dump prints the files of a log as kafka-dump-log does, and decodes the records of the
// internal topics for it, for the formatters of kafka-console-consumer and for the console.
// It reads any bytes: damage is an error or a warning.
package dump

import (
	"bufio"
	"fmt"
	"io"
	"math"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// Options say what Files prints.
type Options struct {
	Records         bool    // Print the records of each batch.
	Decode          Decoder // Print the records with their keys and values; nil for neither.
	IsMetadata      bool    // Print the records as those of the metadata log, whatever Decode is.
	SkipMetadata    bool    // Print records without offsets, times and sizes.
	VerifyIndexOnly bool    // Print only what is wrong with an index.
	SanityCheck     bool    // Check an index as a broker does when it starts.
	MaxBytes        int64   // How much of each log to read.
	MaxBatchSize    int64   // How much to read at the position of an index entry.
}

// The defaults of kafka-dump-log.
const (
	DefaultMaxBytes     = math.MaxInt32
	DefaultMaxBatchSize = 5 << 20
)

// Files prints files to out, and what is wrong with their content to warnings. It stops at the first
// file that cannot be read.
func Files(out, warnings io.Writer, o Options, paths ...string) error {
	WarnOfJournals(warnings, paths)
	d := &dumper{Options: o, out: bufio.NewWriterSize(out, 64<<10), warnings: warnings}
	defer d.out.Flush()
	for _, path := range paths {
		fmt.Fprintf(d.out, "Dumping %s\n", path)
		if err := d.file(path); err != nil {
			return err
		}
	}
	return nil
}

type dumper struct {
	Options
	out      *bufio.Writer
	warnings io.Writer
}

// warnf flushes the output first, so that on a terminal the warning follows what it is about.
func (d *dumper) warnf(format string, args ...any) {
	d.out.Flush()
	fmt.Fprintf(d.warnings, format+"\n", args...)
}

func (d *dumper) file(path string) error {
	switch filepath.Ext(path) {
	case ".log", ".checkpoint":
		return d.log(path)
	case ".index":
		return d.index(path)
	case ".timeindex":
		return d.timeIndex(path)
	case ".snapshot":
		return d.snapshot(path)
	case ".txnindex":
		return d.txnIndex(path)
	}
	if strings.HasSuffix(path, "-checkpoint") {
		return d.checkpoint(path)
	}
	d.warnf("Ignoring unknown file %s", path)
	return nil
}

// baseOffset is the number that a segment's files are named after.
func baseOffset(path string) (int64, error) {
	name, _, _ := strings.Cut(filepath.Base(path), ".")
	n, err := strconv.ParseInt(name, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("For input string: %q", name)
	}
	return n, nil
}

// CheckName refuses what Files does not print: files of other kinds, and those
// that have a segment's ending and not its name.
func CheckName(path string) error {
	switch ext := filepath.Ext(path); {
	case slices.Contains([]string{".log", ".index", ".timeindex"}, ext):
		if _, err := baseOffset(path); err != nil {
			return fmt.Errorf("%s is no segment: segments are named after the offset of their first record, as 00000000000000000000%s", path, ext)
		}
	case !strings.HasSuffix(path, "-checkpoint") && !slices.Contains([]string{".checkpoint", ".snapshot", ".txnindex"}, ext):
		return fmt.Errorf("%s is none of a log's files: .log, .index, .timeindex, .txnindex, .snapshot, .checkpoint, *-checkpoint", path)
	}
	return nil
}

// IsSegment is whether path is named as a segment's file of records.
func IsSegment(path string) bool { return filepath.Ext(path) == ".log" && CheckName(path) == nil }
