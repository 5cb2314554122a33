// SPDX-License-Identifier: Apache-2.0

package install

import (
	"archive/tar"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

// FuzzUnpack checks that an archive leaves only plain files, all in its folder, and no more bytes than the limit allows. The
// formats have checksums, so the target also builds archives around a name.
func FuzzUnpack(f *testing.F) {
	good := entry{name: "top/lib/a.jar", content: jar}
	for format, archive := range []string{zipOf(good), tarOf(good), gzipOf(tarOf(good))} {
		f.Add(uint8(0), "", byte(0), archive)
		for _, name := range []string{"top/b.jar", `..\b.jar`, "top/lib/a.jar/c", "top/"} {
			f.Add(uint8(format+1), name, byte(tar.TypeReg), jar)
		}
		f.Add(uint8(format+1), "link", byte(tar.TypeSymlink), "")
	}

	const room = 1 << 20 // A small archive can fill the whole limit.
	root := f.TempDir()
	f.Fuzz(func(t *testing.T, format uint8, name string, kind byte, content string) {
		// The folder is deep enough for a way out that a short name could take to end below the root.
		if len(name) > 60 || filepath.IsAbs(strings.ReplaceAll(name, `\`, "/")) {
			return
		}
		into := &folder{path: filepath.Join(root, strings.Repeat("d/", 20), "plugin"), bytes: maxBytes - room}
		file := filepath.Join(root, "archive")
		assert.NoError(t, os.MkdirAll(into.path, 0o755))
		defer os.RemoveAll(into.path)

		switch entries := []entry{good, {name: name, kind: kind, content: content}}; {
		case format%4 == 1 && (content == "" || !strings.HasSuffix(name, "/")):
			content = zipOf(entries...)
		case format%4 == 2:
			content = tarOf(entries...)
		case format%4 == 3:
			content = gzipOf(tarOf(entries...))
		}
		assert.NoError(t, os.WriteFile(file, []byte(content), 0o600))
		_ = into.unpack(t.Context(), file, "archive") // The properties hold after an error too.

		var written int64
		assert.NoError(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			if err != nil || path == file || strings.HasPrefix(into.path, path) {
				return nil //nolint:nilerr // A name may be too long to be read back.
			}
			info := assert.Must(d.Info())
			if !strings.HasPrefix(path, into.path+string(filepath.Separator)) || (!info.IsDir() && info.Mode()&^0o644 != 0) {
				t.Errorf("the archive has left %s with the mode %v", path, info.Mode())
			}
			if !info.IsDir() {
				written += info.Size()
			}
			return nil
		}))
		if written > room {
			t.Errorf("%d bytes are written, and the limit had room for %d", written, room)
		}
	})
}
