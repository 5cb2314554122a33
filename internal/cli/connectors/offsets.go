// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/store"
)

// connectorOffsets has the form that a worker sends, and accepts with PATCH. The parts stay raw,
// because a position in a database's log can have more digits than a float64 keeps.
type connectorOffsets struct {
	Offsets []struct {
		Partition json.RawMessage `json:"partition"`
		Offset    json.RawMessage `json:"offset"`
	} `json:"offsets"`
}

func connectOffsets(c *workerConnection) *cobra.Command {
	return &cobra.Command{
		Use: "offsets CONNECTOR", Short: "show the offsets that a connector has committed",
		Args: namesConnectors(cobra.ExactArgs(1)), ValidArgsFunction: c.completeConnectors,
		Example: "  gregor connect offsets orders\n  gregor connect offsets orders --json > offsets.json",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.showOffsets(cmd.Context(), args[0]) },
	}
}

func (c *workerConnection) showOffsets(ctx context.Context, name string) error {
	var found connectorOffsets
	if err := c.call(ctx, http.MethodGet, connectorPath(name)+"/offsets", nil, &found); err != nil {
		return err
	}
	if len(found.Offsets) == 0 {
		return c.PrintResult(found, "%s has no committed offsets", command.EscapeControls(name))
	}

	var rows [][]any
	for _, o := range found.Offsets {
		rows = append(rows, []any{string(o.Partition), string(o.Offset)})
	}
	return c.PrintTable(found, []string{"partition", "offset"}, rows)
}

func connectResetOffsets(c *workerConnection) *cobra.Command {
	cmd := &cobra.Command{
		Use: "reset-offsets CONNECTOR", Short: "delete the offsets of a stopped connector, so that it begins again",
		Args: namesConnectors(cobra.ExactArgs(1)), ValidArgsFunction: c.completeConnectors,
		Long: "Delete all offsets of a connector, which then begins where a new connector would. The records that it has\n" +
			"copied stay, so they may be copied twice. Without --execute the offsets are shown and not deleted.",
		Example: "  gregor connect stop orders\n  gregor connect reset-offsets orders --execute\n  gregor connect resume orders",
	}
	execute := cmd.Flags().Bool("execute", false, "delete the offsets")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, name := cmd.Context(), args[0]
		if *execute {
			return c.resetOffsets(ctx, name)
		}
		if err := c.showOffsets(ctx, name); err != nil {
			return err
		}
		fmt.Fprintln(c.Env.Err, "nothing is changed without --execute"+c.adviceToStop(ctx, name))
		return nil
	}
	return cmd
}

// resetOffsets leaves it to the worker to decide whether the connector is stopped, because the status follows a stop with a delay.
func (c *workerConnection) resetOffsets(ctx context.Context, name string) error {
	var response struct{ Message string }
	if err := c.call(ctx, http.MethodDelete, connectorPath(name)+"/offsets", nil, &response); err != nil {
		return fmt.Errorf("%w%s", err, c.adviceToStop(ctx, name))
	}

	// Kafka's worker says in its message whether the connector may keep further offsets in another system.
	result := map[string]string{"connector": name, "change": "reset", "message": response.Message}
	return c.PrintResult(result, "%s", command.EscapeControls(name+": "+response.Message))
}

// adviceToStop returns a further line for a message, or "" if the connector is stopped or its state is unknown.
func (c *workerConnection) adviceToStop(ctx context.Context, name string) string {
	var s rest.ConnectorStatus
	err := c.call(ctx, http.MethodGet, connectorPath(name)+"/status", nil, &s)
	if err != nil || s.Connector.State == store.Stopped {
		return ""
	}
	return "\nthe connector must be stopped first: gregor connect stop " + command.EscapeControls(name)
}
