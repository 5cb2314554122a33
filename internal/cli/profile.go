// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"errors"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/config/jaas"
)

func newProfile(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := command.Parent("profile", "list, choose and delete the profiles that gregor login has saved")
	cmd.PersistentFlags().BoolVar(&c.JSON, "json", false, "print JSON, for programs")
	cmd.AddCommand(profileList(c), profileUse(c), profilePath(c), profileDelete(c))
	return cmd
}

// profileSummary is a profile without its secrets.
type profileSummary struct {
	Name     string `json:"profile"`
	InUse    bool   `json:"in_use"`
	Brokers  string `json:"brokers"`
	Protocol string `json:"protocol"`
	User     string `json:"user"`
	Registry string `json:"registry,omitempty"`
	Connect  string `json:"connect,omitempty"`
}

func summarizeProfile(e *Env, name, inUse string) (profileSummary, error) {
	file, err := e.Profiles.File(name)
	if err != nil {
		return profileSummary{}, err
	}
	p, err := client.Load(file)
	login, _ := jaas.Parse(p["sasl.jaas.config"]) // there may be none
	return profileSummary{
		Name: name, InUse: name == inUse, Brokers: p["bootstrap.servers"],
		Protocol: cmp.Or(p["security.protocol"], "PLAINTEXT"), User: login.Username(),
		Registry: withoutLogins(p[command.Registry.Property]), Connect: withoutLogins(p[command.Worker.Property]),
	}, err
}

func profileList(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list the profiles", Args: cobra.NoArgs, Example: "  gregor profile list",
		RunE: func(*cobra.Command, []string) error {
			inUse, problems := c.Env.DefaultProfile()
			names, err := c.Env.Profiles.Names()
			if err != nil {
				return err
			}
			all := []profileSummary{}
			rows := [][]any{}
			for _, name := range names {
				s, err := summarizeProfile(c.Env, name, inUse)
				if err != nil {
					problems = errors.Join(problems, err)
					continue
				}
				mark := ""
				if s.InUse {
					mark = "*"
				}
				all = append(all, s)
				rows = append(rows, []any{s.Name, mark, s.Brokers, s.Protocol, s.User})
			}
			return errors.Join(c.PrintTable(all, []string{"profile", "in use", "brokers", "protocol", "user"}, rows), problems)
		},
	}
}

func profileUse(c *command.Connection) *cobra.Command {
	var none bool
	cmd := &cobra.Command{
		Use: "use {PROFILE | --none}", Short: "choose the profile of commands without connection flags",
		Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.CompleteProfiles,
		Example: "  gregor profile use prod\n  gregor profile use --none",
		RunE: func(_ *cobra.Command, args []string) error {
			if none == (len(args) == 1) {
				return command.Usagef("expected either a profile or --none")
			}
			if !none {
				return useProfile(c, args[0])
			}
			if err := c.Env.Profiles.UseNone(); err != nil {
				return err
			}
			return c.PrintResult(map[string]any{"profile": "", "in_use": false}, "no profile is in use")
		},
	}
	cmd.Flags().BoolVar(&none, "none", false, "use no profile: commands connect to "+command.DefaultBroker)
	return cmd
}

func useProfile(c *command.Connection, name string) error {
	if err := c.Env.Profiles.Use(name); err != nil {
		return err
	}
	counts, err := c.Env.DefaultProfile()
	if err != nil {
		return err
	}
	result := map[string]any{"profile": name, "in_use": counts == name}
	if counts != name {
		return c.PrintResult(result, "profile %s is chosen, but not in use while KAFKA_PROFILE or KAFKA_BROKERS is set", name)
	}
	return c.PrintResult(result, "profile %s is in use", name)
}

func profilePath(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "path PROFILE", Short: "print the path of a profile's file, for Kafka's tools and clients",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteProfiles,
		Example: "  gregor profile path prod",
		RunE: func(_ *cobra.Command, args []string) error {
			file, err := c.Env.Profiles.File(args[0])
			if err != nil {
				return err
			}
			return c.PrintResult(map[string]any{"profile": args[0], "path": file}, "%s", file)
		},
	}
}

func profileDelete(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "delete PROFILE", Aliases: []string{"rm"}, Short: "delete a profile with its password",
		Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteProfiles,
		Example: "  gregor profile delete prod",
		RunE: func(_ *cobra.Command, args []string) error {
			if err := c.Env.Profiles.Delete(args[0]); err != nil {
				return err
			}
			return c.PrintResult(map[string]any{"profile": args[0], "deleted": true}, "deleted profile %s", args[0])
		},
	}
}
