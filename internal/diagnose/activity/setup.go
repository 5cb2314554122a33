// SPDX-License-Identifier: Apache-2.0

package activity

import "time"

// Setup is what a broker samples every few seconds, so that a report costs nothing more and waits for no disk.
// It is empty while the broker starts, and in the reports of releases before 0.9.
type Setup struct {
	// AbsentTopics are the topics of coordinators that do not exist yet.
	AbsentTopics []AbsentTopic `json:"absent_topics,omitempty"`
	// Sessions is as in Details.
	Sessions map[int32]time.Duration `json:"sessions_ns,omitempty"`
	// ExposedFiles counts Permissions.Open. The paths are settings, which a reader of the report may not be allowed to see.
	ExposedFiles int `json:"exposed_files,omitempty"`
	// FailedServices are the services of the broker's process that have a Problem.
	FailedServices []Service `json:"failed_services,omitempty"`
	// FullSharePartitions counts the share partitions that begin no further records.
	FullSharePartitions int `json:"full_share_partitions,omitempty"`
}

// AbsentTopic is an internal topic, with the replication factor that Setting asks for.
type AbsentTopic struct {
	Topic   string `json:"topic"`
	Setting string `json:"setting"`
	Factor  int    `json:"factor"`
}

// HiddenProblem replaces Service.Problem for a user who may not describe all topics of the service, because it can name them.
const HiddenProblem = "the reason is shown only to a user who may describe the service's topics"
