// SPDX-License-Identifier: Apache-2.0

package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/apply/manifest"
	"gregor/internal/cli/apply/plan"
	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/config"
	"gregor/internal/diagnose"
)

// pruning has the flags of --prune.
type pruning struct {
	enabled, confirmed bool
	prefixes           []string
}

func (p pruning) checkFlags() error {
	isUnusable := func(prefix string) bool { return strings.TrimSpace(prefix) == "" || strings.Contains(prefix, "*") }
	switch {
	case p.enabled && len(p.prefixes) == 0:
		return command.Usagef("--prune needs --prefix with the beginning of the names that the files own, such as --prefix shop.")
	case !p.enabled && len(p.prefixes) > 0:
		return command.Usagef("--prefix limits only --prune, which is not given")
	case slices.ContainsFunc(p.prefixes, isUnusable):
		return command.Usagef("--prefix: expected the beginning of a name, which is not empty and has no *")
	}
	return nil
}

// widen adds what may be pruned to that which the file needs.
func (p pruning) widen(s scope, file manifest.File, around plan.Surroundings) scope {
	isDeclared := map[string]bool{}
	for _, t := range s.topics {
		isDeclared[t.Name] = true
	}

	s.topics = slices.Clone(s.topics)
	for name := range around.TopicNames {
		if plan.Prefixes(p.prefixes).Match(name) && !isDeclared[name] {
			s.topics = append(s.topics, manifest.Topic{Name: name})
		}
	}

	if file.Sections["groups"] {
		s.otherGroups = plan.Prefixes(p.prefixes).Match
	}
	s.users = s.users || file.Sections["users"]
	s.quotas = s.quotas || file.Sections["quotas"]
	s.acls = s.acls || file.Sections["users"] || file.Sections["roles"] || file.Sections["quotas"]
	return s
}

// observeSurroundings fails if a broker does not answer, because a service may run on that one alone.
func (c *cluster) observeSurroundings(ctx context.Context) (around plan.Surroundings, _ error) {
	err := c.call(ctx, "find the topics of the services, which --prune spares", func(ctx context.Context) error {
		resp, err := metadataRequest(nil).RequestWith(ctx, c.client)
		if err != nil {
			return err
		}

		around = plan.Surroundings{TopicNames: map[string]bool{}}
		for _, t := range resp.Topics {
			if name := command.Deref(t.Topic); !t.IsInternal && !config.IsInternal(name) {
				around.TopicNames[name] = true
			}
		}

		around.BrokerIsDown = lacksBroker(resp)
		for _, b := range resp.Brokers {
			settings, err := c.brokerSettings(ctx, b.NodeID)
			if err != nil {
				return fmt.Errorf("the settings of broker %d: %w", b.NodeID, err)
			}
			around.Brokers = append(around.Brokers, settings)
		}
		return nil
	})
	return around, err
}

// lacksBroker tells whether a replica is on a broker that is out of service.
func lacksBroker(resp *kmsg.MetadataResponse) bool {
	isUp := map[int32]bool{}
	for _, b := range resp.Brokers {
		isUp[b.NodeID] = true
	}

	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if slices.ContainsFunc(p.Replicas, func(id int32) bool { return !isUp[id] }) {
				return true
			}
		}
	}
	return false
}

// brokerSettings returns the settings that have a value. It is nil if the broker hides it.
func (c *cluster) brokerSettings(ctx context.Context, id int32) (map[string]*string, error) {
	// A broker that hangs is soon out of service, which only the next attempt can see.
	ctx, cancel := context.WithTimeout(ctx, c.timeout/3)
	defer cancel()

	described, err := kadm.NewClient(c.client).DescribeBrokerConfigs(ctx, id)
	if err != nil {
		return nil, firstCause(err)
	}

	settings := map[string]*string{}
	for _, r := range described {
		if r.Err != nil {
			return nil, client.WithMessage(r.Err, &r.ErrMessage)
		}
		for _, s := range r.Configs {
			if s.Value != nil || s.Sensitive {
				settings[s.Key] = s.Value
			}
		}
	}
	return settings, nil
}

// confirmPruning asks after the plan has been printed. Standard input cannot answer if it has been a file.
func (a *applier) confirmPruning(ctx context.Context, p plan.Plan) error {
	names := prunedNames(p)
	if len(names) == 0 || a.prune.confirmed {
		return nil
	}

	question := "--prune deletes " + summary(names)
	if !a.Env.Prompt || slices.Contains(a.paths, "-") {
		return fmt.Errorf("%s; add --yes to go on", question)
	}

	if !a.Env.Confirm(ctx, question+". Go on?") {
		return errors.New("the deletions were not confirmed")
	}

	// The answer may have taken hours, in which a topic may have been created again, or have become a mirror.
	fresh, err := a.makePlan(ctx)
	if err != nil {
		return err
	}
	if !slices.Equal(prunedNames(fresh), names) || !slices.Equal(fresh.DeletedIDs, p.DeletedIDs) {
		return errors.New("what --prune would delete has changed since you were asked to confirm; run the command again")
	}
	isSame := func(a, b plan.Change) bool {
		return a.Kind == b.Kind && a.Name == b.Name && slices.Equal(a.Details, b.Details)
	}
	if !slices.EqualFunc(fresh.Changes, p.Changes, isSame) {
		return errors.New("the plan has changed since you were asked to confirm; run the command again")
	}
	return nil
}

// summary gives only the number of each kind if there are many names, all of which the plan has.
func summary(names []string) string {
	const maxNamed = 20
	if len(names) <= maxNamed {
		return strings.Join(names, ", ")
	}

	counts := map[string]int{}
	for _, name := range names {
		kind, _, _ := strings.Cut(name, " ")
		counts[kind]++
	}
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, diagnose.Count(counts[kind], kind))
	}
	return strings.Join(parts, ", ")
}

func prunedNames(p plan.Plan) (names []string) {
	for _, c := range p.Changes {
		if c.IsPruned() {
			names = append(names, c.Kind+" "+command.EscapeControls(c.Name))
		}
	}
	return names
}
