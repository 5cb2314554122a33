// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
	"gregor/internal/protocol/extension"
)

const sessionsCheck = "session timeouts"

// checkSessions compares broker.session.timeout.ms of the controllers. It asks one broker after the
// other, until one names them.
func checkSessions(ctx context.Context, brokers []kmsg.Requestor) (list []Finding) {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()

	for _, broker := range brokers {
		details, err := brokercall.Details.Do(ctx, broker, activity.DetailsRequest{Sessions: true})
		switch {
		case errors.Is(err, extension.ErrAbsent): // Kafka's brokers have no leases.
		case errors.Is(err, kerr.ClusterAuthorizationFailed):
			return nil // The verdict says that this user lacks the right to the brokers' reports.
		case err != nil:
			list = []Finding{unknownFinding(sessionsCheck, client.ErrorText(err))}
		case len(details.Sessions) > 0:
			return named(sessionsCheck, diagnose.SessionCauses(details.Sessions)...)
		}
	}
	return list
}
