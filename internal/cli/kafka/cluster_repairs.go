// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/observe"
)

// A repair of damaged or missing records waits for a broker that is down, and so does the removal of that broker's replica.
// Unregistering the broker ends both waits, so kafka-cluster says what that gives up.

// repairsTimeout keeps a broker that hangs from delaying the command for long.
const repairsTimeout = 5 * time.Second

// describeAllLogDirs leaves out the brokers that do not answer. Controllers have no logs to describe.
func describeAllLogDirs(ctx context.Context, a clusterClient) (dirs []kmsg.DescribeLogDirsResponseDir) {
	if a.direct != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, repairsTimeout)
	defer cancel()

	for _, shard := range a.cl.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest()) {
		if resp, ok := shard.Resp.(*kmsg.DescribeLogDirsResponse); ok && shard.Err == nil {
			dirs = append(dirs, resp.Dirs...)
		}
	}
	return dirs
}

// abandonedRepairs returns a warning about the repairs that wait for a broker, or "" if none does.
func abandonedRepairs(dirs []kmsg.DescribeLogDirsResponseDir, broker int32) string {
	var names []string
	for _, dir := range dirs {
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				if damage, ok := observe.DamageOf(&p); ok && slices.Contains(damage.WaitsFor, broker) {
					names = append(names, client.TopicPartition{Topic: t.Topic, Partition: p.Partition}.String())
				}
			}
		}
	}
	if len(names) == 0 {
		return ""
	}

	const maxNamed = 10
	names = slices.Compact(slices.Sorted(slices.Values(names)))
	list := strings.Join(names[:min(len(names), maxNamed)], ", ")
	if more := len(names) - maxNamed; more > 0 {
		list += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("Broker %d may have the only copy of damaged or missing records of %s. A reassignment that removes its replica "+
		"no longer waits for it, and gives those records up. If its disk still exists, make a copy of its log directories, "+
		"and start the broker before you move its replicas.", broker, list)
}
