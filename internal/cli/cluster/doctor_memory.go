// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/memory"
	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/diagnose/activity"
	"gregor/internal/diagnose/brokercall"
)

// checkMemory has no finding for a broker without a memory limit, which is Kafka or an earlier release.
func checkMemory(ctx context.Context, broker kmsg.Requestor, id int32) []Finding {
	check := fmt.Sprintf("memory of broker %d", id)
	resp, err := brokercall.Details.Send(ctx, broker, activity.DetailsRequest{Memory: true})
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return []Finding{unknownFinding(check, client.ErrorText(err))}
	}

	details, err := brokercall.Details.Response(&resp.UnknownTags)
	if err != nil || details.Memory == nil {
		return nil
	}
	return []Finding{memoryFinding(check, id, details.Memory)}
}

func memoryFinding(check string, id int32, m *activity.Memory) Finding {
	f := Finding{Check: check, State: stateOK}
	f.Found = fmt.Sprintf("%s of %s (%s) in use%s", diagnose.Size(m.InUse), diagnose.Size(m.Limit), m.Source, largestUses(m))

	switch severity := diagnose.MemorySeverity(m); {
	case severity != "":
		f.State = string(severity)
		f.Kind, f.Nodes = diagnose.MemoryFull, []int32{id}
		f.Do = fmt.Sprintf("from %s on it refuses new work of clients: %s", diagnose.Size(m.Threshold), diagnose.MemoryAdvice)
	case m.Source == string(memory.Assumed):
		f.State = stateWarning
		f.Do = "the system does not tell its memory: set gregor.memory.bytes"
	}
	return f
}

// largestUses lists the uses that hold a hundredth of the memory in use or more, the largest first.
func largestUses(m *activity.Memory) string {
	uses := slices.Clone(m.Uses)
	slices.SortStableFunc(uses, func(a, b activity.MemoryUse) int { return cmp.Compare(b.Held, a.Held) })

	var parts []string
	for _, u := range uses {
		if u.Held > 0 && u.Held >= m.InUse/100 {
			parts = append(parts, u.Name+" "+diagnose.Size(u.Held))
		}
	}
	if len(parts) == 0 {
		return ""
	}
	return ": " + strings.Join(parts, ", ")
}
