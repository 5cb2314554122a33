// SPDX-License-Identifier: Apache-2.0

package records

import (
	"fmt"
	"strings"

	"gregor/internal/client/partitioner"
)

// partitionerWarning returns why the producers of the input's keys may send them to other partitions than --repartition has
// chosen, or "". named tells that the user has chosen the partitioner.
func partitionerWarning(input *partitioner.Detector, used string, named bool) string {
	const harm = "Such producers will send a key to another partition than the one that has the key's copied records"
	hash, _ := partitioner.Named(used) // The flags were checked.
	contradicts, fitting := input.Contradicts(hash)
	switch {
	case input.Undecidable() && !named:
		return "all keys of the input were in partition 0, so their partitioner is unknown. They were placed as Java's producer does; " +
			"if your producers use librdkafka or Sarama, copy again with --partitioner"
	case !contradicts || input.Undecidable():
		return ""
	case len(fitting) > 0:
		return fmt.Sprintf("the keys of the input fit the partitioner of %s, but were now placed by that of %s. %s. "+
			"Copy again into an empty topic, with --partitioner %s", strings.Join(fitting, " or "), used, harm, fitting[0])
	}
	return fmt.Sprintf("the keys of the input fit no known partitioner: their topic has grown, or its producers choose the partitions "+
		"in another way. The keys were now placed by the partitioner of %s; check that your producers use that one", used)
}

// keptPartitionsWarning covers records that keep the partitions of a smaller topic, such as a dead-letter topic. It returns ""
// if the keys may be where the topic's producers put them.
func keptPartitionsWarning(input *partitioner.Detector, topic string, partitions int) string {
	if !input.FitsOnlyFewer(partitions) {
		return ""
	}
	return fmt.Sprintf("the records have kept the partitions of the input, which fit a topic with fewer than the %d partitions of %s. "+
		"Producers send these keys to other partitions, so a key's records may be read out of order. "+
		"To place records by their keys, use --repartition and --partitioner", partitions, topic)
}

// keysMayBeSpread reports that no known partitioner has placed all keys, so that one key may be in several partitions.
func keysMayBeSpread(input *partitioner.Detector) bool {
	contradicts, fitting := input.Contradicts(partitioner.Java)
	return contradicts && len(fitting) == 0
}

// repartitionAdvice points to the command that keeps the order of a key's records. The input is nil if its keys were not examined.
func repartitionAdvice(input *partitioner.Detector) string {
	const remedy = "gregor topic copy --partitions copies a whole topic, merges its partitions by timestamp, and checks the result"
	if input != nil && keysMayBeSpread(input) {
		return "warning: if a key was in several partitions, its older records may now follow its newer ones. " + remedy
	}
	return "note: " + remedy
}
