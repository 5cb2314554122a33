// SPDX-License-Identifier: Apache-2.0

package memory

// A Use is a purpose for which the process holds memory. It is also the label of the metrics.
type Use string

// The uses with a share. Their pools and caches are sized by Budget.Share, or their work waits in Budget.Reserve.
const (
	Requests      Use = "requests"      // requests and responses of connections
	Tails         Use = "tails"         // the newest records of busy partitions
	Cleaner       Use = "cleaner"       // the key maps of compaction
	Indexes       Use = "indexes"       // the indexes of segments
	Tier          Use = "tier"          // the cache of remote segments
	Copies        Use = "copies"        // uploads, backups, restores and links
	Decompression Use = "decompression" // records that are decompressed
	Services      Use = "services"      // Connect's tasks, the registry, the gateway and the console
	Java          Use = "java"          // the child process that runs Java connectors
)

// The uses without a share. They are stored state, which must be held whatever its size. Budget.Admit bounds its growth.
const (
	Connections Use = "connections"
	Partitions  Use = "partitions"
	Producers   Use = "producers"
	Groups      Use = "groups"
)

// Uses returns all uses, those with a share first.
func Uses() []Use {
	return []Use{
		Requests, Tails, Cleaner, Indexes, Tier, Copies, Decompression, Services, Java, Connections, Partitions, Producers, Groups,
	}
}

// percent is the part of the limit that each use gets. A share is a maximum: an idle use holds nothing.
var percent = map[Use]int64{
	Requests: 15, Tails: 5, Cleaner: 6, Indexes: 3, Tier: 5, Copies: 5, Decompression: 6, Services: 10, Java: 25,
}

// ShareOf returns the bytes that the use may hold in a process with that limit, or 0 if it has no share.
func (u Use) ShareOf(limit int64) int64 { return limit / 100 * percent[u] }
