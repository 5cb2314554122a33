// SPDX-License-Identifier: Apache-2.0

//go:build unix

package kafka

import (
	"os"
	"path/filepath"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestFormatOfASecuredNodeIsPrivate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data, conf := filepath.Join(dir, "data"), filepath.Join(dir, "server.properties")
	properties := "process.roles=broker,controller\nnode.id=7\nlog.dirs=" + data + "\ncontroller.listener.names=C\n" +
		"listeners=PLAINTEXT://127.0.0.1:1,C://127.0.0.1:2\nlistener.security.protocol.map=PLAINTEXT:PLAINTEXT,C:PLAINTEXT\n" +
		"controller.quorum.bootstrap.servers=127.0.0.1:2\nauthorizer.class.name=" + config.StandardAuthorizer
	assert.NoError(t, os.WriteFile(conf, []byte(properties), 0o600))

	if _, complaints, status := run(t, "kafka-storage", "format", "-c", conf, "-s", "-t", "abc"); status != 0 {
		t.Fatalf("status %d: %s", status, complaints)
	}
	assert.Equal(t, "mode of the data directory", assert.Must(os.Stat(data)).Mode().Perm(), os.FileMode(0o700))
}
