// SPDX-License-Identifier: Apache-2.0

package server

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"gregor/internal/base/sockerr"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka/dump"
	"gregor/internal/service"
	"gregor/internal/service/console"
)

func consoleOptions() console.Options {
	return console.Options{InternalRecordJSON: dump.InternalRecordJSON}
}

// Console returns `gregor console`.
func Console(e *command.Env) *cobra.Command {
	c := &command.Connection{Env: e}
	var address string
	var overrides []string
	cmd := c.AddBrokerFlags(&cobra.Command{
		Use: "console", Short: "serve the web console for clusters of Gregor or Apache Kafka", Args: cobra.NoArgs,
		Long: "Serve the web console on this machine, for one person. It acts as the user of the client\n" +
			"properties. Without connection flags it offers the cluster of every profile (gregor login).\n\n" +
			"gregor server has the console built in, and prints its address.",
		Example: "  gregor console\n  gregor console -b kafka1:9092\n  gregor console --profile prod -o changes=never",
		RunE: func(cmd *cobra.Command, _ []string) error {
			clusters, err := consoleClusters(c, overrides)
			if err != nil {
				return err
			}
			return runService(cmd.Context(), clusters[0], e.Out, func(context.Context, *service.Env) (*service.Running, error) {
				running, err := consoleOptions().StartStandalone(address, clusters)
				if sockerr.Is(err, syscall.EADDRINUSE) {
					err = fmt.Errorf("%s is in use; choose another address with --listen", address)
				}
				return running, err
			})
		},
	})
	cmd.Flags().StringVar(&address, "listen", "127.0.0.1:9645", "loopback address of the page")
	cmd.Flags().StringArrayVarP(&overrides, "override", "o", nil, "name=value of a setting, with or without gregor.console. before it; may be repeated")
	return cmd
}

// consoleClusters returns the cluster that other commands would use, and without flags those of the other
// profiles too.
func consoleClusters(c *command.Connection, overrides []string) ([]*service.Env, error) {
	onlyOne := c.HasFlags()
	first, err := consoleCluster(c, overrides)
	clusters := []*service.Env{first}
	if err != nil || onlyOne {
		return clusters, err
	}
	names, err := c.Env.Profiles.Names()
	for _, name := range names {
		if name == c.UsedProfile {
			continue
		}
		if other, err := consoleCluster(&command.Connection{Env: c.Env, Profile: name}, overrides); err == nil {
			clusters = append(clusters, other)
		} else {
			fmt.Fprintf(c.Env.Err, "profile %s is left out: %v\n", name, err)
		}
	}
	return clusters, err
}

func consoleCluster(c *command.Connection, overrides []string) (*service.Env, error) {
	const prefix = "gregor.console."
	if err := c.FindBrokers(); err != nil {
		return nil, err
	}
	properties, err := c.Properties()
	if err != nil {
		return nil, err
	}
	firstBroker, _, _ := strings.Cut(c.Brokers, ",")
	settings := map[string]string{prefix + "name": cmp.Or(c.UsedProfile, firstBroker)}
	for _, o := range overrides {
		name, value, ok := strings.Cut(o, "=")
		if !ok {
			return nil, command.Usagef("--override %q: expected name=value", o)
		}
		settings[prefix+strings.TrimPrefix(strings.TrimSpace(name), prefix)] = value
	}
	properties["bootstrap.servers"] = c.Brokers
	return service.Standalone("console", settings, properties, slog.New(logHandler(c.Env)))
}
