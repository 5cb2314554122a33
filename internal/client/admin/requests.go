// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AskCoordinator sends a request, with all its tagged fields, to the coordinator of a group.
func AskCoordinator(ctx context.Context, cl *kgo.Client, group string, req kmsg.Request) (kmsg.Response, error) {
	found := kadm.NewClient(cl).FindGroupCoordinators(ctx, group)[group]
	if found.Err != nil {
		return nil, found.Err
	}
	return cl.Broker(int(found.NodeID)).RetriableRequest(ctx, req)
}

// IsUnsupported reports whether a request failed because the broker does not have it, or not in the needed version.
func IsUnsupported(err error) bool {
	if err == nil {
		return false
	}
	text := err.Error() // franz-go does not export the errors that it returns without asking the broker.
	return errors.Is(err, kerr.UnsupportedVersion) ||
		strings.Contains(text, "does not support") || strings.Contains(text, "broker is too old")
}
