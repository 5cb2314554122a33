// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"gregor/broker/brokertest"
	"gregor/internal/cli/command"
)

// execute runs a command against a broker. The arguments are separated by spaces.
func execute(t *testing.T, b *brokertest.Broker, create func(*command.Env) *cobra.Command, args, input string, out io.Writer) error {
	t.Helper()
	return executeUntil(t.Context(), b, create, args, input, out)
}

func executeUntil(ctx context.Context, b *brokertest.Broker, create func(*command.Env) *cobra.Command, args, input string,
	out io.Writer,
) error {
	cmd := create(&command.Env{In: strings.NewReader(input), Out: out, Err: io.Discard})
	cmd.SilenceErrors, cmd.SilenceUsage = true, true
	cmd.SetArgs(append(strings.Fields(args), "-b", b.Addr()))
	return cmd.ExecuteContext(ctx)
}
