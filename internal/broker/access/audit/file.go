// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"errors"
	"os"
)

// File returns a Writer that appends lines to a file, and an error if that is not possible now. It opens
// the file for each write, so that a file that was renamed or removed is created again.
func File(path string) (Writer, error) {
	return func(_ context.Context, records [][]byte) error { return appendLines(path, records) }, appendLines(path, nil)
}

func appendLines(path string, records [][]byte) (err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	var lines []byte
	if info.Mode().IsRegular() && info.Size() > 0 {
		// A line that a crash or a full disk has cut short must not spoil the next.
		var last [1]byte
		if _, err := f.ReadAt(last[:], info.Size()-1); err == nil && last[0] != '\n' {
			lines = append(lines, '\n')
		}
	}
	for _, r := range records {
		lines = append(append(lines, r...), '\n')
	}
	if _, err := f.Write(lines); err != nil || !info.Mode().IsRegular() {
		return err
	}
	return f.Sync()
}
