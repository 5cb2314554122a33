// SPDX-License-Identifier: Apache-2.0

package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
)

// retriable are the errors that Kafka calls retriable and that say that nothing was done.
// franz-go repeats a request after most of them, but not the search for a coordinator,
// which fails on a new cluster until the coordinator's topic is created.
var retriable = []error{
	kerr.CoordinatorNotAvailable, kerr.CoordinatorLoadInProgress, kerr.NotCoordinator,
	kerr.LeaderNotAvailable, kerr.NotLeaderForPartition, kerr.ReplicaNotAvailable, kerr.ListenerNotFound,
	kerr.FencedLeaderEpoch, kerr.UnknownLeaderEpoch, kerr.OffsetNotAvailable, kerr.KafkaStorageError,
	kerr.NotController, kerr.ConcurrentTransactions, kerr.UnstableOffsetCommit,
	kerr.PreferredLeaderNotAvailable, kerr.EligibleLeadersNotAvailable,
}

// IsRetriable reports whether err is an error of a broker that goes away by itself.
func IsRetriable(err error) bool {
	return slices.ContainsFunc(retriable, func(e error) bool { return errors.Is(err, e) })
}

// Retry repeats a request until its error is not IsRetriable, or ctx ends. It returns the last error.
func Retry(ctx context.Context, request func() error) error {
	return wait.Retry(ctx, every(100*time.Millisecond), IsRetriable, request)
}

func every(d time.Duration) wait.Backoff { return wait.Backoff{First: d, Longest: d} }

// Kinds of coordinators, as FindCoordinator counts them.
const (
	GroupCoordinator       int8 = 0
	TransactionCoordinator int8 = 1
)

// AwaitCoordinators returns when each of ids, groups or transactional ids, has a
// coordinator, which is where requests about it go. It waits as long as cl
// repeats requests (default.api.timeout.ms).
func AwaitCoordinators(ctx context.Context, cl *kgo.Client, kind int8, ids ...string) error {
	if len(ids) == 0 {
		return nil
	}
	if limit, ok := cl.OptValue(kgo.RetryTimeout).(time.Duration); ok && limit > 0 {
		bounded, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		ctx = bounded
	}
	return Retry(ctx, func() error {
		req := kmsg.NewPtrFindCoordinatorRequest()
		req.CoordinatorType, req.CoordinatorKeys = kind, ids
		for _, shard := range cl.RequestSharded(ctx, req) {
			if shard.Err != nil {
				return shard.Err
			}
			for _, c := range shard.Resp.(*kmsg.FindCoordinatorResponse).Coordinators {
				if err := CodeError(c.ErrorCode, c.ErrorMessage); err != nil {
					return err
				}
			}
		}
		return nil
	})
}
