// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/command"
)

const exportHeader = `# Written by gregor export, for gregor apply -f. It has only the topics that the exporting user may describe.
# Brokers do not reveal passwords: for another cluster, add a passwordFile to each user that has mechanisms.
`

// Export returns gregor export.
func Export(e *command.Env) *cobra.Command {
	c := &cluster{}
	c.Env = e
	var sections []string
	var withoutServices bool
	cmd := c.AddBrokerFlags(&cobra.Command{
		Use: "export", Short: "print topics, users, ACLs, roles and quotas as a file for gregor apply", Args: cobra.NoArgs,
		Long: "Print the topics, users, ACLs, roles and quotas of a Gregor or Kafka cluster as YAML. Records,\n" +
			"passwords and the brokers' internal topics are left out. The settings of groups are printed only\n" +
			"if a group has gregor.share.order=key, or if --only names groups.",
		Example: "  gregor export > cluster.yaml\n  gregor export --only topics -b kafka-1 | gregor apply -f - -b gregor-1",
		RunE: func(cmd *cobra.Command, _ []string) error {
			isUnknown := func(name string) bool { return !slices.Contains(manifest.Sections, name) }
			if len(sections) == 0 || slices.ContainsFunc(sections, isUnknown) {
				return command.Usagef("--only: expected topics, users, roles, quotas or groups; ACLs belong to users and roles")
			}
			isChosen := cmd.Flags().Changed("only")
			return c.exitError(cmd.Context(), c.export(cmd.Context(), sections, isChosen, withoutServices))
		},
	})

	cmd.Flags().StringSliceVar(&sections, "only", manifest.Sections, "sections to print, with commas between")
	cmd.Flags().BoolVar(&withoutServices, "no-service-topics", false, "leave out the topics of Connect, MirrorMaker and the schema registry")
	command.CompleteFlag(cmd, "only", manifest.Sections...)
	return cmd
}

func (c *cluster) export(ctx context.Context, sections []string, isChosen, withoutServices bool) error {
	if err := c.connect(); err != nil {
		return err
	}
	defer c.client.Close()

	has := func(section string) bool { return slices.Contains(sections, section) }
	needed := scope{allTopics: has("topics"), acls: has("users") || has("roles"), users: has("users"), quotas: has("quotas")}
	if isChosen && has("groups") {
		needed.otherGroups = everyGroup
	}
	state, err := c.observe(ctx, needed)
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("%w\nThat needs describe and describe-configs on the cluster; --only topics does not", err)
	}
	if err != nil {
		return c.explain(err)
	}
	if !isChosen {
		c.addGroupsIfOrdered(ctx, &state)
	}
	if err := ctx.Err(); err != nil {
		return c.explain(err)
	}

	names := state.ServiceTopics()
	if withoutServices {
		for _, name := range names {
			delete(state.Topics, name)
		}
	} else if len(names) > 0 {
		fmt.Fprintf(c.Env.Err, "note: services create these topics themselves, and --no-service-topics leaves them out: %s\n",
			command.EscapeControls(strings.Join(names, ", ")))
	}

	for _, rule := range state.Ineffective() {
		fmt.Fprintf(c.Env.Err, "note: a stored rule has no effect: %s\n", command.EscapeControls(rule))
	}

	file := state.File()
	file.Principals = slices.DeleteFunc(file.Principals, func(p manifest.Principal) bool {
		kind, _ := manifest.Label(p.Name)
		return !has(kind + "s")
	})
	body, err := manifest.Format(file)
	if err != nil {
		return err
	}

	text := append([]byte(exportHeader), body...)
	if _, err := c.Env.Out.Write(text); err != nil {
		return err
	}

	if _, err := manifest.Read(bytes.NewReader(text)); err != nil {
		return fmt.Errorf("the file is printed, but gregor apply will refuse it: %w", err)
	}
	return nil
}
