// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client/topicowner"
	"gregor/internal/client/usage"
)

// forceHelp is the help of the flag --force of topic delete and topic grow.
const forceHelp = "allow it for a topic of the coordinators, or of a running schema registry or Connect worker"

// readOwners takes at most half of the time that remains, like surveyTopics.
func readOwners(ctx context.Context, cl *kgo.Client, topics ...string) map[string]*topicowner.Owner {
	ctx, cancel := context.WithTimeout(ctx, planTime(ctx))
	defer cancel()
	return topicowner.Read(ctx, cl, topics...)
}

// reportOwners writes to standard error, because scripts read the columns of the table.
func reportOwners(c *command.Connection, owners map[string]*topicowner.Owner) {
	byOwner := map[string][]string{}
	for _, topic := range slices.Sorted(maps.Keys(owners)) {
		name := owners[topic].String()
		byOwner[name] = append(byOwner[name], topic)
	}
	for _, name := range slices.Sorted(maps.Keys(byOwner)) {
		fmt.Fprintf(c.Env.Err, "note: owned by %s: %s\n", command.EscapeControls(name), strings.Join(byOwner[name], ", "))
	}
}

// describeUsers does not say that no group reads a topic that has an owner, because that sounds as if nobody did.
func describeUsers(t *usage.Topic, ownersHarm string) string {
	users := t.Users()
	if ownersHarm == "" {
		return users.Describe(time.Now())
	}
	users.Complete = false
	return strings.TrimSpace(ownersHarm + " " + users.Describe(time.Now()))
}
