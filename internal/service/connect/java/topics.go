// SPDX-License-Identifier: Apache-2.0

package java

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"

	"gregor/internal/base/wait"
	"gregor/internal/service/connect/herder"
	"gregor/internal/service/connect/store"
)

// topics are the config and status topics of the children, or the error of reading them.
type topics struct {
	configLog, statusLog *store.Topic
	configs              *store.Configs
	statuses             store.Watched[statuses]
	err                  error
}

func (r *Runtime) followTopics(ctx context.Context) {
	for ctx.Err() == nil {
		if err := r.readTopics(ctx); err != nil {
			r.topics.Store(&topics{err: err})
		}
		_ = wait.Sleep(ctx, r.tick)
	}
}

// readTopics publishes the topics once it has read them, and then follows them until ctx ends.
func (r *Runtime) readTopics(ctx context.Context) (err error) {
	if err := r.prepareTopics(ctx); err != nil {
		return err
	}

	t := &topics{configs: store.NewConfigs(slog.New(slog.DiscardHandler), func(store.Restart) {}, func(_, _ string) {})}
	t.configLog, err = store.NewTopic(r.group()+topicSuffixes["config.storage."], r.herder.ClientOptions, func(records []store.Record) {
		t.configs.Apply(records)
		r.noteSecrets(t.configs.Load())
	})
	if err != nil {
		return err
	}
	defer t.configLog.Close()

	t.statusLog, err = store.NewTopic(r.group()+topicSuffixes["status.storage."], r.herder.ClientOptions, func(records []store.Record) {
		t.statuses.Store(t.statuses.Load().after(records))
	})
	if err != nil {
		return err
	}
	defer t.statusLog.Close()

	if err := t.configLog.ReadToEnd(ctx); err != nil {
		return err
	}
	if err := t.statusLog.ReadToEnd(ctx); err != nil {
		return err
	}
	r.topics.Store(t)

	var following sync.WaitGroup
	following.Go(func() { t.configLog.Follow(ctx, r.log) })
	following.Go(func() { t.statusLog.Follow(ctx, r.log) })
	following.Wait()
	return nil
}

func (r *Runtime) prepareTopics(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()

	// The claims tell which properties are secret.
	if err := r.herder.AwaitReadable(ctx); err != nil {
		return err
	}
	for _, prefix := range []string{"offset.storage.", "status.storage.", "config.storage."} {
		name := r.group() + topicSuffixes[prefix]
		if err := r.herder.PrepareTopicLike(ctx, prefix, name); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (r *Runtime) awaitTopics(ctx context.Context) (*topics, error) {
	ctx, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()

	t, _ := r.topics.Await(ctx, func(t *topics) bool { return t != nil })
	if t == nil {
		t = &topics{err: errors.New("they are still being read")}
	}
	if t.err != nil {
		return nil, herder.Errorf(http.StatusServiceUnavailable, "The topics of the Java workers are not available: %v", t.err)
	}
	return t, nil
}

// currentConfigs returns all that the children have stored before the call.
func (r *Runtime) currentConfigs(ctx context.Context) (store.Snapshot, error) {
	t, err := r.awaitTopics(ctx)
	if err != nil {
		return store.Snapshot{}, err
	}
	err = t.configLog.ReadToEnd(ctx)
	return t.configs.Load(), err
}

// Refresh tries for a short time to read what the children have stored.
func (r *Runtime) Refresh(ctx context.Context) {
	if r.topics.Load() == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, readWait)
	defer cancel()
	_, _ = r.currentConfigs(ctx) // Without brokers, the last known state is served.
}
