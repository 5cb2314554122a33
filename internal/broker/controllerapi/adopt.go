// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/keptapi"
)

// adoptLogs decides on an ElectLeaders request with a keptapi.Adoption. A refusal is in the tag too, because the response has
// no field for its message.
func (d *Service) adoptLogs(img *meta.Image, req *kmsg.ElectLeadersRequest) ([]meta.Record, kmsg.Response, error) {
	adoption, err := keptapi.Adopt.Request(&req.UnknownTags)
	if err != nil {
		return nil, nil, err
	}

	records, partitions, err := plan.AdoptLogs(img, &adoption, d.env)
	resp := req.ResponseKind().(*kmsg.ElectLeadersResponse)
	result := keptapi.Adopted{Partitions: partitions}
	code, message := apierror.Answer(err)
	resp.ErrorCode = code
	if err != nil {
		records, result.Error = nil, err.Error()
	}
	if message != nil {
		result.Error = *message
	}
	return records, resp, keptapi.Adopt.SetResponse(&resp.UnknownTags, result)
}
