// SPDX-License-Identifier: Apache-2.0

package linkstatus

// Check is the action that tells what Create would do with the same request. It changes nothing, but needs Alter,
// because it shows the source with the rights of the link's user.
const Check Action = "check"

// Preview is the answer to Check.
type Preview struct {
	SourceCluster string         `json:"source_cluster"`
	Broker        int32          `json:"checked_by_broker"`
	Topics        []PreviewTopic `json:"topics"`
	Groups        []string       `json:"groups"`
	// LeftOut is not copied on purpose. Problems keep something from being copied until the operator acts.
	LeftOut  []Finding    `json:"left_out"`
	Problems []Finding    `json:"problems"`
	Settings []Difference `json:"different_settings"`
	Notes    []string     `json:"notes"`
}

// PreviewTopic is a topic that a link would copy.
type PreviewTopic struct {
	Name       string `json:"name"`
	Partitions int    `json:"partitions"`
	// Offsets is an upper bound of the records.
	Offsets int64 `json:"offsets"`
	// Bytes are those of one replica; -1 if they are not known.
	Bytes int64 `json:"bytes"`
}

// Finding says why something, such as "topic orders", is not copied.
type Finding struct {
	Subject string `json:"subject"`
	Reason  string `json:"reason"`
}

// Difference is a setting that some topics would have with another value than in the source.
type Difference struct {
	Key    string   `json:"key"`
	Source string   `json:"source"`
	Here   *string  `json:"here"` // nil: this cluster has no such setting
	Topics []string `json:"topics"`
}
