// SPDX-License-Identifier: Apache-2.0

package console

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"gregor/internal/service/console/web"
)

type pageFile struct {
	content    []byte
	compressed bool
	tag        string
}

// The system's table of types may lack these, or have wrong ones.
var contentTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".txt": "text/plain; charset=utf-8", ".svg": "image/svg+xml", ".woff2": "font/woff2",
}

// pageFiles ignores errors: the files are embedded.
var pageFiles = sync.OnceValue(func() map[string]pageFile {
	files := map[string]pageFile{}
	entries, _ := web.Files.ReadDir("dist")
	for _, e := range entries {
		content, _ := web.Files.ReadFile("dist/" + e.Name())
		name, compressed := strings.CutSuffix(e.Name(), ".gz")
		files[name] = pageFile{content, compressed, fmt.Sprintf(`W/"%.8x"`, sha256.Sum256(content))}
	}
	return files
})

// buildID identifies the page that fits this server's routes.
func buildID() string { return string(pageFiles()["build.txt"].content) }

func serveFile(w http.ResponseWriter, r *http.Request) {
	name := cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), "index.html")
	f, ok := pageFiles()[name]
	if !ok {
		http.NotFound(w, r)
		return
	}
	h, content := w.Header(), f.content
	h.Set("Content-Type", contentTypes[path.Ext(name)])
	h.Set("Cache-Control", "no-cache")
	h.Set("ETag", f.tag)
	h.Set("Vary", "Accept-Encoding")
	if f.compressed && strings.Contains(r.Header.Get("Accept-Encoding"), "gzip") {
		h.Set("Content-Encoding", "gzip")
	} else if f.compressed {
		z, _ := gzip.NewReader(bytes.NewReader(content)) // TestDist has checked that it can be read.
		content, _ = io.ReadAll(z)
	}
	http.ServeContent(w, r, "", time.Time{}, bytes.NewReader(content))
}
