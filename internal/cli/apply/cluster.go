// SPDX-License-Identifier: Apache-2.0

package apply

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

	"gregor/internal/base/wait"
	"gregor/internal/cli/command"
	"gregor/internal/cli/kafka"
	"gregor/internal/client"
)

// cluster sends the requests of both commands, after connect.
type cluster struct {
	command.Connection
	client  *kgo.Client
	timeout time.Duration // for one request with its repetitions; a whole run has no limit
	id      string        // set by observe
	// isGregor is set by observe when a topic shows a setting that Kafka lacks.
	isGregor bool
}

func (c *cluster) connect() (err error) {
	c.client, err = c.NewClient()
	c.timeout = c.Deadline()
	return err
}

var retryDelay = wait.Backoff{First: 50 * time.Millisecond, Longest: time.Second}

// call repeats a request after transient errors. The request must be safe to repeat even if it had its effect.
func (c *cluster) call(ctx context.Context, purpose string, request func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, c.timeout)
	defer cancel()
	defer c.Env.NoticeIfSlow("waiting for the cluster at %s to %s", c.Brokers, purpose)()

	// As with other commands, an address at which nobody has answered yet fails soon.
	mayRepeat := func(err error) bool { return isTransient(err) && (c.id != "" || command.DialError(err) == nil) }
	err := wait.Retry(limited, retryDelay, mayRepeat, func() error { return request(limited) })
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil:
		return ctx.Err()
	}
	return fmt.Errorf("cannot %s: %w", purpose, err)
}

var transientErrors = []error{
	io.EOF, io.ErrUnexpectedEOF, context.DeadlineExceeded, kerr.RequestTimedOut, kerr.ThrottlingQuotaExceeded, kerr.BrokerNotAvailable,
	kerr.UnknownTopicOrPartition, // One broker may know a new topic before another.
}

func isTransient(err error) bool {
	_, isNetwork := errors.AsType[*net.OpError](err)
	isListed := slices.ContainsFunc(transientErrors, func(e error) bool { return errors.Is(err, e) })
	return isNetwork || isListed || client.IsRetriable(err) || kgo.IsRetryableBrokerErr(err)
}

func (c *cluster) explain(err error) error {
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("interrupted")
	case command.DialError(err) != nil && c.id == "":
		return c.ExplainError(err)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: the cluster has not answered in time (default.api.timeout.ms)", err)
	}
	return err
}

// exitError gives a run that a signal has cut short the exit status of that signal.
func (c *cluster) exitError(ctx context.Context, err error) error {
	status := kafka.SignalStatus(ctx)
	if err == nil || status == 0 {
		return err
	}

	fmt.Fprintln(c.Env.Err, "gregor:", err)
	return command.ExitStatus(status)
}

// batchRecords keeps a request well below the 10,000 metadata records that a controller writes for one.
const batchRecords = 2000

// batches cuts a list into the parts for single requests.
func batches[T any](list []T, records func(T) int) (parts [][]T) {
	for len(list) > 0 {
		n, sum := 1, records(list[0])
		for ; n < len(list) && sum+records(list[n]) <= batchRecords; n++ {
			sum += records(list[n])
		}
		parts = append(parts, list[:n])
		list = list[n:]
	}
	return parts
}
