// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/backup/plan"
	"gregor/internal/protocol/apierror"
)

func TestAnErrorWithoutAMessageIsNoSuccess(t *testing.T) {
	t.Parallel()
	for _, err := range []error{
		apierror.FromAnswer(kerr.FencedLeaderEpoch.Code, new("")), // The controller refuses a former leader's pointer like this.
		&apierror.Error{Kind: kerr.NotController},
		errors.New(""),
	} {
		if result := (plan.Result{Err: errorText(err)}); result.Done() {
			t.Errorf("a task with the error %q counts as done", err)
		}
	}
}
