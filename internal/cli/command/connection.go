// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/bootstrap"
	"gregor/internal/client/bounded"
)

// Connection holds what all commands for a cluster share: the flags, how to connect, and the output
// format.
type Connection struct {
	Env     *Env
	Brokers string // --brokers; findBrokers sets it if the flag is missing
	found   string // what FindBrokers last set Brokers to
	File    string
	JSON    bool
	printed bool // a result was printed, so the command must not be retried

	// loaded is the content of loadedFile, which is read once because it may be a pipe.
	loaded     client.Properties
	loadedFile string

	// Overrides are the properties of -X. PassesOn is set by a command that hands all of them to a client of its own.
	Overrides client.Properties
	PassesOn  bool

	Profile     string // --profile
	UsedProfile string // the profile that file belongs to

	// ServesOthers is set by a service. Its callers would get the rights of Env.AdminConfig, so it never uses that file.
	ServesOthers    bool
	usesAdminConfig bool // File is Env.AdminConfig, which the user has not named

	// ActsOnAnswers is set by a command that changes the cluster according to what it reads from a service.
	ActsOnAnswers bool
	check         *clusterCheck // It is nil until CheckCluster needs it.
}

// AddFlags adds the flags to a command and its subcommands.
func (c *Connection) AddFlags(cmd *cobra.Command) *cobra.Command {
	c.AddBrokerFlags(cmd).PersistentFlags().BoolVar(&c.JSON, "json", false, "print JSON, for programs")
	return cmd
}

// DefaultBroker is the address of a server that was started without settings.
const DefaultBroker = "localhost:9092"

// AddBrokerFlags adds the flags for the brokers' addresses.
func (c *Connection) AddBrokerFlags(cmd *cobra.Command) *cobra.Command {
	f := cmd.PersistentFlags()
	f.StringVarP(&c.Brokers, "brokers", "b", "", "brokers to connect to, host or host:port with commas between; by default, bootstrap.servers of --client-config or of the profile, $KAFKA_BROKERS or "+DefaultBroker)
	f.StringVar(&c.File, "client-config", "", "file of Kafka client properties (bootstrap.servers, security.protocol, sasl.*, ssl.*)")
	f.StringVar(&c.Profile, "profile", "", "profile that gregor login has saved; if no connection flag is given, the default is $KAFKA_PROFILE or the one in use")
	c.AddPropertyFlag(f)
	_ = cmd.RegisterFlagCompletionFunc("profile", c.CompleteProfiles) // fails only for an unknown flag
	return cmd
}

// FindBrokers sets the brokers' addresses from the flag, else from the file, the environment or the
// default, in this order. Valid addresses then have the form host:port, with commas between.
func (c *Connection) FindBrokers() error {
	if c.found != "" && c.found == c.Brokers {
		return nil
	}
	if err := c.FindProfile(); err != nil {
		return err
	}
	if c.Env != nil && c.Env.AdminConfig != "" && !c.ServesOthers && !c.HasFlags() && os.Getenv("KAFKA_BROKERS") == "" {
		c.File, c.usesAdminConfig = c.Env.AdminConfig, true
	}

	p, err := c.Properties()
	if err != nil {
		return err
	}

	given := cmp.Or(c.Brokers, p["bootstrap.servers"], os.Getenv("KAFKA_BROKERS"), DefaultBroker)
	c.Brokers = bootstrap.Canonical(given)
	c.found = c.Brokers
	if c.Env != nil && !c.PassesOn {
		p.CheckListenerNames(given, c.Env.Err)
		c.reportUnusedProperties()
	}
	return nil
}

// RequestTimeout is how long a broker may take to respond.
const RequestTimeout = 10 * time.Second

// NewClient returns a client of the cluster that the flags name.
func (c *Connection) NewClient(more ...kgo.Opt) (*kgo.Client, error) {
	opts, err := c.Options()
	if err != nil {
		return nil, err
	}
	return bounded.NewClient(append(opts, more...)...)
}

// Options returns the options of such a client.
func (c *Connection) Options() ([]kgo.Opt, error) {
	if err := c.FindBrokers(); err != nil {
		return nil, err
	}

	p, err := c.Properties()
	if err != nil {
		return nil, err
	}

	p["bootstrap.servers"] = c.Brokers
	return client.Properties{"client.id": "gregor-cli", "default.api.timeout.ms": "10000"}.Merge(p).Options(c.Env.Err)
}

// Deadline is how long a command may take: default.api.timeout.ms of the client properties, if set.
func (c *Connection) Deadline() time.Duration {
	p, _ := c.Properties() // NewClient has reported the error already.
	if ms, err := strconv.ParseInt(p["default.api.timeout.ms"], 10, 32); err == nil {
		return time.Duration(ms) * time.Millisecond
	}
	return 3 * RequestTimeout
}

// WithAdmin runs do with an admin client and a deadline, and retries it after retriable errors.
func (c *Connection) WithAdmin(ctx context.Context, do func(context.Context, *kadm.Client) error) error {
	return c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) error { return do(ctx, kadm.NewClient(cl)) })
}

// WithRequests is withAdmin for requests that kadm does not have.
func (c *Connection) WithRequests(ctx context.Context, do func(context.Context, *kgo.Client) error) error {
	cl, err := c.NewClient()
	if err != nil {
		return err
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(ctx, c.Deadline())
	defer cancel()
	defer c.Env.NoticeIfSlow("waiting for the cluster at %s to complete the request", c.Brokers)()
	began := time.Now()
	reported := false
	// The result of Retry may stand for another error, so err is the one that counts.
	_ = client.Retry(ctx, func() error {
		err = do(ctx, cl)
		switch {
		case c.printed:
			return nil
		case DialError(err) != nil && time.Since(began) < failoverTimeout && c.reachableBroker(ctx) != "":
			return kerr.LeaderNotAvailable // retry until other brokers have taken over
		case client.IsRetriable(err) && !reported && time.Since(began) > failoverTimeout:
			reported = true
			fmt.Fprintf(c.Env.Err, "%s. Retrying.\n", strings.TrimSuffix(c.ExplainError(err).Error(), "."))
		}
		return err
	})
	return c.ExplainError(err)
}

// failoverTimeout is how long a cluster may take to elect new leaders after a broker has failed.
const failoverTimeout = 5 * time.Second

// WithClient runs do with a client, and closes it.
func (c *Connection) WithClient(ctx context.Context, do func(context.Context, *kgo.Client, *kadm.Client) error) error {
	cl, err := c.NewClient()
	if err != nil {
		return err
	}
	defer cl.Close()
	return c.ExplainError(do(ctx, cl, kadm.NewClient(cl)))
}

// FindProfile sets the file to that of the profile that counts. With --brokers only --profile does, so
// that a password is never sent to another cluster by accident.
func (c *Connection) FindProfile() (err error) {
	name := c.Profile
	switch {
	case c.UsedProfile != "":
		return nil
	case name != "" && c.File != "":
		return Usagef("--profile and --client-config cannot be used together")
	case name == "" && c.File == "" && c.Brokers == "" && c.Overrides["bootstrap.servers"] == "":
		name, err = c.Env.DefaultProfile()
	}
	if name == "" || err != nil {
		return err
	}
	if c.File, err = c.Env.Profiles.File(name); err == nil {
		c.UsedProfile = name
	}
	return err
}

// NamesSettings reports whether the user has named a file or a profile. Other settings are not sent to any host that is asked for.
func (c *Connection) NamesSettings() bool {
	return c.Profile != "" || (c.File != "" && c.UsedProfile == "" && !c.usesAdminConfig)
}

// Quiet returns a connection to the same cluster that prints nothing, not even warnings about its properties.
func (c *Connection) Quiet() *Connection {
	env := *c.Env
	env.Out = io.Discard
	env.Err = io.Discard
	quiet := *c
	quiet.Env = &env
	return &quiet
}
