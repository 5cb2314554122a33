// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path/filepath"

	"gregor/internal/base/blockdev"
	"gregor/internal/base/vfs"
)

const originalsName = "gregor-journal-originals"

// originals identifies the files that a binding ties together.
//
// A power cut can erase the last progress of a binding. A snapshot of the journal from that time then has every known commit,
// although it lacks acknowledged records. Its content cannot show that, so the log directory recognizes the snapshot as a copy.
type originals struct {
	Salt uint64 `json:"salt,string"`
	// Cache is the log directory's vfs.FS.CacheID. While it is unchanged, the progress is exact.
	Cache        string            `json:"cache"`
	LogDirectory blockdev.Identity `json:"log_directory"`
	Journal      blockdev.Identity `json:"journal"`
}

// rejects tells whether the files that a start has found may lack commits without a trace.
// If the log directory is a copy too, the operator has restored or moved the whole node.
func (o originals) rejects(found originals) bool {
	progressIsExact := o.Cache != "" && o.Cache == found.Cache
	return o.Salt == found.Salt && !progressIsExact && o.Journal.Differs(found.Journal) && !o.LogDirectory.Differs(found.LogDirectory)
}

// identify uses two files that are only ever overwritten in place while the binding is needed.
func (b Binding) identify(fsys vfs.FS, logDir, journal string) originals {
	return originals{
		Salt: b.Salt, Cache: fsys.CacheID(logDir),
		LogDirectory: identityOf(fsys, filepath.Join(logDir, progressName)),
		Journal:      identityOf(fsys, filepath.Join(journal, headName)),
	}
}

func identityOf(fsys vfs.FS, path string) blockdev.Identity {
	info, err := fsys.Stat(path)
	if err != nil {
		return nil
	}
	return blockdev.IdentityOf(path, info)
}

func (b Binding) noteOriginals(fsys vfs.FS, logDir string) error {
	content, err := json.Marshal(b.identify(fsys, logDir, b.Path))
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, filepath.Join(logDir, originalsName), content)
}

// copyProblem returns a Match.Problem for a journal that has every known commit.
func (b Binding) copyProblem(fsys vfs.FS, logDir, journal string) string {
	var noted originals
	content, err := vfs.ReadFile(fsys, filepath.Join(logDir, originalsName))
	switch {
	case errors.Is(err, fs.ErrNotExist): // The file is optional.
	case err != nil || json.Unmarshal(content, &noted) != nil:
		return "cannot be told from a copy, because the file " + originalsName + " is unreadable or damaged"
	case noted.rejects(b.identify(fsys, logDir, journal)):
		return "is a copy or is on another disk than before, and after a reboot the log directory cannot tell whether it lacks the last commits"
	}
	return ""
}
