// SPDX-License-Identifier: Apache-2.0

//go:build interop && linux

package containers

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/interop/fixture"
)

// kcat is a client beside the containers. Its properties have spaces between them, and paths relative to dir.
type kcat struct{ dir, broker, properties string }

const kcatRecord = "one parcel\n"

func (k kcat) run(args ...string) (string, error) {
	flags := []string{"-b", k.broker, "-X", "broker.address.family=v4"}
	for property := range strings.FieldsSeq(k.properties) {
		flags = append(flags, "-X", property)
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var log strings.Builder
	cmd := exec.CommandContext(ctx, "kcat", slices.Concat(flags, args)...)
	cmd.Dir, cmd.Stdin, cmd.Stderr = k.dir, strings.NewReader(kcatRecord), &log
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", cmd, err, &log)
	}
	return string(out), nil
}

func (k kcat) write(t *testing.T, topic string) {
	t.Helper()
	_, err := k.run("-P", "-t", topic)
	fixture.Check(t, err)
}

func (k kcat) read(t *testing.T, topic string) {
	t.Helper()
	got, err := k.run("-X", "auto.offset.reset=earliest", "-c", "1", "-G", "readers", topic)
	if got != kcatRecord {
		t.Errorf("read %q, %v; want %q", got, err, kcatRecord)
	}
}
