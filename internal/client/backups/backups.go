// SPDX-License-Identifier: Apache-2.0

// Package backups sends the requests of package backupapi, for the commands and the console.
package backups

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/wait"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/extension"
)

// ErrUnsupported is the error for a broker that ignores the requests.
var ErrUnsupported = errors.New("the broker has no backups: it may be Apache Kafka")

// Refusal is a broker's reason for not doing what was asked.
type Refusal struct {
	Reason string
	Denied bool // for lack of rights
}

func (r *Refusal) Error() string { return r.Reason }

// Is makes a denial one of Kafka's.
func (r *Refusal) Is(target error) bool {
	return r.Denied && target == error(kerr.ClusterAuthorizationFailed)
}

// Client talks to the broker that drives backups and restores, and follows it when that changes. It is not safe for
// concurrent use.
type Client struct {
	kafka  *kgo.Client
	driver int32 // -1: not known

	// Patience is how long a request is repeated while the cluster cannot serve it. It is Timeout at first.
	Patience time.Duration
	// Waiting, if set, gets the reason for each repetition.
	Waiting func(error)
}

// New returns a Client over a client of the cluster.
func New(cl *kgo.Client) *Client { return &Client{kafka: cl, driver: -1, Patience: Timeout} }

// Timeout bounds one attempt at a request. It is longer than a broker waits for its store, so that the broker's
// explanation arrives.
const Timeout = 30 * time.Second

// PollBackoff paces the requests for the progress of a point or a restore.
var PollBackoff = wait.Backoff{First: 10 * time.Millisecond, Longest: 200 * time.Millisecond}

var backoff = wait.Backoff{First: 50 * time.Millisecond, Longest: time.Second}

// Take asks for a point, and returns the first one that has begun afterwards. progress may be nil.
func (c *Client) Take(ctx context.Context, progress func(backupapi.Progress)) (backupapi.Point, error) {
	for {
		asked, err := c.Ask(ctx, backupapi.Request{Op: backupapi.Take})
		if err != nil {
			return backupapi.Point{}, err
		}
		point, err := c.awaitPoint(ctx, asked, progress)
		if !errors.Is(err, errForgotten) {
			return point, err
		}
	}
}

var errForgotten = errors.New("the broker that was asked for a point has stopped")

func (c *Client) awaitPoint(ctx context.Context, asked *backupapi.Response, progress func(backupapi.Progress)) (backupapi.Point, error) {
	for polls := 1; wait.Sleep(ctx, PollBackoff.Delay(polls)) == nil; polls++ {
		resp, err := c.Ask(ctx, backupapi.Request{Op: backupapi.List, After: asked.Status.Begun})
		if err != nil {
			return backupapi.Point{}, err
		}
		switch s := resp.Status; {
		case len(s.Points) > 0:
			return s.Points[0], nil
		case s.Taking != nil && s.Taking.Partitions > 0 && progress != nil:
			progress(*s.Taking)
		case s.Taking != nil || s.Requested:
		case resp.Driver == asked.Driver && s.Failures > asked.Status.Failures && s.Failure != "":
			return backupapi.Point{}, &Refusal{Reason: "no point could be taken: " + s.Failure}
		default:
			return backupapi.Point{}, errForgotten
		}
	}
	return backupapi.Point{}, ctx.Err()
}

// Ask sends a request. Once it has reached the cluster, it tries again while brokers or the controller change, which
// all requests allow.
func (c *Client) Ask(ctx context.Context, req backupapi.Request) (resp *backupapi.Response, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.Patience)
	defer cancel()
	if c.driver < 0 {
		if err := c.findDriver(ctx); err != nil {
			return nil, err
		}
	}

	for failures := 1; ; failures++ {
		resp, err = c.send(ctx, req)
		if resp != nil && resp.Driver >= 0 {
			c.driver = resp.Driver
		}
		if !retriable(resp, err) || wait.Sleep(ctx, backoff.Delay(failures)) != nil {
			return resp, err
		}

		if c.Waiting != nil {
			c.Waiting(err)
		}
		if resp == nil {
			_ = c.findDriver(ctx) // The error of the request says more.
		}
	}
}

func retriable(resp *backupapi.Response, err error) bool {
	if resp != nil {
		return err != nil && resp.Retry
	}
	return !errors.Is(err, ErrUnsupported) && !errors.Is(err, kerr.SaslAuthenticationFailed)
}

// findDriver takes the broker with the lowest id. If that is wrong, its response names the right one.
func (c *Client) findDriver(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	// kadm would answer from the client's list of brokers, which keeps a dead one for as long as nothing else asks for metadata.
	cluster, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{}}).RequestWith(ctx, c.kafka)
	if err != nil {
		return err
	}
	if len(cluster.Brokers) == 0 {
		return kerr.BrokerNotAvailable
	}
	c.driver = cluster.Brokers[0].NodeID
	for _, b := range cluster.Brokers {
		c.driver = min(c.driver, b.NodeID)
	}
	return nil
}

func (c *Client) send(ctx context.Context, req backupapi.Request) (*backupapi.Response, error) {
	tags, err := c.exchange(ctx, req)
	if err != nil {
		return nil, err
	}

	resp, err := brokercall.Backups.Response(tags)
	switch {
	case errors.Is(err, extension.ErrAbsent):
		return nil, ErrUnsupported
	case err != nil:
		return nil, err
	case resp == nil:
		return nil, fmt.Errorf("broker %d has sent an empty response", c.driver)
	case resp.Error != "":
		return resp, &Refusal{resp.Error, resp.Denied}
	}
	return resp, nil
}

// exchange sends a request without partitions, on which no broker acts, and returns the tags of the response.
func (c *Client) exchange(ctx context.Context, req backupapi.Request) (*kmsg.Tags, error) {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	broker := c.kafka.Broker(int(c.driver))
	if req.Op.Reads() {
		resp, err := brokercall.Backups.Send(ctx, broker, req)
		if err != nil {
			return nil, err
		}
		return &resp.UnknownTags, nil
	}

	alter := kmsg.NewPtrAlterReplicaLogDirsRequest()
	if err := brokercall.Backups.SetRequest(&alter.UnknownTags, req); err != nil {
		return nil, err
	}
	resp, err := alter.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	return &resp.UnknownTags, nil
}
