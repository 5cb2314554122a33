// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/javaregexp"
	"gregor/internal/base/wait"
	"gregor/internal/client"
)

// topicRefresh is how often consumeMatching looks for new topics.
const topicRefresh = 10 * time.Second

// consumeMatching makes cl, which was made without topics, read those whose
// names match one of Java's regular expressions, as --include does: also topics
// that are created later, until the function that it returns is called. Topics
// of the brokers themselves are left out.
func consumeMatching(ctx context.Context, cl *kgo.Client, include string) (stop func(), err error) {
	pattern, err := javaregexp.Compile(include)
	if err != nil {
		return nil, err
	}
	known := map[string]bool{}
	look := func(ctx context.Context) error {
		topics, err := kadm.NewClient(cl).ListTopics(ctx)
		if err != nil {
			return client.RequestError(err, "listTopics")
		}
		for _, name := range topics.Names() {
			ok, err := pattern.Match(name)
			if err != nil {
				return err
			}
			if ok && !isInternal(name) && !known[name] {
				known[name] = true
				cl.AddConsumeTopics(name)
			}
		}
		return nil
	}
	if err := look(ctx); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	done := make(chan struct{})
	go func() {
		defer close(done)
		for wait.Sleep(ctx, topicRefresh) == nil {
			_ = look(ctx) // What fails now is tried again.
		}
	}()
	return func() { cancel(); <-done }, nil
}
