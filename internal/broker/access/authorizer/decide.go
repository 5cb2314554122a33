// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/security/acl"
)

// Decide passes what a client may do of a request to decide, a decision of the active controller on the
// same image. Requests of nodes are not restricted: who sends them is checked with the connection.
func Decide(
	rights *acl.Rights, img *meta.Image, req kmsg.Request, decide func(kmsg.Request) ([]meta.Record, kmsg.Response, error),
) ([]meta.Record, kmsg.Response, error) {
	if rights == nil || !OnController(kmsg.Key(req.Key())) {
		return decide(req)
	}
	part := shallowCopy(req) // the request may be sent again, to another controller
	refused, finish := Check(rights, img, part)
	if refused != nil {
		return nil, refused, nil
	}
	records, resp, err := decide(part)
	if err == nil && finish != nil {
		finish(resp)
	}
	return records, resp, err
}

func shallowCopy(req kmsg.Request) kmsg.Request {
	from := reflect.ValueOf(req).Elem()
	to := reflect.New(from.Type())
	to.Elem().Set(from)
	return to.Interface().(kmsg.Request)
}
