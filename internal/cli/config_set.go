// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/client/deadletters"
	"gregor/internal/client/retention"
	"gregor/internal/client/usage"
	"gregor/internal/config"
	"gregor/internal/config/dlq"
)

// configChange is one run of gregor config set.
type configChange struct {
	*command.Connection
	unset  []string
	dryRun bool

	argument string // the target as it was typed
	target   configTarget
	changes  []kadm.AlterConfig

	// plan is made once, because a repeated attempt may come after the first one has changed the settings.
	plan *configPlan
}

// configPlan is what can be said of a change only before it is made.
type configPlan struct {
	// loss names the values by which records are deleted sooner, and is empty if there are none.
	loss string
	// affected says how many records of a topic that deletes, and who reads them.
	affected     string
	ignoresLimit bool
	// lasting says what stays of gregor.flush.replicas=all-but-one, if the topic gets it for the first time.
	lasting string
	notSet  []missingSetting
}

func configSet(c *command.Connection) *cobra.Command {
	s := &configChange{Connection: c}
	cmd := &cobra.Command{
		Use: "set TOPIC|group:GROUP|broker:ID|brokers NAME=VALUE...", Short: "set configurations of a topic, a group or a broker",
		Args: cobra.MinimumNArgs(1), ValidArgsFunction: completeConfigChange(c),
		Long: "Set or remove configurations. If a change deletes records, the command says how many and who reads\n" +
			"them; --dry-run says so without making the change. " + logLevelSetting + " changes the log level of running\n" +
			"brokers until they stop.",
		Example: "  gregor config set orders retention.ms=7d retention.bytes=10GiB --dry-run\n  gregor config set orders --unset retention.ms\n" +
			"  gregor config set group:workers share.auto.offset.reset=earliest\n  gregor config set broker:1 gregor.log.level=debug",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := s.parse(args); err != nil {
				return err
			}
			return c.WithRequests(cmd.Context(), s.run)
		},
	}

	cmd.Flags().StringArrayVar(&s.unset, "unset", nil, "configuration to remove; may be repeated")
	cmd.Flags().BoolVar(&s.dryRun, "dry-run", false, "check the change and show what it would delete, without making it")
	_ = cmd.RegisterFlagCompletionFunc("unset", completeSettingNames)
	return cmd
}

func (s *configChange) parse(args []string) (err error) {
	s.argument = args[0]
	if s.target, err = parseConfigTarget(s.argument); err != nil {
		return err
	}
	set, err := command.ParseSettings(s.target.table(), args[1:])
	if err != nil {
		return err
	}

	for name, value := range set {
		s.changes = append(s.changes, kadm.AlterConfig{Op: kadm.SetConfig, Name: name, Value: value})
	}
	for _, name := range s.unset {
		s.changes = append(s.changes, kadm.AlterConfig{Op: kadm.DeleteConfig, Name: name})
	}
	if len(s.changes) == 0 {
		return command.Usagef("nothing to set: expected NAME=VALUE or --unset NAME")
	}
	return s.target.checkNames(s.changes)
}

func (s *configChange) run(ctx context.Context, cl *kgo.Client) error {
	stored, levels, err := s.target.planLogLevels(ctx, cl, s.changes)
	if err != nil {
		return err
	}
	if s.plan == nil {
		s.plan = s.makePlan(ctx, cl, stored)
	}

	if err := s.store(ctx, cl, stored); err != nil {
		return err
	}
	s.printWarnings()
	s.warnOfDeadLetterTopic(ctx, cl)
	warnOfMissingCopies(ctx, s.Connection, cl, s.target.resourceType(), s.target.name, changeOf(stored))
	s.warnOfNamedGroups(ctx, cl)
	s.warnOfMinISR(ctx, cl)
	if err := setLogLevels(ctx, cl, levels, s.dryRun); err != nil {
		if len(stored) > 0 && !s.dryRun {
			return fmt.Errorf("the other settings are changed, but %w", err)
		}
		return err
	}
	if len(levels) > 0 {
		fmt.Fprintln(s.Env.Err, "note: a log level lasts until the broker stops")
	}
	return s.printResult()
}

func changeOf(changes []kadm.AlterConfig) retention.Change {
	change := retention.Change{}
	for _, c := range changes {
		change[c.Name] = c.Value
	}
	return change
}

func (s *configChange) makePlan(ctx context.Context, cl *kgo.Client, changes []kadm.AlterConfig) *configPlan {
	change := changeOf(changes)
	p := &configPlan{loss: s.target.retentionWarning(ctx, cl, change)}

	ctx, cancel := context.WithTimeout(ctx, planTime(ctx))
	defer cancel()
	p.notSet = s.target.findMissing(ctx, cl, changes)
	if s.target.kind != topicSettings {
		return p
	}
	name := s.target.name
	p.lasting = usage.TurningOnWarning(ctx, kadm.NewClient(cl), name, command.Deref(change[config.TopicFlushReplicas]))
	p.ignoresLimit = retention.IgnoresLimit(ctx, cl, name, change)
	if p.loss == "" {
		return p
	}
	if t := surveyTopics(ctx, cl, name)[name]; t != nil {
		users := cmp.Or(usage.HarmOfLosingRecords(name), describeUsers(t, readOwners(ctx, cl, name)[name].HarmOfLoss(name)))
		p.affected = sentences(retention.Estimate(ctx, cl, name, t.Extents(), change).Text, users)
	}
	return p
}

func (s *configChange) store(ctx context.Context, cl *kgo.Client, changes []kadm.AlterConfig) error {
	if len(changes) == 0 {
		return nil
	}
	resps, err := s.target.alter(ctx, cl, changes, s.dryRun)
	if err != nil {
		return err
	}
	for _, r := range resps {
		if r.Err != nil {
			refusal := cmp.Or(r.ErrMessage, client.ErrorText(r.Err))
			return errors.New(strings.Join(append([]string{refusal}, s.target.restartAdvice(changes, refusal)...), "\n"))
		}
	}
	return nil
}

// warnOfDeadLetterTopic runs after the change, because it asks other brokers, and one that hangs must not make the change fail.
func (s *configChange) warnOfDeadLetterTopic(ctx context.Context, cl *kgo.Client) {
	for _, c := range s.changes {
		if s.target.kind != groupSettings || c.Name != dlq.GroupTopic {
			continue
		}
		if warning := deadletters.Warning(ctx, cl, s.target.name, command.Deref(c.Value)); warning != "" {
			warn(s.Connection, warning)
		}
	}
}

func warnOfMissingCopies(
	ctx context.Context, c *command.Connection, cl *kgo.Client, kind kmsg.ConfigResourceType, name string, change retention.Change,
) {
	for _, warning := range deadletters.CopyWarnings(ctx, cl, deadletters.ChangeOf(kind, name, change)) {
		warn(c, warning)
	}
}

// warnOfMinISR runs after the change too. It says what the new minimum means for topics with gregor.flush.replicas=all-but-one.
func (s *configChange) warnOfMinISR(ctx context.Context, cl *kgo.Client) {
	i := slices.IndexFunc(s.changes, func(c kadm.AlterConfig) bool { return c.Name == "min.insync.replicas" })
	if i < 0 {
		return
	}

	var warnings []string
	switch adm, value := kadm.NewClient(cl), s.changes[i].Value; {
	case s.target.kind == topicSettings && value == nil:
		warnings = append(warnings, usage.InheritedMinISRWarning(ctx, adm, s.target.name))
	case s.target.kind == topicSettings:
		warnings = append(warnings, usage.AllButOneWarning(ctx, adm, s.target.name, 0, *value))
	case s.target.kind == brokerSettings && value != nil: // The controller accepts a value only as the default of all brokers.
		warnings = usage.DefaultMinISRWarnings(ctx, adm, *value)
	}
	for _, warning := range warnings {
		if warning != "" {
			warn(s.Connection, warning)
		}
	}
}

// warnOfNamedGroups runs after the change too.
func (s *configChange) warnOfNamedGroups(ctx context.Context, cl *kgo.Client) {
	for _, c := range s.changes {
		if s.target.kind != topicSettings || c.Name != config.TopicRetentionGroups || c.Value == nil {
			continue
		}
		described, _ := describeTopic(ctx, kadm.NewClient(cl), s.target.name) // Without partitions, only a missing group is named.
		warnOfNamedGroups(ctx, s.Connection, cl, s.target.name, len(described[s.target.name].Partitions), c.Value)
	}
}

// warnOfNamedGroups takes a value of gregor.retention.groups, which may be nil.
func warnOfNamedGroups(ctx context.Context, c *command.Connection, cl *kgo.Client, topic string, partitions int, value *string) {
	for _, warning := range usage.NamedGroupWarnings(ctx, cl, topic, partitions, config.RetentionGroups(command.Deref(value))) {
		warn(c, command.EscapeControls(warning))
	}
}

func (s *configChange) printWarnings() {
	switch {
	case s.plan.loss != "" && s.dryRun:
		warn(s.Connection, s.plan.loss)
	case s.plan.loss != "":
		warn(s.Connection, s.plan.loss, retention.HowToKeep)
	}
	if s.plan.affected != "" {
		warn(s.Connection, s.plan.affected)
	}
	if s.plan.ignoresLimit {
		warn(s.Connection, retention.NoEffect)
	}
	if s.plan.lasting != "" {
		warn(s.Connection, s.plan.lasting)
	}
	endsDurability := func(c kadm.AlterConfig) bool {
		return c.Name == "gregor.durable" && config.IsFalse(command.Deref(c.Value))
	}
	if s.target.kind == topicSettings && config.IsInternal(s.target.name) && slices.ContainsFunc(s.changes, endsDurability) {
		warn(s.Connection, "gregor.durable=false has no effect on "+s.target.name+", because internal topics are always durable.")
	}
	for _, unknown := range s.target.unknownNameWarnings(s.changes) {
		warn(s.Connection, unknown)
	}
	for _, missing := range s.plan.notSet {
		warn(s.Connection, missing.describe(s.argument))
	}
}

func (s *configChange) printResult() error {
	notSet := []string{}
	for _, missing := range s.plan.notSet {
		if missing.certain {
			notSet = append(notSet, missing.name)
		}
	}
	result := map[string]any{"target": s.argument, "changes": len(s.changes), "not_set": notSet}
	if s.dryRun {
		result["dry_run"] = true
	}

	hasEffect := slices.ContainsFunc(s.changes, func(c kadm.AlterConfig) bool { return !slices.Contains(notSet, c.Name) })
	switch {
	case !hasEffect:
		return s.PrintResult(result, "%s is left as it is", s.argument)
	case s.dryRun:
		return s.PrintResult(result, "would change %s", s.argument)
	}
	return s.PrintResult(result, "changed %s", s.argument)
}
