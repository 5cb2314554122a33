// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/source"
)

// checkedInDetail are the causes for which doctor has checks of its own.
var checkedInDetail = []diagnose.Kind{
	diagnose.BrokerUnreachable, diagnose.DiskFailed, diagnose.DiskFull,
	diagnose.DiskNearlyFull, diagnose.RecordsDamaged, diagnose.RecordsLost,
	diagnose.CoordinatorFailed, diagnose.NoLeader, diagnose.ReplicaBehind, diagnose.FileLimit, diagnose.ListenerOpen,
}

// clusterProblems are the other causes that concern the state of the brokers.
var clusterProblems = []diagnose.Kind{diagnose.NoMajority, diagnose.StoreUnavailable, diagnose.StoreMismatch}

// checkCauses reports the other causes that the console shows. They are warnings: scripts take doctor's exit
// status for the state of the brokers, which a stuck application does not change. Faults of the cluster are problems.
func checkCauses(ctx context.Context, cl *kgo.Client) (list []Finding) {
	ctx, cancel := context.WithTimeout(ctx, 2*command.RequestTimeout)
	defer cancel()
	s, err := source.Once(ctx, cl)
	if err != nil {
		return nil // the checks before have reported it
	}
	for _, c := range s.Causes(&s.Facts) {
		inStore := c.Kind == diagnose.RecordsDamaged && c.Subject == diagnose.StoreSubject
		if (inStore || !slices.Contains(checkedInDetail, c.Kind)) && len(list) < maxListed {
			f := Finding{
				Check: string(c.Kind), State: stateWarning, Found: command.EscapeControls(c.Title + ". " + c.Detail.String()), Do: c.Command,
			}
			if inStore || slices.Contains(clusterProblems, c.Kind) {
				f.State = stateProblem
			}
			list = append(list, f)
		}
	}
	return list
}
