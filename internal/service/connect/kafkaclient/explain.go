// SPDX-License-Identifier: Apache-2.0

package kafkaclient

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
)

// FewRetries makes a request return its cause, where a client that retries until its deadline reports only that.
func FewRetries() kgo.Opt { return kgo.RequestRetries(3) }

// Request describes a request for its error.
type Request struct {
	Cluster    string // This is its alias.
	Action     string // An example is "create topic orders".
	Permission string // An example is "Create on the topic".
}

// Explain returns err, which may be nil, with the next step. A refused login is permanent.
func (r Request) Explain(err error) error {
	if err == nil {
		return nil
	}
	failure := fmt.Errorf("cannot %s in cluster %s: %w", r.Action, r.Cluster, err)
	switch {
	case IsLoginRefusal(err):
		return connect.Permanent(fmt.Errorf("cluster %s refuses the credentials: %w; check its sasl.jaas.config and sasl.mechanism", r.Cluster, err))
	case IsDenial(err):
		return fmt.Errorf("%w; grant the user %s", failure, r.Permission)
	case errors.As(err, new(*kerr.Error)) || isAny(err, connect.ErrNotAllowed, context.Canceled):
		return failure
	}
	return fmt.Errorf("%w; check that the cluster runs, that its bootstrap.servers, security.protocol and ssl.* are right, "+
		"and that this machine reaches the addresses that its brokers advertise", failure)
}

// IsLoginRefusal reports whether brokers have refused a client's credentials or its mechanism.
func IsLoginRefusal(err error) bool {
	return isAny(err, kerr.SaslAuthenticationFailed, kerr.UnsupportedSaslMechanism, kerr.IllegalSaslState)
}

// IsDenial reports whether a client lacks a permission.
func IsDenial(err error) bool {
	return isAny(err, kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed)
}

func isAny(err error, targets ...error) bool {
	return slices.ContainsFunc(targets, func(target error) bool { return errors.Is(err, target) })
}
