// SPDX-License-Identifier: Apache-2.0

package segments

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/protocol/batch"
)

// replicaGaps describes the offsets that no batch of a replica covers.
type replicaGaps struct {
	Dir     string `json:"directory"`
	Gaps    int    `json:"gaps"`
	Offsets int64  `json:"offsets"`
	First   int64  `json:"first"` // is the lowest of those offsets
}

func gapsCommand(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "gaps DIR...", Short: "list the replicas that lack offsets between their batches", Args: cobra.MinimumNArgs(1),
		Long: "Read the batch headers of every .log file under the directories. Compaction leaves gaps.\n" +
			"In a topic that was never compacted, a gap means that this replica lacks records.",
		Example: "  gregor log gaps gregor-data",
		RunE: func(_ *cobra.Command, dirs []string) error {
			var all []replicaGaps
			for _, dir := range dirs {
				found, err := findGaps(c.Env, dir)
				if err != nil {
					return err
				}
				all = append(all, found...)
			}
			return printGaps(c, all)
		},
	}
}

func printGaps(c *command.Connection, all []replicaGaps) error {
	if len(all) == 0 {
		return c.PrintResult([]replicaGaps{}, "no replica has a gap")
	}

	var rows [][]any
	for _, g := range all {
		rows = append(rows, []any{g.Dir, g.Gaps, g.Offsets, g.First})
	}
	return c.PrintTable(all, []string{"directory", "gaps", "missing offsets", "first"}, rows)
}

func findGaps(e *command.Env, dir string) (all []replicaGaps, _ error) {
	files, _, err := segmentsUnder(e, dir)
	if err != nil {
		return nil, err
	}

	for i, file := range files {
		replica := filepath.Dir(file)
		if strings.HasSuffix(replica, "-delete") {
			continue
		}

		err := visitGaps(file, nextBase(files, i), func(first, next int64) {
			if len(all) == 0 || all[len(all)-1].Dir != replica {
				all = append(all, replicaGaps{Dir: replica, First: first})
			}
			all[len(all)-1].Gaps++
			all[len(all)-1].Offsets += next - first
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // Retention may have deleted it meanwhile.
			return nil, err
		}
	}
	return all, nil
}

// visitGaps includes the gap before the next segment, which begins at limit. That is -1 for the newest one.
func visitGaps(path string, limit int64, visit func(first, next int64)) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}

	content := io.NewSectionReader(f, 0, info.Size())
	header := make(batch.View, batch.HeaderSize)
	at, end := int64(0), segmentBase(path)
	for at+batch.HeaderSize <= info.Size() {
		if _, err := content.ReadAt(header, at); err != nil {
			return fmt.Errorf("read %s: %w", path, err)
		}
		if header.Size() < batch.HeaderSize || at+int64(header.Size()) > info.Size() {
			break
		}
		if header.BaseOffset() > end {
			visit(end, header.BaseOffset())
		}
		at += int64(header.Size())
		end = header.NextOffset()
	}

	if at < info.Size() && hasValidBatchAfter(content, at) {
		return fmt.Errorf("%s is damaged at byte %d, so its gaps are unknown. Run gregor log verify", path, at)
	}
	if limit > end {
		visit(end, limit)
	}
	return nil
}
