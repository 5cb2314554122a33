// SPDX-License-Identifier: Apache-2.0

// Package quota has the arithmetic of Kafka's client quotas: rates over sampled windows, token
// buckets, which quota applies to a client, and which clients share a counter. The time is always an
// argument.
//
// Concurrency: Rate, Bucket and Limits have no locks. Quota and Average are safe for concurrent use.
package quota
