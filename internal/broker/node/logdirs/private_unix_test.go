// SPDX-License-Identifier: Apache-2.0

//go:build unix

package logdirs

import (
	"os"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestOnlyASecuredNodeCreatesPrivateDirectories(t *testing.T) {
	t.Chdir(t.TempDir())
	assert.NoError(t, vfs.OS().MkdirAll("existing")) // Its mode depends on the umask.
	mode := func(dir string) os.FileMode { return assert.Must(os.Stat(dir)).Mode().Perm() }
	ordinary := mode("existing")

	for _, settings := range [][]string{
		{"log.dirs=open"},
		{"log.dirs=parent/new,existing", "metadata.log.dir=meta", "gregor.journal.dir=journal",
			"authorizer.class.name=" + config.StandardAuthorizer},
	} {
		assert.NoError(t, assert.Must(open(t, vfs.OS(), "c", settings...)).Close())
	}

	for dir, want := range map[string]os.FileMode{
		"open": ordinary, "existing": ordinary, "parent": ordinary, "parent/new": 0o700, "meta": 0o700, "journal": 0o700,
	} {
		assert.Equal(t, "mode of "+dir, mode(dir), want)
	}
}

func TestALinkDoesNotHideAJournalWithinALogDirectory(t *testing.T) {
	t.Chdir(t.TempDir())
	assert.NoError(t, os.Mkdir("data", 0o700))
	assert.NoError(t, os.Symlink("data", "link"))
	for logDir, journalDir := range map[string]string{"data": "link/journal-1", "link": "data/journal-1"} {
		_, err := open(t, vfs.OS(), "c", "log.dirs="+logDir, "gregor.journal.dir="+journalDir)
		if err == nil || !strings.Contains(err.Error(), "is within the log directory") {
			t.Errorf("a journal in %s: %v, want a refusal", journalDir, err)
		}
	}
}
