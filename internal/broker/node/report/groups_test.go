// SPDX-License-Identifier: Apache-2.0

package report

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/diagnose/activity"
)

func TestCoordinatorsThatWaitHideNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for failure, want := range map[error]bool{
			context.DeadlineExceeded: false, kerr.CoordinatorLoadInProgress: false, kerr.NotCoordinator: true,
		} {
			began := time.Now()
			groups, complete := readShards([]int32{0, 1, 2, 3}, &Pacer{}, func(partition int32) ([]activity.Group, error) {
				if partition == 3 {
					return []activity.Group{{ID: "g"}}, nil
				}
				time.Sleep(shardTimeout)
				return nil, failure
			})

			if len(groups) != 1 || complete != want {
				t.Errorf("%v: %d groups, complete = %v, want 1 and %v", failure, len(groups), complete, want)
			}
			if took := time.Since(began); took >= 2*shardTimeout {
				t.Errorf("%v: took %v, want one timeout for all", failure, took)
			}
		}
	})
}
