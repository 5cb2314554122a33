// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/protocol/extension"
)

// ErrNoTier is the error of a broker that does not know the requests of gregor tier.
var ErrNoTier = errors.New("the broker does not answer requests of gregor tier: it may be Apache Kafka")

// TierRefusal is a broker's reason for not doing what a request of gregor tier asks for.
type TierRefusal struct{ Reason string }

func (r *TierRefusal) Error() string { return r.Reason }

// AskTier sends a request about tiered storage to one broker.
func AskTier(ctx context.Context, broker kmsg.Requestor, ask activity.TierRequest) (activity.TierResponse, error) {
	answer, err := brokercall.Tier.Do(ctx, broker, ask)
	if errors.Is(err, extension.ErrAbsent) {
		return answer, ErrNoTier
	}
	if err == nil && answer.Error != "" {
		return answer, &TierRefusal{answer.Error}
	}
	return answer, err
}
