// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"gregor/internal/broker/node"
	"gregor/internal/cli/kafka"
	"gregor/internal/client"
	"gregor/internal/service"
	"gregor/internal/service/console"
)

func init() {
	node.Release = Version
	serverServices["console"] = func(*Env) service.Start { return consoleOptions().Start }
}

func consoleOptions() console.Options {
	return console.Options{InternalRecordJSON: kafka.InternalRecordJSON}
}

func newConsole(e *Env) *cobra.Command {
	c := &connection{env: e}
	var address string
	var overrides []string
	cmd := c.addBrokerFlags(&cobra.Command{
		Use: "console", Short: "serve the web console for clusters of Gregor or Apache Kafka", Args: cobra.NoArgs,
		Long: "Serve the web console on this machine, for one person. It acts as the user of the client\n" +
			"properties. Without connection flags it offers the cluster of every profile (gregor login).\n\n" +
			"gregor server has the console built in, and prints its address.",
		Example: "  gregor console\n  gregor console -b kafka1:9092\n  gregor console --profile prod -o changes=never",
		RunE: func(cmd *cobra.Command, _ []string) error {
			clusters, err := c.consoleClusters(overrides)
			if err != nil {
				return err
			}
			return service.Run(cmd.Context(), clusters[0], e.Out, func(context.Context, *service.Env) (*service.Running, error) {
				running, err := consoleOptions().StartStandalone(address, clusters)
				if errors.Is(err, syscall.EADDRINUSE) {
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
func (c *connection) consoleClusters(overrides []string) ([]*service.Env, error) {
	onlyOne := c.brokers+c.file+c.profile != ""
	first, err := c.consoleCluster(overrides)
	clusters := []*service.Env{first}
	if err != nil || onlyOne {
		return clusters, err
	}
	names, err := c.env.Profiles.Names()
	for _, name := range names {
		if name == c.usedProfile {
			continue
		}
		if other, err := (&connection{env: c.env, profile: name}).consoleCluster(overrides); err == nil {
			clusters = append(clusters, other)
		} else {
			fmt.Fprintf(c.env.Err, "profile %s is left out: %v\n", name, err)
		}
	}
	return clusters, err
}

func (c *connection) consoleCluster(overrides []string) (*service.Env, error) {
	const prefix = "gregor.console."
	if err := c.findBrokers(); err != nil {
		return nil, err
	}
	properties, err := client.Load(c.file)
	if err != nil {
		return nil, err
	}
	firstBroker, _, _ := strings.Cut(c.brokers, ",")
	settings := map[string]string{prefix + "name": cmp.Or(c.usedProfile, firstBroker)}
	for _, o := range overrides {
		name, value, ok := strings.Cut(o, "=")
		if !ok {
			return nil, &usageError{fmt.Errorf("--override %q: expected name=value", o)}
		}
		settings[prefix+strings.TrimPrefix(strings.TrimSpace(name), prefix)] = value
	}
	return service.Standalone("console", settings, properties.Merge(map[string]string{"bootstrap.servers": c.brokers}), slog.New(logHandler(c.env.Err)))
}
