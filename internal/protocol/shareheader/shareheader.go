// SPDX-License-Identifier: Apache-2.0

// Package shareheader has the names of the record headers that share groups read and write. All
// values are text; numbers are decimal, and times are milliseconds since 1970.
package shareheader

// Headers that producers set, for groups with gregor.share.schedule.enable. Their times may also be
// in the format of RFC 3339.
const (
	NotBefore = "gregor.not.before"
	ExpiresAt = "gregor.expires.at"
)

// Headers of a dead letter (KIP-1191): where the record is, and why it was given up.
const (
	KafkaPrefix   = "__dlq.errors."
	Topic         = KafkaPrefix + "topic"
	Partition     = KafkaPrefix + "partition"
	Offset        = KafkaPrefix + "offset"
	Group         = KafkaPrefix + "group"
	DeliveryCount = KafkaPrefix + "delivery.count"
	Message       = KafkaPrefix + "message"
)

// Headers of a dead letter that Kafka does not have. What is not known is left out.
const (
	GregorPrefix = "gregor.dlq."
	// How is rejected, released, timeout, disconnected or expired.
	How           = GregorPrefix + "how"
	Member        = GregorPrefix + "member"
	Client        = GregorPrefix + "client"
	FirstDelivery = GregorPrefix + "first.delivery"
	LastDelivery  = GregorPrefix + "last.delivery"
	// Copied is "true" if the letter has the key, the value and the headers of the record.
	Copied = GregorPrefix + "copied"
)
