// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/base/vfs"
	"gregor/internal/broker/quorum"
	"gregor/internal/cli/kafka/java"
)

func TestStorageFormat(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data, conf := filepath.Join(dir, "data"), filepath.Join(dir, "server.properties")
	if err := os.WriteFile(conf, []byte("process.roles=broker,controller\nnode.id=7\nlog.dirs="+data+"\ncontroller.listener.names=C\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, complaints, status := run(t, "kafka-storage", "format", "-t", "abc", "-c", conf); status != 1 || !strings.Contains(complaints, "--standalone") {
		t.Fatalf("without a quorum: status %d, %s", status, complaints)
	}
	for _, c := range []struct{ option, value, says string }{
		{"--feature", "kraft.version=0", "Cannot set kraft.version to 0"},
		{"--feature", "transaction.version=3", "No feature:transaction.version with feature level 3"},
		{"--feature", "eligible.leader.replicas.version=0", "this program knows levels 1 to 1"},
		{"--feature", "gregor.version=9", "No feature:gregor.version with feature level 9"},
		{"--feature", "sofas=1", "Unsupported feature: sofas. Supported features are: eligible"},
		{"--feature", "metadata.version=25", "metadata.version 4.0-IV3 is not supported by this program: it knows 4.2-IV1 to 4.4-IV2."},
		{"--release-version", "3.9", "metadata.version 3.9-IV0 is not supported by this program"},
		{"--release-version", "4.5-IV0", "is not yet stable"},
	} {
		if _, complaints, status := run(t, "kafka-storage", "format", "-s", "-t", "abc", "-c", conf, c.option, c.value); status != 1 || !strings.Contains(complaints, c.says) {
			t.Errorf("%s %s: status %d, %s", c.option, c.value, status, complaints)
		}
	}
	if _, complaints, status := run(t, "kafka-storage", "format", "-s", "-t", "abc\n", "-c", conf); status != 1 || !strings.Contains(complaints, "line ends") {
		t.Errorf("a cluster id with a line end: status %d, %s", status, complaints)
	}
	out, complaints, status := run(t, "kafka-storage", "format", "--standalone", "-t", "abc", "-c", conf, "-r", "4.2", "-f", "transaction.version=1", "-f", "group.version=1", "-f", "share.version=1")
	if !strings.HasPrefix(out, "Bootstrap metadata: ") || !strings.Contains(out, "name='share.version', featureLevel=1)") || !strings.Contains(out, "name='transaction.version', featureLevel=1)") {
		t.Error(out)
	}
	if levels, err := quorum.ReadLevels(vfs.OS(), filepath.Join(data, "__cluster_metadata-0")); err != nil || levels["transaction.version"] != 1 || levels["metadata.version"] != 29 || levels["gregor.version"] != 3 || levels["group.version"] != 1 || len(levels) != 8 {
		t.Errorf("%v %v", levels, err)
	}
	if status != 0 || !strings.HasSuffix(out, "Formatting dynamic metadata voter directory "+data+" with metadata.version 4.2-IV1.\n") {
		t.Fatalf("status %d, %s%s", status, out, complaints)
	}
	meta, err := loadProperties(filepath.Join(data, metaFile))
	if err != nil || meta["cluster.id"] != "abc" || meta["node.id"] != "7" || meta["version"] != "1" {
		t.Fatalf("%v, %v", meta, err)
	}
	if _, err := java.ParseUUID(meta["directory.id"]); err != nil {
		t.Error(err)
	}
	if _, complaints, status := run(t, "kafka-storage", "format", "-s", "-t", "abc", "-c", conf); status != 1 || !strings.Contains(complaints, "is already formatted") {
		t.Errorf("again: status %d, %s", status, complaints)
	}
	if out, _, status := run(t, "kafka-storage", "format", "-s", "-g", "-t", "abc", "-c", conf); status != 0 || out != "All of the log directories are already formatted.\n" {
		t.Errorf("again, ignoring: status %d, %s", status, out)
	}
	if _, complaints, status := run(t, "kafka-storage", "format", "-s", "-g", "-t", "xyz", "-c", conf); status != 1 || !strings.Contains(complaints, "Invalid cluster.id") {
		t.Errorf("another cluster: status %d, %s", status, complaints)
	}
	if out, _, status := run(t, "kafka-storage", "info", "-c", conf); status != 0 || !strings.Contains(out, "Found metadata: {cluster.id=abc, directory.id="+meta["directory.id"]+", node.id=7, version=1}") {
		t.Errorf("info: status %d, %s", status, out)
	}
}
