// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/service/console/route"
)

func TestOnlyARefusalMeansThatNothingWasSent(t *testing.T) {
	timeout := &client.Error{Err: kerr.RequestTimedOut, Text: "not acknowledged"}
	for _, c := range []struct {
		err                   error
		acknowledged, records int
		want                  string
	}{
		{timeout, 0, 1, "The record may have been sent"},
		{context.DeadlineExceeded, 0, 3, "The records may have been sent"},
		{timeout, 1, 3, "Only 1 of 3 records were acknowledged, and sending again repeats them. Others may have been sent too."},
		{kerr.PolicyViolation, 1, 3, "Only 1 of 3 records were acknowledged, and sending again repeats them. Explained."},
		{kerr.PolicyViolation, 0, 1, "Explained."},
		{kerr.UnknownTopicOrPartition, 0, 1, "The topic t or its partition no longer exists."},
	} {
		records := slices.Repeat([]*kgo.Record{{Topic: "t"}}, c.records)
		got := sendFailure(&route.Failure{Message: "Explained."}, c.err, c.acknowledged, records).Message
		if !strings.HasPrefix(got, c.want) {
			t.Errorf("%v after %d of %d: got %q, want %q", c.err, c.acknowledged, c.records, got, c.want)
		}
	}
}
