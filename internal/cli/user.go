// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/term"

	"gregor/internal/base/textfile"
	"gregor/internal/cli/command"
	"gregor/internal/client"
)

func newUser(e *Env) *cobra.Command {
	c := &command.Connection{Env: e}
	cmd := c.AddFlags(command.Parent("user", "list, add and delete users, who log in by SCRAM, and set their passwords"))
	cmd.AddCommand(userList(c), userAdd(c), userPassword(c), userDelete(c))
	return cmd
}

// scramUser is a user with the iterations of each mechanism.
type scramUser struct {
	Name       string           `json:"user"`
	Mechanisms map[string]int32 `json:"mechanisms"`
}

// scramUsers asks for users; without names for all. Those that do not exist are left out.
func scramUsers(ctx context.Context, cl *kgo.Client, names ...string) (out []scramUser, err error) {
	req := kmsg.NewPtrDescribeUserSCRAMCredentialsRequest()
	for _, n := range names {
		u := kmsg.NewDescribeUserSCRAMCredentialsRequestUser()
		u.Name = n
		req.Users = append(req.Users, u)
	}
	resp, err := req.RequestWith(ctx, cl)
	if err == nil {
		err = client.CodeError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, err
	}
	for _, r := range resp.Results {
		err := client.CodeError(r.ErrorCode, r.ErrorMessage)
		if errors.Is(err, kerr.ResourceNotFound) {
			continue
		}
		if err != nil {
			return nil, err
		}
		u := scramUser{r.User, map[string]int32{}}
		for _, info := range r.CredentialInfos {
			for _, m := range client.Mechanisms {
				if m.Code == info.Mechanism {
					u.Mechanisms[m.Name] = info.Iterations
				}
			}
		}
		out = append(out, u)
	}
	slices.SortFunc(out, func(a, b scramUser) int { return strings.Compare(a.Name, b.Name) })
	return out, nil
}

func userList(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "list", Aliases: []string{"ls"}, Short: "list users with the mechanisms by which they log in", Args: cobra.NoArgs,
		Example: "  gregor user list",
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				users, err := scramUsers(ctx, cl)
				if err != nil {
					return err
				}
				rows := [][]any{}
				for _, u := range users {
					for _, m := range client.Mechanisms {
						if n, ok := u.Mechanisms[m.Name]; ok {
							rows = append(rows, []any{u.Name, m.Name, n})
						}
					}
				}
				return c.PrintTable(append([]scramUser{}, users...), []string{"user", "mechanism", "iterations"}, rows)
			})
		},
	}
}

func userAdd(c *command.Connection) *cobra.Command {
	var mechanism string
	cmd := &cobra.Command{
		Use: "add USER", Short: "add a user; the password is asked for, or read from standard input", Args: cobra.ExactArgs(1),
		Example: "  gregor user add alice\n  gregor user add alice < password.txt",
		RunE: func(cmd *cobra.Command, args []string) error {
			m, ok := client.ScramMechanism(mechanism)
			if !ok {
				return command.Usagef("--mechanism %s: expected SCRAM-SHA-256 or SCRAM-SHA-512", mechanism)
			}
			password := ""
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				have, err := scramUsers(ctx, cl, args[0])
				if err != nil {
					return err
				}
				if len(have) > 0 {
					return fmt.Errorf("there is a user %s already; gregor user password sets a new password", args[0])
				}
				if err := needPassword(c, args[0], &password); err != nil {
					return err
				}
				if err := m.SetPassword(ctx, cl, args[0], password, client.MinScramIterations); err != nil {
					return err
				}
				return c.PrintResult(map[string]any{"user": args[0], "added": true}, "added %s", args[0])
			})
		},
	}
	cmd.Flags().StringVar(&mechanism, "mechanism", "SCRAM-SHA-512", "SCRAM-SHA-256 or SCRAM-SHA-512")
	return cmd
}

func userPassword(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "password USER", Short: "set a new password; it is asked for, or read from standard input", Args: cobra.ExactArgs(1), ValidArgsFunction: c.CompleteUsers,
		Example: "  gregor user password alice",
		RunE: func(cmd *cobra.Command, args []string) error {
			password := ""
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				have, err := scramUsers(ctx, cl, args[0])
				if err != nil {
					return err
				}
				if len(have) == 0 {
					return fmt.Errorf("there is no user %s (see gregor user list)", args[0])
				}
				if err := needPassword(c, args[0], &password); err != nil {
					return err
				}
				for _, m := range client.Mechanisms { // one a request: Kafka refuses a user twice
					if n, ok := have[0].Mechanisms[m.Name]; ok {
						if err := m.SetPassword(ctx, cl, args[0], password, n); err != nil {
							return err
						}
					}
				}
				return c.PrintResult(map[string]any{"user": args[0], "changed": true}, "changed the password of %s", args[0])
			})
		},
	}
}

func userDelete(c *command.Connection) *cobra.Command {
	return &cobra.Command{
		Use: "delete USER...", Aliases: []string{"rm"}, Short: "delete users; their ACLs and quotas stay", Args: cobra.MinimumNArgs(1), ValidArgsFunction: c.CompleteUsers,
		Example: "  gregor user delete alice",
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.WithRequests(cmd.Context(), func(ctx context.Context, cl *kgo.Client) error {
				for _, name := range args {
					have, err := scramUsers(ctx, cl, name)
					if err != nil {
						return err
					}
					if len(have) == 0 {
						return fmt.Errorf("there is no user %s (see gregor user list)", name)
					}
					for _, m := range client.Mechanisms {
						if _, ok := have[0].Mechanisms[m.Name]; !ok {
							continue
						}
						req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
						req.Deletions = append(req.Deletions, kmsg.AlterUserSCRAMCredentialsRequestDeletion{Name: name, Mechanism: m.Code})
						if err := client.AlterScram(ctx, cl, req); err != nil {
							return err
						}
					}
					if err := c.PrintResult(map[string]any{"user": name, "deleted": true}, "deleted %s", name); err != nil {
						return err
					}
				}
				return nil
			})
		},
	}
}

// needPassword reads a password unless there is one: from the terminal, twice and without an echo, or
// the first line of standard input. It is never an argument, which other users of the machine could see.
func needPassword(c *command.Connection, user string, password *string) error {
	if *password != "" {
		return nil
	}
	var text string
	var err error
	if f, ok := c.Env.In.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		var again string
		if text, err = askPassword(c, f, "Password for "+user+": "); err == nil {
			again, err = askPassword(c, f, "Again: ")
		}
		if err == nil && text != again {
			err = errors.New("the two passwords differ")
		}
	} else if text, err = bufio.NewReader(textfile.NewReader(c.Env.In)).ReadString('\n'); errors.Is(err, io.EOF) {
		err = nil
	}
	text = strings.TrimRight(text, "\r\n")
	if err == nil && text == "" {
		err = errors.New("the password is empty")
	}
	*password = text
	return err
}

func askPassword(c *command.Connection, f *os.File, question string) (string, error) {
	fmt.Fprint(c.Env.Err, question)
	text, err := term.ReadPassword(int(f.Fd()))
	fmt.Fprintln(c.Env.Err)
	return string(text), err
}
