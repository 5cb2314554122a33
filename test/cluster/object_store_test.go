// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"bytes"
	"encoding/xml"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const bucket = "bucket"

// objectStore is as much of S3 as brokers use for small objects, with faults. It checks no signature.
type objectStore struct {
	url        string
	fault      atomic.Pointer[storeFault]
	rangeReads atomic.Int64

	mu      sync.Mutex
	objects map[string][]byte
}

// storeFault applies to all requests.
type storeFault struct {
	delay  time.Duration
	status int // 0: the request is served
}

func startObjectStore(t *testing.T, host string) *objectStore {
	l, err := net.Listen("tcp", host+":0")
	if err != nil {
		t.Fatal(err)
	}
	s := &objectStore{url: "http://" + l.Addr().String(), objects: map[string][]byte{}}
	s.setFault(storeFault{})

	server := &http.Server{Handler: s}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *objectStore) setFault(f storeFault) { s.fault.Store(&f) }

func (s *objectStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		refuse(w, http.StatusBadRequest, "IncompleteBody")
		return
	}
	fault := s.fault.Load()
	time.Sleep(fault.delay)
	if fault.status != 0 {
		refuse(w, fault.status, "AccessDenied")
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
		refuse(w, http.StatusNotImplemented, "NotImplemented")
	case r.Method == http.MethodDelete:
		delete(s.objects, key)
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPut && source == "":
		s.objects[key] = body
	case r.Method == http.MethodPut && s.objects[objectKey(source)] != nil:
		s.objects[key] = s.objects[objectKey(source)]
		fmt.Fprint(w, "<CopyObjectResult></CopyObjectResult>")
	case r.Method == http.MethodPut || s.objects[key] == nil:
		refuse(w, http.StatusNotFound, "NoSuchKey")
	default:
		if r.Header.Get("Range") != "" && strings.Contains(key, "/d/") { // These are data objects.
			s.rangeReads.Add(1)
		}
		http.ServeContent(w, r, "", time.Now(), bytes.NewReader(s.objects[key]))
	}
}

// objectKey removes the bucket from a path.
func objectKey(path string) string {
	_, key, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return key
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

// list responds with one directory, on one page.
func (s *objectStore) list(w io.Writer, query url.Values) {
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
