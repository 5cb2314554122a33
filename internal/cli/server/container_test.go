// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"path/filepath"
	"strings"
	"testing"

	"gregor/internal/cli/command"
	"gregor/internal/testing/freeport"
)

func TestContainerRunsConnectBesideTheBroker(t *testing.T) {
	t.Parallel()
	dirs := containerDirs{defaults: t.TempDir(), mounted: t.TempDir(), final: t.TempDir()}
	controller, err := freeport.Addr()
	if err != nil {
		t.Fatal(err)
	}
	environ := []string{
		"KAFKA_NODE_ID=1", "KAFKA_PROCESS_ROLES=broker,controller", "KAFKA_LOG_DIRS=" + filepath.ToSlash(t.TempDir()),
		"KAFKA_LISTENERS=PLAINTEXT://127.0.0.1:0,CONTROLLER://" + controller,
		"KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER", "KAFKA_CONTROLLER_QUORUM_VOTERS=1@" + controller,
		"KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1", "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS=1", "KAFKA_GREGOR_HTTP_LISTENER=none",
		"KAFKA_CONNECT_ENABLE=true", "KAFKA_CONNECT_LISTENERS=http://127.0.0.1:0", "KAFKA_CONNECT_OFFSET_STORAGE_PARTITIONS=1",
	}
	line := runUntil(t, "  connect ", func(ctx context.Context, e *command.Env) error { return runContainer(ctx, e, dirs, environ) })
	if !strings.Contains(line, "http://127.0.0.1:") {
		t.Errorf("the node printed %q, want the address of the worker", line)
	}
}
