// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"gregor/internal/cli/command"
	"gregor/internal/config"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/subjects"
)

func schemaCheck(c *RegistryConnection) *cobra.Command {
	var file schemaFile
	cmd := &cobra.Command{Use: "check SUBJECT FILE", Short: "test whether a schema is compatible with a subject; status 1 if not", Args: cobra.ExactArgs(2)}
	file.addFlags(cmd)
	mustCompare := cmd.Flags().Bool("must-compare", false, "fail if nothing is compared, because the subject has no versions or the level NONE")
	cmd.RunE = c.withRegistry(func(ctx context.Context, r *registryclient.Client, args []string) error {
		src, err := file.read(c, args[1])
		if err != nil {
			return err
		}
		var result struct {
			Compatible bool     `json:"is_compatible"`
			Messages   []string `json:"messages"`
		}
		path := "/compatibility" + registryclient.SubjectPath(args[0]) + "/versions?verbose=true"
		if err := r.Do(ctx, http.MethodPost, path, src, &result); err != nil {
			return withRemedy(err)
		}

		if result.Compatible {
			doubt := command.EscapeControls(whyNotCompared(ctx, r, args[0]))
			if doubt != "" && *mustCompare {
				return errors.New(doubt)
			}
			if doubt != "" {
				fmt.Fprintln(c.Env.Err, "warning:", doubt)
			}
		}
		return c.printVerdict("compatible", result.Compatible, result.Messages...)
	})
	return cmd
}

// whyNotCompared says why the registry may call any schema compatible with a subject. It returns ""
// if the subject has a version and a level by which the registry compares.
func whyNotCompared(ctx context.Context, r *registryclient.Client, subject string) string {
	const unknown = "it is unknown whether anything was compared: "
	var latest schemaRow
	err := r.Do(ctx, http.MethodGet, registryclient.VersionPath(subject, registryclient.Latest), nil, &latest)
	if registryclient.IsNotFound(err) {
		return fmt.Sprintf("nothing was compared, because the subject %s has no versions. %s", subject, suggestSubject(ctx, r, subject))
	}
	if err != nil {
		return unknown + err.Error()
	}

	subject = cmp.Or(latest.Subject, subject) // An alias has the level of the subject that it stands for.
	var settings subjects.Object
	err = r.Do(ctx, http.MethodGet, schemaSettingPath("/config", []string{subject}), nil, &settings)
	if registryclient.IsNotFound(err) { // The registry does not fall back to its default by itself.
		err = r.Do(ctx, http.MethodGet, "/config", nil, &settings)
	}
	if err != nil {
		return unknown + err.Error()
	}
	if settings.Text("compatibilityLevel") == "NONE" {
		return fmt.Sprintf("nothing was compared, because the compatibility level of %s is NONE (see gregor schema compatibility)", subject)
	}
	return ""
}

// suggestSubject first assumes that the user has typed the name of a topic.
func suggestSubject(ctx context.Context, r *registryclient.Client, typed string) string {
	var known []string
	_ = r.Do(ctx, http.MethodGet, "/subjects", nil, &known) // After an error there is nothing to suggest.
	for _, meant := range []string{typed + "-value", typed + "-key", config.Nearest(typed, known)} {
		if slices.Contains(known, meant) {
			return "Did you mean " + meant + "?"
		}
	}
	return "gregor schema list shows the subjects."
}
