// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service"
)

const defaultRegistry = "http://localhost:8081"

// registryConnection holds what the commands of gregor schema share.
type registryConnection struct {
	command.Connection
	url string
}

func (c *registryConnection) addRegistryFlags(cmd *cobra.Command) {
	f := cmd.PersistentFlags()
	f.StringVarP(&c.url, "registry", "r", "", "URLs of the registry; without it schema.registry.url of --client-config or of the profile, $SCHEMA_REGISTRY_URL or "+defaultRegistry)
	f.StringVar(&c.File, "client-config", "", "file of client properties (schema.registry.url, basic.auth.user.info, bearer.auth.token, schema.registry.ssl.*)")
	f.StringVar(&c.Profile, "profile", "", "profile that gregor login has saved; without --client-config $KAFKA_PROFILE or the one in use")
	f.BoolVar(&c.JSON, "json", false, "print JSON, for programs")
}

// withRegistry returns the function of a command that needs a client.
func (c *registryConnection) withRegistry(
	do func(ctx context.Context, r *registryclient.Client, args []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if slices.Contains(args, "") {
			return command.Usagef("an argument is empty")
		}
		r, err := c.registryClient()
		if err != nil {
			return err
		}
		if err = do(cmd.Context(), r, args); command.DialError(err) != nil {
			return fmt.Errorf("%w\n  Start one with gregor server --with registry, or name another with --registry", err)
		}
		return err
	}
}

func (c *registryConnection) registryClient() (*registryclient.Client, error) {
	named := c.Profile != "" || c.File != ""
	if err := c.FindProfile(); err != nil {
		return nil, err
	}
	p, err := client.Load(c.File)
	if err == nil {
		err = config.ResolveProviders(p)
	}
	if err != nil {
		return nil, err
	}
	addresses := cmp.Or(c.url, p["schema.registry.url"], os.Getenv("SCHEMA_REGISTRY_URL"), defaultRegistry)
	foreign := slices.ContainsFunc(registryclient.SplitURLs(addresses), func(address string) bool {
		u, err := url.Parse(address)
		return err != nil || u.User != nil || !command.IsBrokerHost(u, p["bootstrap.servers"])
	})
	if !foreign {
		shareLoginWithRegistry(service.Settings(p))
	} else if !named && addresses != p["schema.registry.url"] {
		clear(p) // the profile in use is for another registry
	}
	return registryclient.FromProperties(p.Merge(map[string]string{"schema.registry.url": addresses}), registryclient.Config{})
}

// shareLoginWithRegistry uses the cluster's password and stores where the registry has none of its own.
func shareLoginWithRegistry(s service.Settings) {
	if len(s.Below("schema.registry.ssl.")) == 0 {
		for name, value := range s.Below("ssl.") {
			s["schema.registry.ssl."+name] = value
		}
	}
	login, err := jaas.Parse(s["sasl.jaas.config"])
	if err == nil && login.Password() != "" && s["basic.auth.user.info"]+s["bearer.auth.token"] == "" {
		s["basic.auth.user.info"] = login.Username() + ":" + login.Password()
	}
}
