// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gregor/internal/cli/command"
)

// TestFilesOfTheServer: the limit that counts is the server's, not the shell's.
func TestFilesOfTheServer(t *testing.T) {
	t.Parallel()
	const head = "HTTP/1.0 200 OK\r\n\r\n"
	ours, other := []string{"127.0.0.1:9092"}, []string{"127.0.0.1:19092"}
	const info = "kafka_broker_info{address=\"127.0.0.1:9092\",id=\"1\"} 1\n"
	for _, c := range []struct {
		page, state, found string
		brokers            []string
	}{
		{head + "process_max_fds 1024\nprocess_open_fds 12\n", stateWarning, "12 of 1,024 are in use", nil},
		{head + "process_max_fds 100000\nprocess_open_fds 12\n", stateOK, "12 are", nil},
		{head + "process_max_fds 1e+05\nprocess_open_fds 99000\n", stateProblem, "99,000 of", nil},
		{"SSH-2.0\r\n", "", "in this shell", nil},
		{head + info + "process_max_fds 1e+05\nprocess_open_fds 99000\n", stateProblem, "99,000 of", ours},
		{head + info + "process_max_fds 1e+05\nprocess_open_fds 99000\n", "", "belongs to another cluster", other},
	} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			if conn, err := l.Accept(); err == nil {
				_, _ = conn.Read(make([]byte, 1000))
				_, _ = conn.Write([]byte(c.page))
				_ = conn.Close()
			}
		}()
		addr := l.Addr().String()
		f := serverFindings(fetchMetrics(t.Context(), addr), addr, c.brokers != nil, clusterSeen{addresses: c.brokers})[0]
		if (c.state != "" && f.State != c.state) || !strings.Contains(f.Found, c.found) {
			t.Errorf("%q: %+v", c.page, f)
		}
		_ = l.Close()
	}
}

func TestFindings(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		f     Finding
		state string
	}{
		{clockFinding(now.Add(-time.Hour).UnixMilli(), now), stateOK},
		{clockFinding(now.Add(time.Hour).UnixMilli(), now), stateProblem},
		{clockFinding(0, time.Unix(0, 0)), stateProblem},
		{diskFinding("d", 1, 100), stateProblem},
		{diskFinding("d", 5, 100), stateWarning},
		{diskFinding("d", 50, 100), stateOK},
		{fileLimitFinding(1024), stateWarning},
		{fileLimitFinding(65536), stateOK},
	} {
		if c.f.State != c.state || (c.state == stateOK) != (c.f.Do == "") {
			t.Errorf("%+v: want %s", c.f, c.state)
		}
	}
}

func TestFileFromTheFuture(t *testing.T) {
	t.Parallel()
	dir, now := t.TempDir(), time.Now()
	path := filepath.Join(dir, "00000000000000000000.log")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if f := checkFileTimes(dir, now); f.State != stateOK {
		t.Errorf("a file of now: %+v", f)
	}
	if f := checkFileTimes(dir, now.Add(-time.Hour)); f.State != stateProblem || !strings.Contains(f.Found, path) {
		t.Errorf("a file an hour ahead: %+v", f)
	}
}

func TestDoctorFindsFlippedBit(t *testing.T) {
	t.Parallel()
	const name = "00000000000000000000.log"
	raw, err := os.ReadFile("../kafka/testdata/log/" + name)
	if err != nil {
		t.Fatal(err)
	}
	raw[len(raw)-5] ^= 1
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, name), raw, 0o600); err != nil {
		t.Fatal(err)
	}

	f := checkSegments(&command.Connection{Env: &command.Env{Err: io.Discard}}, dir)
	if f.State != stateProblem || f.Do == "" {
		t.Errorf("finding = %+v, want a problem with advice", f)
	}
}
