// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/apierror"
)

// checkFounding refuses every request while the founding waits for an operator. Without heartbeats all brokers are fenced,
// so nothing is written into the emptied cluster. Brokers repeat their own requests, and clients get the reason.
func (d *Service) checkFounding(req kmsg.Request) error {
	if d.FoundingWaits == nil {
		return nil
	}
	why := d.FoundingWaits()
	if why == nil {
		return nil
	}

	switch req.(type) {
	case *kmsg.BrokerRegistrationRequest, *kmsg.BrokerHeartbeatRequest, *kmsg.ControllerRegistrationRequest,
		*kmsg.ListPartitionReassignmentsRequest, *RaiseEpochsRequest:
		return apierror.New(kerr.NotController, "%s", why)
	}
	return apierror.New(kerr.PolicyViolation, "%s", why)
}

// producerIDsPerMillisecond spaces the producer ids of foundings: one would have to use that many to reach those of a later one.
const producerIDsPerMillisecond = 1 << 12

// allocateProducerIDs skips the ids that an abandoned founding may have used. Its logs may be adopted, and a batch with the id
// and sequence of one of their producers would be acknowledged and dropped as a duplicate.
func (d *Service) allocateProducerIDs(img *meta.Image, req *kmsg.AllocateProducerIDsRequest) ([]meta.Record, kmsg.Response, error) {
	if lowest := img.Created() * producerIDsPerMillisecond; d.AbandonedFounding && img.NextProducerID() < lowest {
		skipped, _, err := img.With([]meta.Record{meta.ProducerIDsRecord{Next: lowest}})
		if err != nil {
			return nil, nil, err
		}
		img = skipped
	}

	records, first, n, err := plan.AllocateProducerIDs(img, req.BrokerID, req.BrokerEpoch)
	resp := req.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	resp.ProducerIDStart, resp.ProducerIDLen = first, n
	return records, resp, err
}
