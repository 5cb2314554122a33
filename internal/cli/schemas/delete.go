// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"gregor/internal/base/plural"
	"gregor/internal/schema/registryclient"
)

// deletion is one run of gregor schema delete.
type deletion struct {
	subject   string
	version   int // It is 0 for the whole subject.
	permanent bool
}

func schemaDelete(c *RegistryConnection) *cobra.Command {
	var d deletion
	cmd := &cobra.Command{Use: "delete SUBJECT", Short: "delete a subject or a version; its data stays readable", Args: cobra.ExactArgs(1)}
	version := cmd.Flags().String("version", "", "only this version")
	cmd.Flags().BoolVar(&d.permanent, "permanent", false, "remove what was deleted before; its data can no longer be read")
	dryRun := cmd.Flags().Bool("dry-run", false, "only list the versions that would be deleted")
	cmd.RunE = c.withRegistry(func(ctx context.Context, r *registryclient.Client, args []string) (err error) {
		d.subject = args[0]
		if cmd.Flags().Changed("version") {
			if d.version, err = parseSchemaVersion(*version); err != nil {
				return err
			}
		}

		run := d.execute
		if *dryRun {
			run = d.targets
		}
		versions, err := run(ctx, r)
		if err != nil {
			return err
		}

		result := map[string]any{"subject": d.subject, "versions": versions, "permanent": d.permanent}
		count := plural.Count(len(versions), "version")
		if *dryRun {
			result["dry_run"] = true
			return c.PrintResult(result, "would delete %s of %s: %v", count, d.subject, versions)
		}
		return c.PrintResult(result, "deleted %s of %s", count, d.subject)
	})
	return cmd
}

// execute returns the versions that it has deleted.
func (d deletion) execute(ctx context.Context, r *registryclient.Client) ([]int, error) {
	versions := []int{0}
	path, response := registryclient.SubjectPath(d.subject), any(&versions)
	if d.version != 0 {
		path = registryclient.VersionPath(d.subject, d.version)
		response = &versions[0]
	}
	err := r.Do(ctx, http.MethodDelete, path+"?permanent="+strconv.FormatBool(d.permanent), nil, response)
	return versions, withRemedy(err)
}

// targets returns the versions that execute would ask the registry to delete.
func (d deletion) targets(ctx context.Context, r *registryclient.Client) (versions []int, _ error) {
	query := "?deleted=" + strconv.FormatBool(d.permanent)
	listing := registryclient.SubjectPath(d.subject) + "/versions"
	if d.version != 0 {
		var found schemaRow
		if err := r.Do(ctx, http.MethodGet, registryclient.VersionPath(d.subject, d.version)+query, nil, &found); err != nil {
			return nil, err
		}
		versions = []int{found.Version}
	} else if err := r.Do(ctx, http.MethodGet, listing+query, nil, &versions); err != nil {
		return nil, err
	}
	if !d.permanent {
		return versions, nil
	}

	var live []int
	if err := r.Do(ctx, http.MethodGet, listing, nil, &live); err != nil && !registryclient.IsNotFound(err) {
		return nil, err
	}
	for _, number := range versions {
		if slices.Contains(live, number) {
			return nil, fmt.Errorf("version %d of %s is not deleted yet. %s", number, d.subject, deleteSoftlyFirst)
		}
	}
	return versions, nil
}
