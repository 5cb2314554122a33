// SPDX-License-Identifier: Apache-2.0

package consumer

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/apierror"
)

// Validate checks the form of a ConsumerGroupHeartbeat.
// Source: GroupCoordinatorService.throwIfConsumerGroupHeartbeatRequestIsInvalid.
func Validate(req *kmsg.ConsumerGroupHeartbeatRequest, assignors []string) error {
	invalid := func(why string) error { return apierror.New(kerr.InvalidRequest, "%s", why) }
	blank := func(s *string) bool { return s != nil && strings.TrimSpace(*s) == "" }
	epoch := req.MemberEpoch
	switch {
	case (req.Version >= 1 || epoch > 0 || epoch == leaveEpoch) && blank(&req.MemberID):
		return invalid("MemberId can't be empty.")
	case blank(&req.Group):
		return invalid("GroupId can't be empty.")
	case blank(req.InstanceID):
		return invalid("InstanceId can't be empty.")
	case blank(req.RackID):
		return invalid("RackId can't be empty.")
	case epoch == joinEpoch && req.RebalanceTimeoutMillis == -1:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case epoch == joinEpoch && (req.Topics == nil || len(req.Topics) > 0):
		return invalid("TopicPartitions must be empty when (re-)joining.")
	case epoch == joinEpoch && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return invalid("Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.")
	case epoch == staticLeaveEpoch && req.InstanceID == nil:
		return invalid("InstanceId can't be null.")
	case epoch < staticLeaveEpoch:
		return invalid("MemberEpoch is invalid.")
	case req.ServerAssignor != nil && !slices.Contains(assignors, *req.ServerAssignor):
		return apierror.New(kerr.UnsupportedAssignor, "ServerAssignor %s is not supported. Supported assignors: %s.", *req.ServerAssignor, strings.Join(assignors, ", "))
	}
	return nil
}
