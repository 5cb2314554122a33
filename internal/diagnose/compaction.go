// SPDX-License-Identifier: Apache-2.0

package diagnose

// CompactionFailed is the kind of a broker that has stopped compacting some of its logs.
const CompactionFailed Kind = "compaction_failed"

func compactionCauses(broker int32, logs int) []Cause {
	if logs == 0 {
		return nil
	}

	return []Cause{brokerCause(CompactionFailed, broker, "Broker %d cannot compact some logs",
		Say(`Compaction fails for {}, so disk use grows. The broker's log has each reason, after "log cannot be cleaned".`,
			Count(logs, "log")))}
}
