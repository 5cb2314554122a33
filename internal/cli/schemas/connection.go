// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/cli/command"
	"gregor/internal/client/bootstrap"
	"gregor/internal/config"
	"gregor/internal/config/jaas"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service"
)

const defaultRegistry = "http://localhost:8081"

// RegistryConnection holds what the commands that use a schema registry share.
type RegistryConnection struct {
	command.Connection
	URL string
}

func (c *RegistryConnection) addRegistryFlags(cmd *cobra.Command) {
	f := cmd.PersistentFlags()
	f.StringVarP(&c.URL, "registry", "r", "", "URLs of the registry; by default, schema.registry.url of --client-config or of the profile, $SCHEMA_REGISTRY_URL or "+defaultRegistry)
	f.StringVar(&c.File, "client-config", "", "file of client properties (schema.registry.url, basic.auth.user.info, bearer.auth.token, schema.registry.ssl.*)")
	f.StringVar(&c.Profile, "profile", "", "profile that gregor login has saved; if --client-config is not given, the default is $KAFKA_PROFILE or the one in use")
	c.AddPropertyFlag(f)
	f.BoolVar(&c.JSON, "json", false, "print JSON, for programs")
}

// withRegistry returns the function of a command that needs a client.
func (c *RegistryConnection) withRegistry(
	do func(ctx context.Context, r *registryclient.Client, args []string) error,
) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		if slices.Contains(args, "") {
			return command.Usagef("an argument is empty")
		}
		r, err := c.Client()
		if err != nil {
			return err
		}
		if c.Env.Prompt && slices.Contains(args, "-") { // The time that the user types is no wait for the registry.
			typed, err := io.ReadAll(io.LimitReader(c.Env.In, maxSchemaInput+1))
			if err != nil {
				return err
			}
			c.Env.In = bytes.NewReader(typed)
		}
		quiet := RegistryConnection{Connection: *c.Quiet()}
		cause := func(ctx context.Context) string { return quiet.RegistryObstacle(ctx, r) }
		defer c.Env.ExplainIfSlow(cmd.Context(), "waiting for the schema registry", cause)()
		return ExplainRegistryError(do(cmd.Context(), r, args))
	}
}

// Client returns a client of the registry. A registry at the default address must pass command.CheckCluster.
func (c *RegistryConnection) Client() (*registryclient.Client, error) {
	r, isFallback, err := c.registryClient(defaultRegistry)
	if err == nil && isFallback {
		r.WrapTransport(func(next http.RoundTripper) http.RoundTripper { return c.CheckCluster(command.Registry, next) })
	}
	return r, err
}

// RegistryObstacle says why a registry can store no change, or returns "". It asks the brokers of the profile or the
// default ones, which count only if they are the registry's.
func (c *RegistryConnection) RegistryObstacle(ctx context.Context, r *registryclient.Client) string {
	if c.CheckRegistryCluster(ctx, r, "") != nil {
		return ""
	}
	cause := c.UncreatableTopics(ctx, command.OffsetsTopic, command.TransactionTopic)
	if cause == "" {
		return ""
	}
	return "The registry needs a group and a transaction to store a change. " + cause
}

func ExplainRegistryError(err error) error {
	if refusal := command.OtherClusterError(err); refusal != nil {
		return refusal
	}
	if command.DialError(err) != nil {
		// The error is not wrapped, because it would be taken for a failed connection to a broker.
		return errors.New(err.Error() + "\n  Start one with gregor server --with registry, or name another with --registry")
	}
	return err
}

// AddClusterRegistryFlag adds the flag of clusterRegistry, which implies another flag.
func (c *RegistryConnection) AddClusterRegistryFlag(cmd *cobra.Command, implied string) {
	cmd.Flags().StringVarP(&c.URL, "registry", "r", "", "URLs of the schema registry; implies "+implied+
		"; by default, schema.registry.url of --client-config or of the profile, $SCHEMA_REGISTRY_URL or port 8081 of the first broker's host")
}

// ClusterRegistry returns the registry for the records of the cluster. If none is named, it is the one beside the first
// broker. That one must belong to the cluster, because the same id means another schema in another registry.
func (c *RegistryConnection) ClusterRegistry(ctx context.Context) (*registryclient.Client, error) {
	if err := c.FindBrokers(); err != nil {
		return nil, err
	}
	beside := registryBeside(c.Brokers)
	r, isFallback, err := c.registryClient(beside)
	if err != nil || !isFallback {
		return r, err
	}
	return r, c.CheckRegistryCluster(ctx, r, beside)
}

// registryBeside returns the default address of the registry of the first of some brokers.
func registryBeside(brokers string) string {
	host := "localhost"
	if addresses, err := bootstrap.Parse(brokers); err == nil {
		host = addresses[0].Host
	}
	return "http://" + net.JoinHostPort(host, "8081")
}

func (c *RegistryConnection) CheckRegistryCluster(ctx context.Context, r *registryclient.Client, address string) error {
	var identity command.ServiceIdentity
	stop := c.Env.NoticeIfSlow("waiting for the schema registry at %s", address)
	err := r.Do(ctx, http.MethodGet, command.Registry.IdentityPath, nil, &identity)
	stop()
	if command.DialError(err) != nil {
		return ExplainRegistryError(err)
	}
	if err != nil {
		return fmt.Errorf("cannot tell whether %s is the registry of this cluster (%w); name the registry with --registry", address, err)
	}
	return c.WithAdmin(ctx, func(ctx context.Context, a *kadm.Client) error {
		cluster, err := a.BrokerMetadata(ctx)
		if err == nil && cluster.Cluster != identity.Cluster() {
			return fmt.Errorf("the schema registry at %s belongs to another cluster; name the registry with --registry", address)
		}
		return err
	})
}

// CompleteSubjects completes the names of subjects.
func (c *RegistryConnection) CompleteSubjects(cmd *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	var subjects []string
	if r, err := c.Client(); err == nil {
		ctx, cancel := context.WithTimeout(cmd.Context(), command.CompletionTimeout)
		defer cancel()
		_ = r.Do(ctx, http.MethodGet, "/subjects", nil, &subjects) // After an error there is nothing to complete.
	}
	return command.Candidates(subjects, nil, prefix)
}

// registryClient uses the address fallback if no flag, file or variable names a registry.
func (c *RegistryConnection) registryClient(fallback string) (r *registryclient.Client, isFallback bool, _ error) {
	named := c.NamesSettings()
	if err := c.FindProfile(); err != nil {
		return nil, false, err
	}
	p, err := c.Properties()
	if err == nil {
		err = config.ResolveProviders(p)
	}
	if err != nil {
		return nil, false, err
	}
	addresses := cmp.Or(c.URL, p["schema.registry.url"], os.Getenv("SCHEMA_REGISTRY_URL"))
	isFallback = addresses == ""
	if isFallback {
		addresses = fallback
	}
	foreign := slices.ContainsFunc(registryclient.SplitURLs(addresses), func(address string) bool {
		u, err := url.Parse(address)
		return err != nil || u.User != nil || !command.IsBrokerHost(u, p["bootstrap.servers"])
	})
	if !foreign {
		ShareLogin(service.Settings(p))
	} else if !named && (addresses != p["schema.registry.url"] || c.Overrides["schema.registry.url"] != "") {
		clear(p) // the profile in use is for another registry
		p.Merge(c.Overrides)
	}
	r, err = registryclient.FromProperties(p.Merge(map[string]string{"schema.registry.url": addresses}), registryclient.Config{})
	return r, isFallback, err
}

// ShareLogin uses the cluster's password and stores where the registry has none of its own.
func ShareLogin(s service.Settings) {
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
