// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"gregor/internal/client"
	"gregor/internal/config/jaas"
)

// defaultProfile returns the profile of commands without connection flags, "" if there is none.
func (e *Env) defaultProfile() (string, error) {
	if e == nil || e.Profiles == "" {
		return "", nil
	}
	if e.Profile != "" || os.Getenv("KAFKA_BROKERS") != "" {
		return e.Profile, nil
	}
	return e.Profiles.Current()
}

// findProfile sets the file to that of the profile that counts. With --brokers only --profile does, so
// that a password is never sent to another cluster by accident.
func (c *connection) findProfile() (err error) {
	name := c.profile
	switch {
	case c.usedProfile != "":
		return nil
	case name != "" && c.file != "":
		return &usageError{errors.New("--profile and --client-config cannot be used together")}
	case name == "" && c.file == "" && c.brokers == "":
		name, err = c.env.defaultProfile()
	}
	if name == "" || err != nil {
		return err
	}
	if c.file, err = c.env.Profiles.File(name); err == nil {
		c.usedProfile = name
	}
	return err
}

// profiles completes the names of profiles.
func (c *connection) profiles(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
	names, _ := c.env.Profiles.Names() // nothing to complete then
	return names, cobra.ShellCompDirectiveNoFileComp
}

func newProfile(e *Env) *cobra.Command {
	c := &connection{env: e}
	cmd := parent("profile", "list, choose and delete the profiles that gregor login has saved")
	cmd.PersistentFlags().BoolVar(&c.json, "json", false, "print JSON, for programs")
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
}

func (e *Env) summarizeProfile(name, inUse string) (profileSummary, error) {
	file, err := e.Profiles.File(name)
	if err != nil {
		return profileSummary{}, err
	}
	p, err := client.Load(file)
	login, _ := jaas.Parse(p["sasl.jaas.config"]) // there may be none
	return profileSummary{name, name == inUse, p["bootstrap.servers"], cmp.Or(p["security.protocol"], "PLAINTEXT"), login.Username()}, err
}

func profileList(c *connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list the profiles", Args: cobra.NoArgs, Example: "  gregor profile list",
		RunE: func(*cobra.Command, []string) error {
			inUse, problems := c.env.defaultProfile()
			names, err := c.env.Profiles.Names()
			if err != nil {
				return err
			}
			all, rows := []profileSummary{}, [][]any{}
			for _, name := range names {
				s, err := c.env.summarizeProfile(name, inUse)
				if err != nil {
					problems = errors.Join(problems, err)
					continue
				}
				mark := ""
				if s.InUse {
					mark = "*"
				}
				all, rows = append(all, s), append(rows, []any{s.Name, mark, s.Brokers, s.Protocol, s.User})
			}
			return errors.Join(c.printTable(all, []string{"profile", "in use", "brokers", "protocol", "user"}, rows), problems)
		},
	}
}

func profileUse(c *connection) *cobra.Command {
	var none bool
	cmd := &cobra.Command{
		Use: "use {PROFILE | --none}", Short: "choose the profile of commands without connection flags", Args: cobra.MaximumNArgs(1), ValidArgsFunction: c.profiles,
		Example: "  gregor profile use prod\n  gregor profile use --none",
		RunE: func(_ *cobra.Command, args []string) error {
			if none == (len(args) == 1) {
				return &usageError{errors.New("expected either a profile or --none")}
			}
			if !none {
				return c.useProfile(args[0])
			}
			if err := c.env.Profiles.UseNone(); err != nil {
				return err
			}
			return c.printResult(map[string]any{"profile": "", "in_use": false}, "no profile is in use")
		},
	}
	cmd.Flags().BoolVar(&none, "none", false, "use no profile: commands connect to "+defaultBroker)
	return cmd
}

func (c *connection) useProfile(name string) error {
	if err := c.env.Profiles.Use(name); err != nil {
		return err
	}
	counts, err := c.env.defaultProfile()
	if err != nil {
		return err
	}
	result := map[string]any{"profile": name, "in_use": counts == name}
	if counts != name {
		return c.printResult(result, "profile %s is chosen, but not in use while KAFKA_PROFILE or KAFKA_BROKERS is set", name)
	}
	return c.printResult(result, "profile %s is in use", name)
}

func profilePath(c *connection) *cobra.Command {
	return &cobra.Command{
		Use: "path PROFILE", Short: "print the path of a profile's file, for Kafka's tools and clients", Args: cobra.ExactArgs(1), ValidArgsFunction: c.profiles,
		Example: "  gregor profile path prod",
		RunE: func(_ *cobra.Command, args []string) error {
			file, err := c.env.Profiles.File(args[0])
			if err != nil {
				return err
			}
			return c.printResult(map[string]any{"profile": args[0], "path": file}, "%s", file)
		},
	}
}

func profileDelete(c *connection) *cobra.Command {
	return &cobra.Command{
		Use: "delete PROFILE", Aliases: []string{"rm"}, Short: "delete a profile with its password", Args: cobra.ExactArgs(1), ValidArgsFunction: c.profiles,
		Example: "  gregor profile delete prod",
		RunE: func(_ *cobra.Command, args []string) error {
			if err := c.env.Profiles.Delete(args[0]); err != nil {
				return err
			}
			return c.printResult(map[string]any{"profile": args[0], "deleted": true}, "deleted profile %s", args[0])
		},
	}
}
