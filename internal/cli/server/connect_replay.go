// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gregor/connect"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/rest"
	worker "gregor/internal/service/connect/server"
	"gregor/internal/service/connect/task"
)

type connectorReplay struct {
	taskFlags
	task.ReplayOptions
	address string
}

func newConnectReplay(e *command.Env) *cobra.Command {
	r := &connectorReplay{taskFlags: taskFlags{Connection: command.Connection{Env: e}}}
	cmd := &cobra.Command{
		Use: "replay CONNECTOR|FILE", Short: "send the dead-letter records of a connector again, each once", Args: cobra.ExactArgs(1),
		Long: "Send dead-letter records again after their cause is fixed. Without --execute they are only counted.\n\n" +
			"The records of a sink are appended to the partitions they came from. Gregor's other sinks skip these copies;\n" +
			"all other consumers get them. The records of a source pass through its transforms and converters.\n" +
			"Give the name of a connector on a worker, or a connector's file as for gregor connect run.",
		Example: "  gregor connect replay orders\n  gregor connect replay orders --execute\n  gregor connect replay logs.json --execute",
		RunE:    func(cmd *cobra.Command, args []string) error { return r.run(cmd.Context(), args[0]) },
	}
	r.addWorkerFlags(r.AddFlags(cmd))
	f := cmd.Flags()
	f.StringVar(&r.address, "url", "", command.WorkerURLHelp+worker.DefaultURL)
	f.BoolVar(&r.Execute, "execute", false, "send the records")
	f.BoolVar(&r.Compacted, "compacted", false, "also send to compacted topics, where they replace newer records of their keys")
	f.Int64Var(&r.From, "from", 0, "give up on the dead-letter records below this offset of their topic")
	return cmd
}

func (r *connectorReplay) run(ctx context.Context, connector string) error {
	info, err := os.Stat(connector)
	isFile := err == nil && !info.IsDir()
	defaults := client.Properties{}
	var properties map[string]string
	if isFile {
		defaults = builtInProviders()
		properties, err = readConnector(connector)
	} else {
		properties, err = r.fetchConfig(ctx, connector)
	}
	if err != nil {
		return err
	}
	defaults["default.api.timeout.ms"] = "10000"
	o, err := r.runtimeOptions(defaults)
	if err != nil {
		return err
	}
	rt, err := task.NewRuntime(o)
	if err != nil {
		return err
	}
	defer rt.Close()
	if plugin, _ := rt.Find(properties["connector.class"]); plugin.Type == "source" && !isFile && r.workerFile == "" {
		for _, name := range []string{"key.converter", "value.converter"} {
			if properties[name]+o.Worker[name] == "" {
				fmt.Fprintf(r.Env.Err, "assuming that the worker's %s is the default, JSON without schemas; if not, give --worker or --override\n", name)
			}
		}
	}
	result, err := rt.Replay(ctx, properties, r.ReplayOptions)
	if err != nil {
		return err
	}
	return r.print(result)
}

func (r *connectorReplay) fetchConfig(ctx context.Context, name string) (properties map[string]string, _ error) {
	login := r.Connection // a copy, since finding the profile changes it
	login.ActsOnAnswers = r.Execute
	address, web, err := login.WorkerClient(r.address, worker.DefaultURL)
	if err != nil {
		return nil, err
	}
	defer web.CloseIdleConnections()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet,
		strings.TrimSuffix(address, "/")+"/connectors/"+url.PathEscape(name)+"/config", nil)
	if err != nil {
		return nil, err
	}
	resp, err := web.Do(req)
	if refusal := command.OtherClusterError(err); refusal != nil {
		return nil, refusal
	}
	if err != nil {
		return nil, fmt.Errorf("there is no file %s, and no Connect worker answers (--url): %w", name, err)
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusNotFound:
		return nil, fmt.Errorf("there is no connector or file %q (see gregor connect status)", name)
	case resp.StatusCode != http.StatusOK:
		return nil, fmt.Errorf("%s answered %s", req.URL.Redacted(), resp.Status)
	case json.NewDecoder(io.LimitReader(resp.Body, 8<<20)).Decode(&properties) != nil || properties == nil:
		return nil, fmt.Errorf("%s did not answer with a connector's configuration", req.URL.Redacted())
	}
	properties["name"] = name
	return withBehaviour(ctx, web, strings.TrimSuffix(address, "/"), properties)
}

// withBehaviour adds the connector's version of behaviour, by which its converters write.
func withBehaviour(ctx context.Context, web *http.Client, address string, c connect.Config) (connect.Config, error) {
	statuses, err := rest.FetchStatuses(ctx, web, address)
	if err != nil {
		return nil, fmt.Errorf("cannot read the connector's behaviour version: %w", err)
	}

	for _, s := range statuses {
		if s.Name == c["name"] && s.Runtime != "" {
			return nil, fmt.Errorf("%s is a Java connector, and only the dead letters of built-in ones can be replayed", s.Name)
		}
		if s.Name == c["name"] && s.Behaviour != "" && s.Behaviour != behaviour.Unknown {
			return c.With(connect.BehaviourProperty, s.Behaviour), nil
		}
	}
	return c, nil
}

func (r *connectorReplay) print(result task.ReplayResult) error {
	var rows [][]any
	for _, topic := range slices.Sorted(maps.Keys(result.Sent)) {
		rows = append(rows, []any{topic, result.Sent[topic]})
	}
	if result.Requeued > 0 {
		rows = append(rows, []any{"(still bad: back to the queue)", result.Requeued})
	}
	if result.Skipped > 0 {
		rows = append(rows, []any{"(skipped)", result.Skipped})
	}
	document := struct {
		Executed bool `json:"executed"`
		task.ReplayResult
	}{r.Execute, result}
	if len(rows) == 0 {
		return r.PrintResult(document, "there are no new dead-letter records")
	}
	if !r.Execute {
		fmt.Fprintln(r.Env.Err, "nothing is sent without --execute")
	}
	return r.PrintTable(document, []string{"to", "records"}, rows)
}
