// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Clocks that differ by more than these limits are a warning or a problem.
const (
	clockWarning = 5 * time.Second
	clockProblem = time.Hour
)

// clockCauses compares the clocks of the brokers, and those of the controllers about which the brokers report.
func clockCauses(brokers []Broker) []Cause {
	if len(brokers) == 0 {
		return nil
	}
	offsets, isBroker := map[int32]time.Duration{}, map[int32]bool{}
	for _, b := range brokers {
		offsets[b.ID], isBroker[b.ID] = b.ClockOffset, true
		for id, seconds := range b.ControllersAhead {
			if !isBroker[id] {
				offsets[id] = b.ClockOffset + time.Duration(seconds)*time.Second
			}
		}
	}

	ids := slices.Sorted(maps.Keys(offsets))
	byClock := func(a, b int32) int { return cmp.Compare(offsets[a], offsets[b]) }
	behind, ahead := slices.MinFunc(ids, byClock), slices.MaxFunc(ids, byClock)
	difference := offsets[ahead] - offsets[behind]
	if difference <= clockWarning {
		return nil
	}

	cause := Cause{
		Kind: ClocksDiffer, Severity: problemIf(difference > clockProblem),
		Title:  "The clocks of the nodes differ",
		Detail: Say("Node {} is {} ahead of node {}. Retention and searches by time depend on the clocks: set them with NTP.", ahead, Duration(difference), behind),
	}
	for _, id := range []int32{ahead, behind} {
		if isBroker[id] {
			cause.Affects = append(cause.Affects, brokerLink(id))
		}
	}
	return []Cause{cause}
}

// expiryCauses reports a broker that has not learnt the time of a majority of the controllers since its start.
func expiryCauses(broker int32, awaited []int32) []Cause {
	if len(awaited) == 0 {
		return nil
	}

	return []Cause{brokerCause(ExpiryWaits, broker, "Broker %d deletes no old data",
		Say(`The broker needs the time of a majority of the controllers, but controllers {} do not answer. Its disks fill meanwhile. Its log has the reasons, after "nothing expires".`, fmt.Sprint(awaited)))}
}
