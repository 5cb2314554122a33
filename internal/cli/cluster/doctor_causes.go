// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/service/console/source"
)

// checkedInDetail are the causes for which doctor has checks of its own that do not name the kind.
var checkedInDetail = []diagnose.Kind{
	diagnose.RecordsDamaged, diagnose.RecordsLost, diagnose.RecordsMissing,
	diagnose.CoordinatorFailed, diagnose.NoLeader, diagnose.ReplicaBehind, diagnose.FileLimit, diagnose.ListenerOpen,
}

// clusterProblems are the other causes that concern the state of the brokers.
var clusterProblems = []diagnose.Kind{
	diagnose.NoMajority, diagnose.BrokerUnreachable, diagnose.BrokerCutOff, diagnose.DiskHangs, diagnose.DiskFailed, diagnose.DiskFull,
	diagnose.StoreUnavailable, diagnose.StoreMismatch, diagnose.CertificateEnds,
}

// checkCauses reports the other causes that the console shows. They are warnings: scripts take doctor's exit
// status for the state of the brokers, which a stuck application does not change. Faults of the cluster are problems.
func checkCauses(ctx context.Context, cl *kgo.Client) (list []Finding) {
	s, err := source.Once(ctx, cl)
	if err != nil {
		return []Finding{unknownFinding("controllers, store and groups", client.ErrorText(err))}
	}

	for _, c := range s.Causes(&s.Facts) {
		inStore := c.Kind == diagnose.RecordsDamaged && c.Subject == diagnose.StoreSubject
		if (inStore || !slices.Contains(checkedInDetail, c.Kind)) && len(list) < maxListed {
			f := Finding{Check: string(c.Kind), State: stateWarning, Found: causeText(c), Do: c.Command, Kind: c.Kind, Nodes: c.Nodes}
			if inStore || (c.Severity == diagnose.Problem && slices.Contains(clusterProblems, c.Kind)) {
				f.State = stateProblem
			}
			list = append(list, f)
		}
	}
	if s.GroupsIncomplete {
		list = append(list, unknownFinding("groups", "not every coordinator could be asked"))
	}
	return list
}

func causeText(c diagnose.Cause) string {
	return command.EscapeControls(c.Title + ". " + c.Detail.String())
}

// withCauses adds the causes that the checks have not found. It removes the "ok" for the free space of a broker whose
// disk hangs or is slow, which would seem to contradict them.
func withCauses(checked, causes []Finding) []Finding {
	var added []Finding
	for _, c := range causes {
		if c.Kind == diagnose.DiskHangs || c.Kind == diagnose.DiskSlow {
			disks := fmt.Sprintf("disk of broker %d,", c.Nodes[0])
			checked = slices.DeleteFunc(checked, func(f Finding) bool { return f.State == stateOK && strings.HasPrefix(f.Check, disks) })
		}
		same := func(f Finding) bool { return f.Kind == c.Kind && slices.Equal(f.Nodes, c.Nodes) }
		if c.Kind == "" || !slices.ContainsFunc(checked, same) {
			added = append(added, c)
		}
	}
	return append(checked, added...)
}
