// SPDX-License-Identifier: Apache-2.0

package install

import (
	"archive/tar"
	"archive/zip"
	"compress/gzip"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gregor/internal/testing/assert"
)

type entry struct {
	name, content string
	kind          byte // is tar's
	claimedSize   int64
}

var jar = zipOf(entry{name: "A.class"})

func zipOf(entries ...entry) string {
	var out strings.Builder
	archive := zip.NewWriter(&out)
	for _, e := range entries {
		header := &zip.FileHeader{Name: e.name}
		if e.kind == tar.TypeSymlink {
			header.SetMode(fs.ModeSymlink)
		}
		io.WriteString(assert.Must(archive.CreateHeader(header)), e.content)
	}
	archive.Close()
	return out.String()
}

func tarOf(entries ...entry) string {
	var out strings.Builder
	archive := tar.NewWriter(&out)
	for _, e := range entries {
		archive.WriteHeader(&tar.Header{Name: e.name, Typeflag: e.kind, Size: max(e.claimedSize, int64(len(e.content)))})
		io.WriteString(archive, e.content)
	}
	archive.Close()
	return out.String()
}

func gzipOf(content string) string {
	var out strings.Builder
	stream := gzip.NewWriter(&out)
	io.WriteString(stream, content)
	stream.Close()
	return out.String()
}

func TestArchivesAsPeopleHaveThem(t *testing.T) {
	t.Parallel()
	library := entry{name: "top/lib/a.jar", content: jar}
	hub := entry{name: "top/manifest.json", content: "\ufeff" + `{"name":"sink","version":"2.1","owner":{"username":"acme"},"license":[{"name":"MIT"}]}`}
	m := newMachine(t)
	for _, c := range []struct{ file, content, want string }{
		{"download.zip", zipOf(hub, library), "acme-sink 2.1 MIT"},
		{"s3-sink-1.0.Final-plugin.tar.gz", gzipOf(tarOf(entry{name: "./"}, library, entry{name: "top/LICENSE"})), "s3-sink 7 see its file top/LICENSE"},
		{"decompressed.tar.gz", tarOf(library), "decompressed 7 unknown"},
		{"mac (1).ZIP", zipOf(library, entry{name: "__MACOSX/top/lib/._a.jar"}), "mac 7 unknown"},
		{"windows.zip", zipOf(entry{name: `top\`}, entry{name: `top\lib\a.jar`, content: jar}), "windows 7 unknown"},
	} {
		plugin := m.install(Request{Source: m.write(c.file, c.content)}).Plugin
		assert.Equal(t, c.file, plugin.Name+" "+plugin.Version+" "+plugin.License, c.want)
		assert.Equal(t, "the jar of "+c.file, plugin.Files[library.name], sumOf(jar))
		assert.NoError(t, Uninstall(m.Dir, plugin.Name))
	}

	plugin := m.install(Request{Source: filepath.Dir(m.write("unpacked-3.0/a.jar", jar))}).Plugin
	assert.Equal(t, "a directory", plugin.Name+" "+files(plugin), "unpacked a.jar gregor-services.jar")
}

func TestBadArchives(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	good := entry{name: "a.jar", content: jar}
	compressed := gzipOf(tarOf(good))
	m.install(Request{Source: m.write("plugin.zip", zipOf(good))})

	for _, c := range [][2]string{
		{zipOf(good, entry{name: "../../worker/b.jar", content: jar}), "leads out of the archive"},
		{zipOf(entry{name: `..\..\worker\b.jar`, content: jar}), "leads out of the archive"},
		{gzipOf(tarOf(entry{name: "lib/../../../worker/b.jar", content: jar})), "leads out of the archive"},
		{tarOf(entry{name: filepath.Join(m.Dir, "worker", "b.jar"), content: jar}), "leads out of the archive"},
		{zipOf(entry{name: "lib", kind: tar.TypeSymlink}), "is a link"},
		{tarOf(entry{name: "lib", kind: tar.TypeSymlink}), "is a link"},
		{tarOf(entry{name: "lib", kind: tar.TypeLink}), "is a link"},
		{tarOf(good, entry{name: "large", claimedSize: maxBytes}), "at most 2 GiB"},
		{zipOf(slices.Repeat([]entry{{name: "d/"}}, maxEntries+1)...), "20,000 files"},
		{zipOf(good, good), "two files"},
		{zipOf(good)[:40], "incomplete or damaged"},
		{compressed[:len(compressed)-3], "incomplete or damaged"},
		{zipOf(entry{name: "a.jar", content: jar[:40]}), "incomplete or damaged"},
		{zipOf(entry{name: "pom.xml"}), "contains no jar"},
		{zipOf(good, entry{name: "manifest.json", content: `{"name":"../worker"}`}), "is not a valid name for a plug-in"},
		{"<html>Log in", `begins with "<html>`},
		{"", "it is not a zip"},
	} {
		m.refuses(Request{Source: m.write("plugin.zip", c[0])}, c[1])
	}
}
