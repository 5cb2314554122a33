// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"net"
	"path/filepath"
	"strings"
	"testing"
)

func TestUsualWords(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "data")
	lines, stop := runServer(t, "  data ", "--port", "0", "--data-dir", dir,
		"-o", "gregor.http.listener=none", "-o", "offsets.topic.num.partitions=1")
	defer stop()
	_, address, _ := strings.Cut(lines[1], "://")
	if !strings.HasSuffix(lines[len(lines)-1], dir) || strings.HasSuffix(address, ":9092") {
		t.Fatalf("--port 0 --data-dir %s gives %q", dir, lines)
	}
	on := " --bootstrap-server " + address
	for _, c := range [][2]string{
		{"topic create t --replication-factor 1" + on, "created t"},
		{"topics describe t" + on, "PARTITION"},
		{"cluster info" + on, "cluster "},
		{"group seek g --topic t --to earliest --execute" + on, "t "},
		{"group describe g" + on, "lag"},
		{"config set group:workers share.auto.offset.reset=earliest share.delivery.count.limit=3" + on, "changed group:workers"},
		{"config set group:workers --unset share.auto.offset.reset" + on, "changed"},
		{"config describe group:workers" + on, "SOURCE\nshare.delivery.count.limit  3 "},
		{"__complete config set group:workers share.auto", "share.auto.offset.reset=\n"},
		{"__complete config set t --unset retention.m", "retention.ms\n"},
		{"__complete topic create t -c cleanup", "cleanup.policy=\n"},
		{"__complete server -o log.dirs", "log.dirs=\n"},
		{"--help", "Begin here:\n  gregor server"},
		{"--help", "Send and read records:\n  consume "},
		{"--help", " kafka-topics"},
		{"consume --help", "--jsonl  "},
	} {
		if out, errs, status := typed(t.Context(), nil, c[0]); status != 0 || !strings.Contains(out, c[1]) {
			t.Errorf("%s: status %d, %s%s; want %q", c[0], status, out, errs, c[1])
		}
	}
	for _, c := range [][2]string{
		{"config set t gregor.protected=true", ""},
		{"config set t --unset gregor.protected", "warning: For topic t, retention.ms changes from -1 to 7d"},
		{"config set brokers log.retention.ms=-1", ""},
		{"kafka-configs --alter --entity-type brokers --entity-default --delete-config log.retention.ms", "from -1 to 7d"},
		{"config set brokers gregor.retention.hold=true", ""},
		{"config set brokers --unset gregor.retention.hold", "warning: Retention and compaction begin again"},
	} {
		_, errs, status := typed(t.Context(), nil, c[0]+on)
		if status != 0 || (errs == "") != (c[1] == "") || !strings.Contains(errs, c[1]) {
			t.Errorf("%s: status %d, %q; want %q", c[0], status, errs, c[1])
		}
	}
	runSteps(t, on, []step{{line: "config set group:workers share.auto.offset.reset=never", status: 1, says: "never"}})

	probe, err := net.Listen("tcp", "[::1]:0")
	if err != nil {
		return // This machine has no IPv6.
	}
	probe.Close()
	if _, errs, status := typed(t.Context(), nil, "topic list -b "+strings.Replace(address, "127.0.0.1", "[::1]", 1)); status != 0 {
		t.Errorf("a node without a file does not answer on ::1: %s", errs)
	}
}

func TestOtherWordsPointToTheCommand(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"group reset": "seek", "group reset g --topic t --to earliest": "seek", "topic purge": "trim", "topic purge t --before 1d": "trim",
	} {
		if _, errs, status := typed(t.Context(), nil, line); status != 2 || !strings.Contains(errs, "did you mean "+want+"?") {
			t.Errorf("%s: status %d, %s; want a hint at %s", line, status, errs, want)
		}
	}
}
