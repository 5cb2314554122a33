// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Validator returns a requestor with which the brokers check a change in the caller's name, and do not make it. A plan
// sends it the request of its Apply, so that it promises nothing that the brokers would refuse.
func (c *Call) Validator() kmsg.Requestor { return validator{c} }

type validator struct{ call *Call }

func (v validator) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	switch r := req.(type) {
	case *kmsg.CreateTopicsRequest:
		r.ValidateOnly = true
	case *kmsg.CreatePartitionsRequest:
		r.ValidateOnly = true
	case *kmsg.IncrementalAlterConfigsRequest:
		r.ValidateOnly = true
	case *kmsg.AlterClientQuotasRequest:
		r.ValidateOnly = true
	default:
		return nil, ErrViewOnly
	}

	// Only the client of a call that is applying has the API keys of these requests.
	c, release := v.call.Within(CallTimeout)
	defer release()
	c.applying = true
	return c.Client().Request(ctx, req)
}
