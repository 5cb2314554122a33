// SPDX-License-Identifier: Apache-2.0

package server

import (
	"fmt"
	"io/fs"
	"os"
	"strings"
	"syscall"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAReadOnlyDirectoryNamesTheFlag(t *testing.T) {
	t.Parallel()
	for cause, want := range map[error]bool{
		&fs.PathError{Op: "mkdir", Path: "./gregor-data", Err: syscall.EROFS}:     true,
		&fs.PathError{Op: "open", Path: "data/.lock", Err: fs.ErrPermission}:      true,
		&fs.PathError{Op: "open", Path: "tls/key.pem", Err: fs.ErrPermission}:     false,
		&fs.PathError{Op: "open", Path: "data/meta.properties", Err: syscall.EIO}: false,
		os.NewSyscallError("bind", fs.ErrPermission):                              false,
	} {
		advised := directoryAdvice(fmt.Errorf("start: %w", cause), []string{"./data"})
		assert.Equal(t, "--data-dir is named after "+cause.Error(), strings.Contains(advised.Error(), "--data-dir"), want)
	}
}
