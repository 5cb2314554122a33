// SPDX-License-Identifier: Apache-2.0

// Package mocks3 serves as much of S3 as Gregor uses for small objects. It has one bucket of any name, and checks no signature.
package mocks3

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"
)

// Store keeps its objects in memory.
type Store struct {
	mu      sync.Mutex // It guards objects and their contents.
	objects map[string][]byte
}

// New returns an empty store.
func New() *Store { return &Store{objects: map[string][]byte{}} }

// Edit lets a test read and change the objects, by key, while no request is served.
func (s *Store) Edit(edit func(objects map[string][]byte)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit(s.objects)
}

func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		Refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	key := objectKey(r.URL.Path)
	source, _ := url.PathUnescape(r.Header.Get("X-Amz-Copy-Source"))
	w.Header().Set("ETag", `"0"`)
	switch {
	case key == "":
		s.list(w, r.URL.Query())
	case r.Method == http.MethodPost:
		Refuse(w, http.StatusNotImplemented, "NotImplemented")
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPut && r.Header.Get("If-None-Match") == "*" && s.objects[key] != nil:
		Refuse(w, http.StatusPreconditionFailed, "PreconditionFailed")
	case r.Method == http.MethodPut && source == "":
		s.objects[key] = body
	case r.Method == http.MethodPut && s.objects[objectKey(source)] != nil:
		s.objects[key] = s.objects[objectKey(source)]
		fmt.Fprint(w, "<CopyObjectResult></CopyObjectResult>")
	case r.Method == http.MethodPut || s.objects[key] == nil:
		Refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(s.objects[key]))
	}
}

// objectKey removes the bucket from a path.
func objectKey(path string) string {
	_, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return key
}

// Refuse responds with an error of S3.
func Refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

// list responds with one directory, on one page.
func (s *Store) list(w io.Writer, query url.Values) {
	type object struct {
		Key  string
		Size int
	}
	type directory struct{ Prefix string }
	var result struct {
		XMLName        xml.Name `xml:"ListBucketResult"`
		Contents       []object
		CommonPrefixes []directory
	}

	prefix := query.Get("prefix")
	for _, key := range slices.Sorted(maps.Keys(s.objects)) {
		rest, ok := strings.CutPrefix(key, prefix)
		if !ok || key <= query.Get("start-after") {
			continue
		}
		if name, _, deeper := strings.Cut(rest, "/"); deeper {
			result.CommonPrefixes = append(result.CommonPrefixes, directory{prefix + name + "/"})
		} else {
			result.Contents = append(result.Contents, object{key, len(s.objects[key])})
		}
	}
	result.CommonPrefixes = slices.Compact(result.CommonPrefixes)
	_ = xml.NewEncoder(w).Encode(result)
}
