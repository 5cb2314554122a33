// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/client/admin"
	"gregor/internal/diagnose/activity"
)

// A check of all objects may take hours, in which brokers restart, leaders move and the store is away now and then.

const (
	// tierWatchInterval is how often the metadata is read while a broker has not answered. A broker that hangs keeps its
	// connections, so only the metadata tells it from one that reads slowly.
	tierWatchInterval   = 5 * time.Second
	tierMetadataTimeout = 5 * time.Second
	defaultTierWait     = 15 * time.Minute
)

var tierBackoff = wait.Backoff{First: 100 * time.Millisecond, Longest: 2 * time.Second}

var (
	errTierNoLeader = errors.New("the partition has no leader")
	errTierMoved    = errors.New("the broker has not answered, and is no longer in charge")
)

// tierTarget finds the broker that is to get a request now. It prefers the last one if it has a choice.
type tierTarget func(ctx context.Context, last int32) (int32, error)

// tierAsker repeats requests that fail for a passing reason. It is used by one goroutine.
type tierAsker struct {
	send     func(ctx context.Context, broker int32, req activity.TierRequest) (activity.TierResponse, error)
	notices  io.Writer
	patience time.Duration
	// failingSince is the time of the first failure after the last success. All requests share it, so that a command does not
	// wait anew for each partition of a cluster that is gone.
	failingSince time.Time
	// repeated tells that the last request was sent more than once, so that the answer to a change may have been lost.
	repeated bool
	// answeredBy is the broker of the last success.
	answeredBy int32
}

// ask sends a request to broker, and after a failure to the one that target then finds.
func (a *tierAsker) ask(ctx context.Context, broker int32, target tierTarget, req activity.TierRequest) (activity.TierResponse, error) {
	for attempt := 1; ; attempt++ {
		a.repeated = attempt > 1
		resp, err := a.sendWatched(ctx, broker, target, req)
		if err == nil {
			a.failingSince = time.Time{}
			a.answeredBy = broker
			return resp, nil
		}

		next, lookupErr := target(ctx, broker)
		moved := lookupErr == nil && next != broker
		switch {
		case ctx.Err() != nil:
			return resp, ctx.Err()
		case errors.Is(lookupErr, kerr.UnknownTopicOrPartition):
			return resp, lookupErr
		case errors.Is(lookupErr, errTierNoLeader):
			err = lookupErr
		case moved:
			broker = next
		case lookupErr == nil && !isPassing(resp, err):
			return resp, err
		}

		// The first leader that is asked may be that of hours ago, so its refusal is no failure.
		if moved && attempt == 1 {
			continue
		}
		if !a.pause(ctx, attempt, err) {
			return resp, err
		}
	}
}

func isPassing(resp activity.TierResponse, err error) bool {
	if _, refused := errors.AsType[*admin.TierRefusal](err); refused {
		return resp.Temporary
	}
	_, ofNetwork := errors.AsType[net.Error](err)
	_, closedAtOnce := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return ofNetwork || closedAtOnce || kgo.IsRetryableBrokerErr(err) || kerr.IsRetriable(err) || errors.Is(err, errTierMoved)
}

// pause waits before the next attempt, and returns false if there is to be none.
func (a *tierAsker) pause(ctx context.Context, attempt int, err error) bool {
	if a.failingSince.IsZero() && a.patience > 0 {
		a.failingSince = time.Now()
		fmt.Fprintf(a.notices, "trying again for up to %v: %s\n", a.patience, command.EscapeControls(err.Error()))
	}
	return time.Since(a.failingSince) < a.patience && wait.Sleep(ctx, tierBackoff.Delay(attempt)) == nil
}

// sendWatched gives a request up when its broker is no longer the target.
func (a *tierAsker) sendWatched(
	ctx context.Context, broker int32, target tierTarget, req activity.TierRequest,
) (activity.TierResponse, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for wait.Sleep(ctx, tierWatchInterval) == nil {
			now, err := target(ctx, broker)
			if (err == nil && now != broker) || errors.Is(err, errTierNoLeader) {
				cancel(errTierMoved)
			}
		}
	}()

	resp, err := a.send(ctx, broker, req)
	if err != nil && ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	return resp, err
}

func (s tierSession) asker() *tierAsker {
	return &tierAsker{send: s.ask, notices: s.Env.Err, patience: s.patience}
}

// hedged repeats a request every second, a few times, without giving up the earlier ones. It returns the first success, or the
// error of the first request. A client asks its brokers in turn, so one that hangs then delays the answer only a little.
func hedged[T any](ctx context.Context, request func(context.Context) (T, error)) (T, error) {
	const requests = 4
	type result struct {
		value T
		err   error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	results := make(chan result, requests)
	for i := range requests {
		go func() {
			if i > 0 && wait.Sleep(ctx, time.Duration(i)*time.Second) != nil {
				return
			}
			value, err := request(ctx)
			if err == nil || i == 0 {
				results <- result{value, err}
			}
		}()
	}

	first := <-results
	return first.value, first.err
}

// tierMetadata describes the brokers and some topics, or all topics if the list is nil. It uses no cache.
func tierMetadata(ctx context.Context, cl *kgo.Client, topics []kmsg.MetadataRequestTopic) (*kmsg.MetadataResponse, error) {
	m, err := hedged(ctx, func(ctx context.Context) (*kmsg.MetadataResponse, error) {
		return (&kmsg.MetadataRequest{Topics: slices.Clone(topics)}).RequestWith(ctx, cl)
	})
	if err != nil {
		return nil, err
	}
	if len(m.Brokers) == 0 || len(m.Topics) < len(topics) {
		return nil, kerr.BrokerNotAvailable
	}
	if len(topics) > 0 {
		return m, kerr.ErrorForCode(m.Topics[0].ErrorCode)
	}
	return m, nil
}

func (s tierSession) leaderOf(p tierPartition) tierTarget {
	return func(ctx context.Context, _ int32) (int32, error) {
		ctx, cancel := context.WithTimeout(ctx, tierMetadataTimeout)
		defer cancel()
		m, err := tierMetadata(ctx, s.quick, []kmsg.MetadataRequestTopic{{Topic: &p.Topic}})
		if err != nil {
			return 0, err
		}

		for _, described := range m.Topics[0].Partitions {
			if described.Partition == p.Partition && described.Leader >= 0 {
				return described.Leader, nil
			}
		}
		return 0, errTierNoLeader
	}
}

// anyBroker is a tierTarget.
func (s tierSession) anyBroker(ctx context.Context, last int32) (int32, error) {
	ctx, cancel := context.WithTimeout(ctx, tierMetadataTimeout)
	defer cancel()
	m, err := tierMetadata(ctx, s.quick, []kmsg.MetadataRequestTopic{})
	if err != nil {
		return 0, err
	}

	if slices.ContainsFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == last }) {
		return last, nil
	}
	return m.Brokers[0].NodeID, nil
}
