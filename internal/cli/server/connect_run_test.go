// SPDX-License-Identifier: Apache-2.0

package server

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/internal/cli/command"
)

// oneShotSource has three records, and then ends.
type oneShotSource struct{ finished bool }

func (oneShotSource) Plan(_ context.Context, c connect.Config, _ int) ([]connect.Config, error) {
	return c.Repeat(1), nil
}

func (oneShotSource) Open(ctx context.Context, _ connect.Config, t connect.Task) (connect.SourceTask, error) {
	stored, err := t.Offset(ctx, nil)
	return oneShotSource{stored != nil}, err
}

func (s oneShotSource) Read(context.Context) (records []connect.Record, _ error) {
	if !s.finished {
		for _, value := range []string{"1", "x", "2"} {
			records = append(records, connect.Record{Topic: "t", Value: connect.Data{Value: value}})
		}
		records[2].Position = &connect.Position{Offset: map[string]any{"finished": true}}
	}
	return records, connect.ErrDone
}

func (oneShotSource) Close() error { return nil }

func TestConnectRunAndReplay(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t, brokertest.Override("transaction.state.log.num.partitions=1"))
	file := filepath.Join(t.TempDir(), "numbers.properties")
	const (
		cast     = "transforms=n\ntransforms.n.type=org.apache.kafka.connect.transforms.Cast$Value\ntransforms.n.spec=int8\n"
		tolerant = "errors.tolerance=all\nerrors.deadletterqueue.topic.name=dead\n"
	)
	guide, err := os.ReadFile("../../../docs/guide/uses/container-logs.md")
	if err != nil {
		t.Fatal(err)
	}
	restartOfDaemonSet := string(regexp.MustCompile(`(?m)^    gregor\.restart=.*`).Find(guide))
	if restartOfDaemonSet == "" {
		t.Fatal("the guide's DaemonSet does not set gregor.restart, so its pod would look healthy with a failed task")
	}

	for _, step := range []struct {
		settings, command, want string
		fails                   bool
	}{
		{"tasks.max=none", "run", "tasks.max", true},
		{cast, "run --dry", "TRANSFORMATION", true},
		{cast + restartOfDaemonSet, "run", "TRANSFORMATION", true},
		{"", "run --dry -n 2", `"value":"\"x\""`, false},
		{cast + tolerant, "run", "records=2", false},
		{cast + tolerant, "run", "records=0", false},
		{"", "replay", "no dead-letter topic", true},
		{tolerant, "replay", "without --execute", false},
		{tolerant, "replay --execute --json", `"t": 1`, false},
		{tolerant, "replay --execute", "no new dead-letter records", false},
	} {
		if err := os.WriteFile(file, []byte("connector.class=once\n"+step.settings), 0o600); err != nil {
			t.Fatal(err)
		}
		var out, errs bytes.Buffer
		root := &cobra.Command{SilenceErrors: true, SilenceUsage: true}
		root.AddCommand(connectTaskCommands(&command.Env{Out: &out, Err: &errs, Plugins: func() []connect.Plugin {
			return []connect.Plugin{{Name: "once", Source: func() connect.Source { return oneShotSource{} }}}
		}})...)
		root.SetArgs(append(strings.Fields(step.command), file, "-b", b.Addr()))
		err := root.ExecuteContext(t.Context())
		if got := fmt.Sprint(&out, &errs, err); (err != nil) != step.fails || !strings.Contains(got, step.want) {
			t.Fatalf("%s: want %s in:\n%s", step.command, step.want, got)
		}
	}
}
