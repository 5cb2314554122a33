// SPDX-License-Identifier: Apache-2.0

//go:build cluster && linux

package cluster

import (
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/testing/mocks3"
)

const bucket = "bucket"

// objectStore is a mock of S3 with faults.
type objectStore struct {
	*mocks3.Store
	url        string
	fault      atomic.Pointer[storeFault]
	rangeReads atomic.Int64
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
	s := &objectStore{url: "http://" + l.Addr().String(), Store: mocks3.New()}
	s.setFault(storeFault{})

	server := &http.Server{Handler: s}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return s
}

func (s *objectStore) setFault(f storeFault) { s.fault.Store(&f) }

func (s *objectStore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	fault := s.fault.Load()
	time.Sleep(fault.delay)
	if fault.status != 0 {
		mocks3.Refuse(w, fault.status, "AccessDenied")
		return
	}

	if r.Header.Get("Range") != "" && strings.Contains(r.URL.Path, "/d/") { // These are data objects.
		s.rangeReads.Add(1)
	}
	s.Store.ServeHTTP(w, r)
}
