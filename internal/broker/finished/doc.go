// SPDX-License-Identifier: Apache-2.0

// Package finished applies retention to the topics whose retention waits for groups (gregor.retention.groups).
//
// The problem. A log expires segments by their age alone, and only coordinators on other brokers know how far the groups have
// come. A limit that the leader passes to its log would not be enough, because a follower on a full disk decides by itself.
//
// So the logs of such topics have no retention by age on any replica (topics.ReplicaConfig), and the leader moves their start
// from outside. Every failure therefore keeps records. Each round
//
//  1. notes the leader epoch, the settings and the last stable offset of each led partition,
//  2. asks the coordinators for the position of each named group (positions.go),
//  3. checks each position against the log, and finds the new start (round.go, history.go),
//  4. waits until this broker has the current metadata, and
//  5. raises each start whose leader epoch and settings are still those of step 1.
//
// For example, a log has the offsets 0 to 999, and its segments below 600 are older than retention.ms. Two groups stand at 800 and
// at 450, so the start moves to 450. If the second group's coordinator does not answer, the start stays at 0.
//
// Nothing is stored. A new leader begins the wait of gregor.retention.finished.ms again, which only delays a deletion.
//
// Differs from Kafka, whose retention ignores groups.
package finished
