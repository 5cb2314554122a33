// SPDX-License-Identifier: Apache-2.0

package schemas

// A copy reads both registries, has package copyplan compare them, executes the plan, and then reads the target and
// compares again. It succeeds only if that second plan is empty, because a registry can accept a request and drop a part of it.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"gregor/internal/base/plural"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/cli/schemas/copyplan"
	"gregor/internal/service/registry/subjects"
)

// maxListed is the number of conflicts, refusals or warnings that are printed as text.
const maxListed = 20

// registryCopy is one run of gregor schema copy.
type registryCopy struct {
	*RegistryConnection
	sourceConfig string
	dryRun       bool

	progress *progress
	source   readOnly
	writer   planWriter
	result   copyResult
}

// copyResult is the output for programs.
type copyResult struct {
	Source    string   `json:"source"`
	Target    string   `json:"target"`
	Versions  int      `json:"versions"`
	Deletions int      `json:"deletions"`
	Configs   int      `json:"configs"`
	Unchanged int      `json:"unchanged"`
	DryRun    bool     `json:"dry_run,omitempty"`
	Conflicts []string `json:"conflicts,omitempty"`
	Refused   []string `json:"refused,omitempty"`
	Warnings  []string `json:"warnings,omitempty"`
}

func schemaCopy(connection *RegistryConnection) *cobra.Command {
	c := &registryCopy{RegistryConnection: connection}
	cmd := &cobra.Command{
		Use: "copy SOURCE TARGET", Short: "copy all schemas to another registry, with their ids", Args: cobra.ExactArgs(2),
		ValidArgsFunction: c.CompleteProfiles,
		Long: "Copy the subjects of SOURCE to TARGET, with their ids, versions, references, softly deleted\n" +
			"versions, contexts and compatibility settings. SOURCE is only read. TARGET must support the mode\n" +
			"IMPORT, and refuses other new schemas during the copy.\n\n" +
			"Each registry is a URL, or the name of a profile that has a registry. --client-config, --profile\n" +
			"and -X are for TARGET, unless their schema.registry.url is that of SOURCE.\n\n" +
			"If TARGET has conflicting ids, versions or settings, nothing is changed. Repeat the command to\n" +
			"continue an interrupted copy, or to copy what is new. The exit status is 0 only if TARGET has\n" +
			"everything that was read from SOURCE.",
		Example: "  gregor schema copy http://old:8081 http://localhost:8081 --dry-run\n" +
			"  gregor schema copy https://registry.example.com prod --source-config hosted.properties",
		RunE: func(cmd *cobra.Command, args []string) error {
			if slices.Contains(args, "") {
				return command.Usagef("an argument is empty")
			}
			if cmd.Flags().Changed("registry") {
				return command.Usagef("--registry does not apply, because SOURCE and TARGET name the registries")
			}
			if err := command.CheckNotEmpty(cmd, "source-config"); err != nil {
				return err
			}
			return c.run(cmd.Context(), args[0], args[1])
		},
	}
	cmd.Flags().StringVar(&c.sourceConfig, "source-config", "", "file of client properties for the source, as --client-config is for the target")
	cmd.Flags().BoolVar(&c.dryRun, "dry-run", false, "only check for conflicts, and count what would be copied")
	return cmd
}

func (c *registryCopy) run(ctx context.Context, source, target string) error {
	c.progress = &progress{env: c.Env, reported: time.Now()}
	from, to, err := c.connect(source, target)
	if err != nil {
		return err
	}
	c.source, c.writer = from, planWriter{target: to, refusals: map[string]string{}}
	c.result = copyResult{Source: from.address, Target: to.address, DryRun: c.dryRun}

	if err := c.copy(ctx); err != nil {
		return c.failure(ctx, err)
	}
	return c.print()
}

func (c *registryCopy) copy(ctx context.Context) error {
	source, err := c.readSource(ctx)
	if err != nil {
		return withLoginAdvice(fmt.Errorf("cannot read the source: %w", err), "--source-config")
	}
	target, plan, err := c.compare(ctx, source, "reading the target")
	if err != nil {
		return withLoginAdvice(err, "--client-config")
	}

	r := &c.result
	r.Conflicts = plan.Conflicts
	if len(plan.Conflicts) > 0 {
		return nil
	}
	r.Unchanged = plan.Unchanged
	r.Refused, r.Warnings = plan.Refused, plan.Warnings
	r.count(plan, 1)
	if id := findHiddenID(ctx, c.source, source); id != "" {
		r.Warnings = slices.Insert(r.Warnings, 0, fmt.Sprintf("the source refuses to show the schema with %s, so it seems to hide subjects "+
			"from this user. Those are not copied; repeat this command as a user who may read all subjects", id))
	}
	if c.dryRun {
		return nil
	}

	if err := c.writer.execute(ctx, plan); err != nil {
		return err
	}
	if plan.ChangesContent() {
		if target, plan, err = c.compare(ctx, source, "checking the target"); err != nil {
			return err
		}
		r.count(plan, -1)
		r.Refused = c.writer.missing(plan)
	}
	return errors.Join(c.warnOfGUIDs(ctx, source, target), c.warnOfNewSchemas(ctx, source))
}

// count adds the steps of a plan, or subtracts those that are left of it.
func (r *copyResult) count(plan *copyplan.Plan, sign int) {
	r.Versions = max(r.Versions+sign*len(plan.Imports), 0)
	r.Deletions = max(r.Deletions+sign*len(plan.Deletes), 0)
	r.Configs = max(r.Configs+sign*len(plan.Configs), 0)
}

func (c *registryCopy) readSource(ctx context.Context) (*copyplan.Registry, error) {
	if err := c.source.reach(ctx); err != nil {
		return nil, err
	}
	return readRegistry(ctx, c.source, nil, c.progress, "reading the source")
}

func (c *registryCopy) compare(
	ctx context.Context, source *copyplan.Registry, activity string,
) (*copyplan.Registry, *copyplan.Plan, error) {
	target, err := c.readTarget(ctx, source.Names(), activity)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot read the target: %w", err)
	}

	// The source's modes are not copied, and matter only where the target has the mode IMPORT.
	importing := maps.Clone(target.Modes)
	maps.DeleteFunc(importing, func(_ subjects.Name, mode string) bool { return mode != copyplan.Import })
	if source.Modes, err = readModes(ctx, c.source, slices.Collect(maps.Keys(importing)), c.progress); err != nil {
		return nil, nil, fmt.Errorf("cannot read the source: %w", err)
	}
	return target, copyplan.New(source, target), nil
}

func (c *registryCopy) readTarget(ctx context.Context, names []subjects.Name, activity string) (*copyplan.Registry, error) {
	if err := c.writer.target.reach(ctx); err != nil {
		return nil, err
	}
	target, err := readRegistry(ctx, c.writer.target, names, c.progress, activity)
	if err != nil {
		return nil, err
	}
	target.Modes, err = readModes(ctx, c.writer.target, names, c.progress)
	return target, err
}

// warnOfGUIDs asks the target for each GUID of the source that it does not report itself. A request cannot choose a
// GUID, and few producers use GUIDs, so one that is unknown does not fail the copy.
func (c *registryCopy) warnOfGUIDs(ctx context.Context, source, target *copyplan.Registry) error {
	var doubtful []*copyplan.Version
	for _, v := range source.Sorted() {
		if copied := target.Versions[v.Key]; copied != nil && v.GUID != "" && v.GUID != copied.GUID {
			doubtful = append(doubtful, v)
		}
	}

	var unknown atomic.Int64
	var example atomic.Pointer[copyplan.Version]
	c.progress.begin("checking GUIDs", len(doubtful))
	err := inParallel(ctx, doubtful, func(ctx context.Context, v *copyplan.Version) error {
		defer c.progress.advance()
		if err := c.writer.target.get(ctx, "/schemas/guids/"+url.PathEscape(v.GUID), nil); !isMissing(err) {
			return err
		}
		unknown.Add(1)
		example.Store(v)
		return nil
	})
	if v := example.Load(); v != nil {
		c.result.Warnings = slices.Insert(c.result.Warnings, 0, fmt.Sprintf("the target does not know the GUID of %s, such as %v. "+
			"Records that name such a schema by its GUID in a header cannot be read with the target",
			plural.Count(unknown.Load(), "version"), v.Key))
	}
	return err
}

func (c *registryCopy) warnOfNewSchemas(ctx context.Context, source *copyplan.Registry) error {
	now, err := readMaxIDs(ctx, c.source, source)
	if err != nil {
		return fmt.Errorf("cannot read the source: %w", err)
	}
	if !maps.Equal(now, source.MaxIDs) {
		c.result.Warnings = slices.Insert(c.result.Warnings, 0, "the source got new schemas during the copy; repeat this command to copy them")
	}
	return nil
}

func withLoginAdvice(err error, flag string) error {
	if statusOf(err) != http.StatusUnauthorized {
		return err
	}
	return fmt.Errorf("%w\n  Put basic.auth.user.info or bearer.auth.token into a file, and name the file with %s", err, flag)
}

// failure adds to an error what the copy leaves behind.
func (c *registryCopy) failure(ctx context.Context, err error) error {
	outcome := "Nothing was changed."
	if c.writer.hasBegun {
		outcome = "The target may be incomplete. Repeat this command to continue."
	}
	if ctx.Err() == nil {
		// The error is not wrapped, because a failed connection would be taken for one to a broker.
		return errors.New(err.Error() + "\n" + outcome)
	}

	if errors.Is(err, errStillImporting) {
		outcome = "The target may still have the mode IMPORT. Repeat this command to continue."
	}
	fmt.Fprintln(c.Env.Err, "gregor: the copy was interrupted.", outcome)
	return command.ExitStatus(cmp.Or(kafka.SignalStatus(ctx), 1))
}

func (c *registryCopy) print() error {
	r := &c.result
	for _, warning := range shortened(r.Warnings) {
		fmt.Fprintln(c.Env.Err, "warning:", warning)
	}

	verb := "copied"
	if r.DryRun {
		verb = "would copy"
	}
	if c.JSON || len(r.Conflicts) == 0 {
		err := c.PrintResult(r, "%s %s, %s and %s from %s to %s, which already had %s", verb,
			plural.Count(r.Versions, "version"), plural.Count(r.Deletions, "soft deletion"),
			plural.Count(r.Configs, "configuration"), r.Source, r.Target,
			plural.Count(r.Unchanged, "version"))
		if err != nil {
			return err
		}
	}

	switch {
	case len(r.Conflicts) > 0:
		return fmt.Errorf("nothing was changed, because the registries have %s:\n  %s",
			plural.Count(len(r.Conflicts), "conflict"), strings.Join(shortened(r.Conflicts), "\n  "))
	case len(r.Refused) > 0:
		return fmt.Errorf("the copy is not complete, because the target cannot take:\n  %s", strings.Join(shortened(r.Refused), "\n  "))
	}
	return nil
}

func shortened(lines []string) []string {
	if len(lines) <= maxListed {
		return lines
	}
	return append(lines[:maxListed:maxListed], fmt.Sprintf("and %d more, which --json lists", len(lines)-maxListed))
}
