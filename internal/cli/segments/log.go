// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka/dump"
	"gregor/internal/protocol/batch"
)

func Command(e *command.Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := command.Parent("log", "print and check log files")
	cmd.PersistentFlags().BoolVar(&c.JSON, "json", false, "print JSON, for programs")

	var records bool
	show := &cobra.Command{
		Use: "dump PATH...", Short: "print segments, indexes, snapshots and checkpoints", Args: cobra.MinimumNArgs(1),
		Long:    "Print the given files, and all files of the given partition directories.",
		Example: "  gregor log dump gregor-data/orders-0/*.log --records\n  gregor log dump gregor-data/orders-0",
		RunE: func(_ *cobra.Command, args []string) error {
			files, err := DumpFiles(e, args)
			if err != nil {
				return err
			}
			what := dump.Options{MaxBytes: dump.DefaultMaxBytes, MaxBatchSize: dump.DefaultMaxBatchSize}
			if records {
				what.Decode = dump.DecodeStrings
			}
			return dump.Files(e.Out, e.Err, what, files...)
		},
	}
	show.Flags().BoolVarP(&records, "records", "r", false, "print records as well as batches")

	verify := &cobra.Command{
		Use: "verify DIR...", Short: "check every batch of the segments in data directories", Args: cobra.MinimumNArgs(1),
		Long:    "Read every .log file under the directories and check the header, the checksum and the\nrecords of each batch, and that offsets and leader epochs rise from batch to batch.\nBytes after the last valid batch of a partition's newest segment are not damage,\nbecause a running broker writes there. The checksums of key indexes are checked too.",
		Example: "  gregor log verify gregor-data",
		RunE: func(_ *cobra.Command, args []string) error {
			var all []Damage
			for _, dir := range args {
				bad, err := VerifyDir(e, dir)
				if err != nil {
					return err
				}
				badIndexes, err := verifyKeyIndexes(dir)
				if err != nil {
					return err
				}
				all = slices.Concat(all, bad, badIndexes)
			}
			rows := [][]any{}
			for _, d := range all {
				rows = append(rows, []any{d.File, d.Position, d.Offset, d.Reason})
			}
			if len(all) == 0 {
				return c.PrintResult([]Damage{}, "every batch is valid")
			}
			if err := c.PrintTable(all, []string{"file", "position", "offset", "what"}, rows); err != nil {
				return err
			}
			return command.ExitStatus(1)
		},
	}

	cmd.AddCommand(show, verify, gapsCommand(c), acceptJournalLossCommand(c))
	return cmd
}

// DumpFiles returns the files at paths that can be printed. A named file that cannot be printed is an
// error; in a named directory it is skipped.
func DumpFiles(e *command.Env, paths []string) ([]string, error) {
	var files []string
	for _, path := range paths {
		st, err := os.Stat(path)
		if err != nil {
			return nil, err
		}
		if !st.IsDir() {
			if err := dump.CheckName(path); err != nil {
				return nil, err
			}
			files = append(files, path)
			continue
		}
		within, err := os.ReadDir(path)
		if err != nil {
			return nil, err
		}
		before := len(files)
		for _, f := range within {
			file := filepath.Join(path, f.Name())
			switch {
			case f.IsDir():
			case dump.CheckName(file) == nil:
				files = append(files, file)
			default:
				reportSkippedFile(e, file)
			}
		}
		if len(files) == before {
			return nil, fmt.Errorf("%s contains no files of a log: specify a partition's directory", path)
		}
	}
	return files, nil
}

// reportSkippedFile reports a skipped file if its name ends in .log, because it might be taken for a
// segment.
func reportSkippedFile(e *command.Env, path string) {
	if err := dump.CheckName(path); err != nil && filepath.Ext(path) == ".log" {
		fmt.Fprintln(e.Err, "skipped:", err)
	}
}

// Damage is an invalid batch in a segment.
type Damage struct {
	File     string `json:"file"`
	Position int64  `json:"position"`
	Offset   int64  `json:"offset"` // of the batch, -1 when not known
	Reason   string `json:"reason"`
}

// segmentsUnder returns the segments beneath dir in the order of their offsets, and the sum of their sizes.
func segmentsUnder(e *command.Env, dir string) (files []string, total int64, err error) {
	err = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			if errors.Is(err, fs.ErrNotExist) && path != dir {
				return nil // deleted meanwhile
			}
			return err
		}
		switch {
		case d.IsDir():
		case dump.IsSegment(path):
			if st, err := d.Info(); err == nil {
				files = append(files, path)
				total += st.Size()
			}
		default:
			reportSkippedFile(e, path)
		}
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	dump.WarnOfJournals(e.Err, files)
	if len(files) == 0 {
		return nil, 0, fmt.Errorf("there are no segments under %s: specify a data directory (log.dirs)", dir)
	}
	slices.Sort(files)
	return files, total, nil
}

// nextBase returns the base offset of the segment that follows files[i] in its replica, or -1.
func nextBase(files []string, i int) int64 {
	if i+1 == len(files) || filepath.Dir(files[i+1]) != filepath.Dir(files[i]) {
		return -1
	}
	return segmentBase(files[i+1])
}

// VerifyDir checks every segment beneath dir.
func VerifyDir(e *command.Env, dir string) ([]Damage, error) {
	files, total, err := segmentsUnder(e, dir)
	if err != nil {
		return nil, err
	}

	bar := command.ProgressBar(e, total, "checking "+dir)
	defer func() { _ = bar.Finish() }()
	var bad []Damage
	for i, f := range files {
		d, err := verifySegment(f, nextBase(files, i), bar)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return bad, err
		}
		bad = append(bad, d...)
	}
	return bad, nil
}

// hasValidBatchAfter tells whether a valid batch follows position at. Then the bytes there are damage,
// and not an incomplete write at the end of the log. It searches 4 MiB, more than the largest batch
// that brokers accept by default.
func hasValidBatchAfter(f io.ReaderAt, at int64) bool {
	b := make([]byte, 4<<20)
	n, _ := f.ReadAt(b, at)
	for b = b[:n]; len(b) > batch.HeaderSize; {
		b = b[1:]
		if v, _, err := batch.Next(b); err == nil && v.CheckCRC() == nil {
			return true
		}
	}
	return false
}

// onlyZeroesAfter tells whether only zeroes follow position at. A server writes them beyond the end of
// an active segment (gregor.zero.ahead.bytes).
func onlyZeroesAfter(f io.ReaderAt, at int64) bool {
	b := make([]byte, 64<<10)
	for {
		n, err := f.ReadAt(b, at)
		for _, c := range b[:n] {
			if c != 0 {
				return false
			}
		}
		at += int64(n)
		if err != nil {
			return errors.Is(err, io.EOF)
		}
	}
}

// checkRecords reports a batch whose checksum is right, but whose records consumers cannot read. A wrong timestamp in the
// header is no damage, because brokers go by the records.
func checkRecords(path string, at int64, v batch.View) []Damage {
	_, err := v.CheckRecords()
	if err == nil {
		return nil
	}
	reason := fmt.Sprintf("its producer sent unreadable records, and consumers must skip to offset %d: %v", v.NextOffset(), err)
	if errors.Is(err, batch.ErrTooLarge) {
		reason = "its records are too large to be checked"
	}
	return []Damage{{File: path, Position: at, Offset: v.BaseOffset(), Reason: reason}}
}

// verifySegment checks one file. It continues after a wrong checksum, but not after an invalid length,
// because the start of the next batch is unknown then. next is the base offset of the next segment, -1
// if this is the newest.
func verifySegment(path string, next int64, progress io.Writer) ([]Damage, error) {
	newest := next < 0
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return nil, err
	}

	var bad []Damage
	order := batchOrder{path: path, base: segmentBase(path), limit: next}
	// The file of a busy log ends within a batch, and the batches that are added meanwhile do not make that damage.
	atFirst := io.NewSectionReader(f, 0, st.Size())
	r := io.TeeReader(f, progress)
	head := make([]byte, batch.HeaderSize)

	for at, end := int64(0), int64(0); at < st.Size(); {
		if !newest && end == next && onlyZeroesAfter(f, at) {
			break
		}
		if st.Size()-at < batch.HeaderSize {
			if !newest || hasValidBatchAfter(atFirst, at) {
				bad = append(bad, Damage{
					File: path, Position: at, Offset: -1,
					Reason: fmt.Sprintf("%s left, which is too short for a batch", plural.Phrase(st.Size()-at, "byte is", "bytes are")),
				})
			}
			break
		}
		if _, err := io.ReadFull(r, head); err != nil {
			return bad, err
		}
		offset := int64(binary.BigEndian.Uint64(head))
		size := int64(binary.BigEndian.Uint32(head[8:])) + batch.LogOverhead
		if size < batch.HeaderSize || size > st.Size()-at {
			if !newest || hasValidBatchAfter(atFirst, at) {
				bad = append(bad, Damage{
					File: path, Position: at, Offset: offset,
					Reason: fmt.Sprintf("the batch length is %d, but only %d bytes are left in the file", size, st.Size()-at),
				})
			}
			break
		}
		whole := make([]byte, size)
		copy(whole, head)
		if _, err := io.ReadFull(r, whole[batch.HeaderSize:]); err != nil {
			return bad, err
		}
		v := batch.View(whole)
		switch {
		case v.Magic() != 2:
			bad = append(bad, Damage{
				File: path, Position: at, Offset: offset, Reason: fmt.Sprintf("batch format %d is not known", v.Magic()),
			})
		default:
			if err := v.CheckCRC(); err != nil {
				bad = append(bad, Damage{File: path, Position: at, Offset: offset, Reason: err.Error()})
			} else {
				bad = append(bad, order.check(at, v)...)
				bad = append(bad, checkRecords(path, at, v)...)
			}
		}
		end = v.NextOffset()
		at += size
	}
	return bad, nil
}
