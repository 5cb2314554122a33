// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
)

const (
	firstWarning = 2 * time.Second
	warnEvery    = 15 * time.Second
)

// RollbackError is an error after which the instance returns to its last commit and joins its group again.
type RollbackError struct{ Err error }

func (e RollbackError) Error() string { return e.Err.Error() }
func (e RollbackError) Unwrap() error { return e.Err }

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}

// transient reports whether the same request may succeed later. An error without a code is one of the network.
func transient(err error) bool {
	if _, ok := errors.AsType[RollbackError](err); ok {
		return false
	}
	coded, ok := errors.AsType[*kerr.Error](err)
	if !ok || coded.Retriable {
		return true
	}
	return isAny(err, kerr.ConcurrentTransactions, kerr.RebalanceInProgress, kerr.StaleMemberEpoch, kerr.IllegalGeneration)
}

var rollbackCauses = []error{
	kerr.UnknownMemberID, kerr.FencedMemberEpoch, kerr.ProducerFenced, kerr.InvalidProducerEpoch, kerr.InvalidProducerIDMapping,
	kerr.InvalidTxnState, kerr.TransactionAbortable, kerr.UnknownProducerID, kerr.OutOfOrderSequenceNumber,
	kerr.OffsetOutOfRange, kerr.UnknownServerError,
}

// Classify makes a RollbackError of an error that says that the membership or the transaction is lost.
func Classify(err error) error {
	if isAny(err, rollbackCauses...) {
		return RollbackError{err}
	}
	return err
}

// Outage follows the consecutive failures of one activity.
type Outage struct {
	since, warnAt time.Time
	failures      int
}

// Pause returns the time to wait before the next attempt.
func (o *Outage) Pause() time.Duration { return backoff(o.failures) }

func backoff(failures int) time.Duration {
	return wait.Backoff{First: 10 * time.Millisecond, Longest: 640 * time.Millisecond}.Delay(failures + 1)
}

// Tolerate records the result of an attempt. It returns an error if there is no point in another one.
func (c *Cluster) Tolerate(o *Outage, what string, err error) error {
	if err == nil {
		*o = Outage{}
		return nil
	}
	now := time.Now()
	o.failures++
	if o.since.IsZero() {
		o.since = now
		o.warnAt = now.Add(firstWarning)
	}
	switch {
	case !transient(err):
		return Classify(fmt.Errorf("cannot %s: %w", what, err))
	case now.Sub(o.since) >= c.Timeout:
		return fmt.Errorf("cannot %s within %v: %w: check the brokers and the network, then start again; processing resumes at the last commit", what, c.Timeout, err)
	case now.After(o.warnAt) && !errors.Is(err, kerr.UnstableOffsetCommit): // An unstable offset is expected after a crash.
		o.warnAt = now.Add(warnEvery)
		c.Log.Warn("cannot "+what+"; trying again: check the brokers and the network", "error", err, "time_left", (c.Timeout - now.Sub(o.since)).Round(time.Second))
	}
	return nil
}

// Retry calls attempt until it succeeds or Tolerate gives up.
func (c *Cluster) Retry(ctx context.Context, what string, attempt func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	o := Outage{since: time.Now(), warnAt: time.Now().Add(firstWarning)}
	var last error
	for ctx.Err() == nil {
		err := attempt(limited)
		if err == nil {
			return nil
		}
		if last == nil || limited.Err() == nil { // The deadline says less than the error before it.
			last = err
		}
		if ctx.Err() != nil {
			break
		}
		if err := c.Tolerate(&o, what, last); err != nil {
			return err
		}
		_ = wait.Sleep(limited, o.Pause()) // The next round sees the end of either context.
	}
	return context.Cause(ctx)
}

// Sleep is wait.Sleep that returns the cause of the end of ctx, which tells a rollback from a stop.
func Sleep(ctx context.Context, d time.Duration) error {
	if wait.Sleep(ctx, d) != nil {
		return context.Cause(ctx)
	}
	return nil
}
