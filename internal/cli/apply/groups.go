// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/config"
	"gregor/internal/diagnose"
)

func everyGroup(string) bool { return true }

// groupReader returns the part of observe for groups. After a refusal, the state has the other groups.
func (c *cluster) groupReader(s scope) func(context.Context, *plan.State) error {
	return func(ctx context.Context, state *plan.State) (err error) {
		var names []string
		if s.otherGroups != nil {
			names, err = admin.GroupsWithSettings(ctx, c.client)
			if err != nil {
				return err
			}
			names = slices.DeleteFunc(names, func(name string) bool { return !s.otherGroups(name) })
		}
		for _, g := range s.groups {
			names = append(names, g.Name)
		}

		state.Groups, err = admin.GroupSettings(ctx, c.client, names...)
		for _, own := range state.Groups {
			for name, value := range own {
				own[name] = manifest.Canonical(name, value)
			}
		}
		return err
	}
}

// addGroupsIfOrdered adds the groups to an export if one of them is ordered, because its workers would
// silently lose the order in a cluster that is made from the file. It adds all groups, because --prune
// would remove the settings of those that the section lacks. A failure is only noted, because scripts
// may export and apply without any rights on groups. Otherwise it names the groups that it leaves out.
func (c *cluster) addGroupsIfOrdered(ctx context.Context, state *plan.State) {
	read := c.groupReader(scope{otherGroups: everyGroup})
	err := c.call(ctx, "read the settings of groups", func(ctx context.Context) error { return read(ctx, state) })
	if err != nil && c.isGregor {
		fmt.Fprintf(c.Env.Err, "note: groups with %s may be missing, and so may other settings of groups: %s\n",
			config.ShareOrder, command.EscapeControls(err.Error()))
	}

	for _, own := range state.Groups {
		if config.OrdersByKey(own[config.ShareOrder]) {
			return
		}
	}

	var omitted []string
	for name, own := range state.Groups {
		if len(own) > 0 {
			omitted = append(omitted, name)
		}
	}
	if len(omitted) > 0 {
		fmt.Fprintf(c.Env.Err, "note: the settings of these groups are left out, and --only %s includes them: %s\n",
			strings.Join(manifest.Sections, ","), command.EscapeControls(diagnose.List(admin.SortedSet(omitted))))
	}
	state.Groups = nil
}

func (r requests) configureGroups(ctx context.Context, steps []plan.GroupSettings) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = r.validateOnly
	lines := map[string]int{}
	for _, step := range steps {
		req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
			ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: step.Group.Name, Configs: settingChanges(step.Set, step.Remove),
		})
		lines[step.Group.Name] = step.Group.Line
	}

	resp, err := req.RequestWith(ctx, r.to)
	if err != nil {
		return err
	}

	var problems manifest.Problems
	for _, g := range resp.Resources {
		if err := client.CodeError(g.ErrorCode, g.ErrorMessage); err != nil {
			problems.Addf(lines[g.ResourceName], "group %s: %w", g.ResourceName, err)
		}
	}
	return problems.Err()
}
