// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAControllerGivesTheClusterIDOrAnError(t *testing.T) {
	t.Parallel()
	type response = kmsg.DescribeClusterResponse
	known := response{ClusterID: "abc"}
	denied := response{ErrorCode: kerr.ClusterAuthorizationFailed.Code}
	mismatched := response{ErrorCode: kerr.MismatchedEndpointType.Code}
	for name, c := range map[string]struct {
		controllers, brokers response
		id                   string
		err                  error
	}{
		"Kafka":                   {known, mismatched, "abc", nil},
		"Kafka without Alter":     {denied, mismatched, "", kerr.ClusterAuthorizationFailed},
		"Gregor without Alter":    {denied, known, "abc", nil},
		"Gregor without metadata": {response{ErrorCode: kerr.NotController.Code}, response{}, "", kerr.NotController},
	} {
		send := func(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
			if req.(*kmsg.DescribeClusterRequest).EndpointType == 2 {
				return &c.controllers, nil
			}
			return &c.brokers, nil
		}
		if id, err := askClusterID(t.Context(), send, true); id != c.id || !errors.Is(err, c.err) {
			t.Errorf("%s: got %q and %v, want %q and %v", name, id, err, c.id, c.err)
		}
	}
}
