//go:build interop

// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

// tool returns the path of something that interop/install or interop/run has put into the cache.
func tool(t *testing.T, parts ...string) string {
	t.Helper()
	cache := os.Getenv("INTEROP_CACHE")
	if cache == "" {
		t.Fatal("INTEROP_CACHE is not set: start this suite with interop/run")
	}
	return filepath.Join(cache, filepath.Join(parts...))
}

// number returns a numeric setting of the suite.
func number(t *testing.T, variable string, otherwise int) int {
	t.Helper()
	text := os.Getenv(variable)
	if text == "" {
		return otherwise
	}
	n, err := strconv.Atoi(text)
	if err != nil || n < 1 {
		t.Fatalf("%s=%s, want a number of at least 1", variable, text)
	}
	return n
}

// The same requests get the same responses from Kafka and Gregor, but for the differences in the
// table of this package.
func TestRawRequests(t *testing.T) {
	dir := t.TempDir()
	k, err := StartKafka(tool(t, "java", "libs"), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer k.Stop()
	g, err := StartGregor(tool(t, "gregor"), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer g.Stop()
	if err := errors.Join(k.Await(5*time.Minute), g.Await(time.Minute)); err != nil {
		t.Fatal(err)
	}
	r := Run{Kafka: k.Broker, Gregor: g.Broker, Differ: func(d Difference) { t.Error(d) }}
	if err := r.Compare(uint64(number(t, "INTEROP_SEED", 1)), number(t, "INTEROP_REQUESTS", 3)); err != nil {
		t.Fatal(err)
	}
	t.Logf("%d requests", r.Requests())
	if r.Requests() < 2000 && number(t, "INTEROP_REQUESTS", 3) >= 3 {
		t.Error("fewer than 2,000 requests were compared")
	}
}
