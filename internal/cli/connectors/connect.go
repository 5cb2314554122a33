// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/service/connect/rest"
	"gregor/internal/service/connect/server"
	"gregor/internal/service/httpd"
)

// Commands returns the subcommands of connect. All but install are clients of a worker's REST API.
func Commands(e *command.Env) []*cobra.Command {
	c := &workerConnection{Connection: command.Connection{Env: e}}
	commands := []*cobra.Command{
		connectStatus(c), connectShow(c), connectCreate(c), connectApply(c), connectSet(c),
		connectPause(c), connectResume(c), connectStop(c), connectRestart(c), connectDelete(c), connectPlugins(c), connectUninstall(c),
		connectOffsets(c), connectResetOffsets(c),
	}
	for _, cmd := range commands {
		addURLFlag(cmd, &c.address)
		f := cmd.Flags()
		f.StringVar(&c.File, "client-config", "", "file of Kafka client properties with the user, password and certificates")
		f.StringVar(&c.Profile, "profile", "", "profile that gregor login has saved; by default, $KAFKA_PROFILE or the one in use")
		c.AddPropertyFlag(f)
		f.BoolVar(&c.JSON, "json", false, "print JSON, for programs")
		_ = cmd.RegisterFlagCompletionFunc("profile", c.CompleteProfiles)
	}
	return append(commands, connectInstall(e))
}

func addURLFlag(cmd *cobra.Command, address *string) {
	help := command.WorkerURLHelp
	if cmd.Name() == "install" || cmd.Name() == "uninstall" {
		help = "the REST API of this machine's worker; by default, $KAFKA_CONNECT_URL or "
	}
	cmd.Flags().StringVar(address, "url", "", help+server.DefaultURL)
}

func printWarnings(e *command.Env, warnings []string) {
	for _, warning := range warnings {
		fmt.Fprintln(e.Err, "warning: "+command.EscapeControls(warning))
	}
}

// workerConnection holds what those commands share.
type workerConnection struct {
	command.Connection
	address string
}

// withWorker runs do with a client of the worker, and explains the usual failures.
func (c *workerConnection) withWorker(do func(address string, web *http.Client) error) error {
	address, web, err := c.WorkerClient(c.address, server.DefaultURL)
	if err != nil {
		return err
	}
	defer web.CloseIdleConnections()
	defer c.Env.NoticeIfSlow("waiting for the Connect worker at %s", address)()
	err = do(address, web)
	if refusal := command.OtherClusterError(err); refusal != nil {
		return refusal
	}
	if dial := command.DialError(err); dial != nil {
		return fmt.Errorf("cannot connect to a Connect worker (%w). Is one running (gregor server --with connect), and is this its address (--url)?", dial)
	}
	refused, ok := errors.AsType[*httpd.Error](err)
	switch {
	case !ok:
		return err
	case refused.Status == http.StatusUnauthorized:
		return fmt.Errorf("%w. Give the credentials with --profile or --client-config", err)
	}
	return errors.New(command.WithoutControlCodes(err.Error())) // It may quote a connector's configuration.
}

// call sends body as JSON, and decodes the response into result. Either may be nil.
func (c *workerConnection) call(ctx context.Context, method, path string, body, result any) (err error) {
	call := rest.Call{Method: method}
	if body != nil {
		if call.Body, err = json.Marshal(body); err != nil {
			return err
		}
	}
	return c.withWorker(func(address string, web *http.Client) error {
		call.URL = address + path
		return call.Do(ctx, web, result)
	})
}

func connectorPath(name string) string { return "/connectors/" + url.PathEscape(name) }

// namesConnectors refuses an empty name, whose path would be that of all connectors.
func namesConnectors(count cobra.PositionalArgs) cobra.PositionalArgs {
	return cobra.MatchAll(count, func(_ *cobra.Command, args []string) error {
		if slices.Contains(args, "") {
			return errors.New("an argument is empty")
		}
		return nil
	})
}

func (c *workerConnection) completeConnectors(cmd *cobra.Command, have []string, prefix string) ([]string, cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(cmd.Context(), command.CompletionTimeout)
	defer cancel()
	var names []string
	_ = c.call(ctx, http.MethodGet, "/connectors", nil, &names) // After an error there is nothing to complete.
	return command.Candidates(names, have, prefix)
}
