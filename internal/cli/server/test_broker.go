// SPDX-License-Identifier: Apache-2.0

package server

import (
	"github.com/spf13/cobra"

	"gregor/broker/registry"
	"gregor/internal/cli/command"
	"gregor/internal/testbroker/control"
)

// TestBroker returns `gregor test-broker`, the only command that can inject faults.
func TestBroker(e *command.Env) *cobra.Command {
	return &cobra.Command{
		Use:   "test-broker",
		Short: "run brokers in memory for a test, and inject faults",
		Long: "Run one broker or a cluster in memory, on free ports of 127.0.0.1, until standard input ends.\n" +
			"Commands and responses are lines of JSON. They start the brokers, send and read records,\n" +
			"wait for groups, and inject faults. The packages for Python, Node and Java run this command\n" +
			"for you, and docs/reference/test-broker.md describes its protocol.",
		Example: `  (echo '{"id":1,"command":"start","port":19092}'; cat) | gregor test-broker`,
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			out := e.Out // The queue of the log drops lines, which must not happen to responses.
			e.QueueOutput()
			cfg := control.Config{In: e.In, Out: out, Log: e.Err, Version: e.Version, Registry: registry.Service()}
			return control.Serve(c.Context(), cfg)
		},
	}
}
