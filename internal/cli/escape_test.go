// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bytes"
	"context"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/testing/assert"
)

const clearScreen = "\x1b[2J"

func eachCommand(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		eachCommand(sub, visit)
	}
}

// In a terminal only the commands that print records can print a control code. Elsewhere a few more keep their output exact.
func TestOutputOfEveryCommand(t *testing.T) {
	t.Parallel()
	var raw, exact []string
	eachCommand(Root(&Env{}), func(c *cobra.Command) {
		isTool := c.GroupID == ToolsGroup
		passes := func(terminal bool) bool {
			var out bytes.Buffer
			assert.Must(escapedOut(&Env{Out: &out, Terminal: terminal}, c.CommandPath(), isTool).Write([]byte(clearScreen)))
			return out.String() == clearScreen
		}
		if passes(true) {
			raw = append(raw, c.Name())
		} else if passes(false) && !isTool {
			exact = append(exact, c.CommandPath())
		}

		var said bytes.Buffer
		args := append(strings.Fields(c.CommandPath()), "--"+clearScreen)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if !c.DisableFlagParsing { // The others would start with such an argument.
			Main(ctx, args, &Env{In: strings.NewReader(""), Out: &said, Err: &said, Terminal: true})
		}
		if strings.Contains(said.String(), clearScreen) {
			t.Errorf("%s repeats a control code: %q", c.CommandPath(), said.String())
		}
	})
	assert.Equal(t, "raw output", strings.Join(raw, ", "), "consume, kafka-console-consumer, kafka-console-share-consumer")
	assert.Equal(t, "exact output", strings.Join(exact, ", "), "gregor export, gregor log dump, gregor schema get")
}

func TestIDsOfClientsStayText(t *testing.T) {
	t.Parallel()
	const id = "team" + clearScreen
	r := newGroupRig(t)
	r.Topic("t", 1)
	r.produce(r.client(), "t", id)
	r.expect("consume t -n 1 -g "+id, "0: team\x1b")

	cl := r.client(kgo.TransactionalID(id))
	assert.NoError(r.t, cl.BeginTransaction())
	r.produce(cl, "t", "open")

	run := func(line string, terminal bool) string {
		var said bytes.Buffer
		shared := &command.SharedWriter{W: &said}
		Main(r.ctx, strings.Fields("gregor "+line+" "+r.addr), &Env{Out: shared, Err: shared, Terminal: terminal})
		return said.String()
	}
	const tool = "kafka-consumer-groups --list --bootstrap-server"
	for _, line := range []string{"group list -b", "group show " + id + " -b", "txn list -b", "txn holders -b", tool} {
		if said := run(line, line == tool); !strings.Contains(said, "team") || strings.Contains(said, "\x1b") {
			t.Errorf("%q prints %q, want the id without its control code", line, said)
		}
	}
	assert.Equal(t, "the output of a tool for a program", run(tool, false), id+"\n")
}
