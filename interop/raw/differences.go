// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"regexp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Entry is a difference on purpose.
type Entry struct {
	// API and Path say which field differs; a Path ends with * for all that begins so.
	API  kmsg.Key
	Path string
	// Element, Kafka, Gregor and Request, regular expressions, narrow it down.
	Element, Kafka, Gregor, Request string
	// Reason is the sentence of the guide. Entries with the same reason are one difference.
	Reason string
}

// mustDiffer says whether brokers must differ in a field: sizes of disks and of internal
// topics, the metadata log's offsets, random numbers.
func mustDiffer(d Difference) bool {
	switch d.API {
	case kmsg.DescribeLogDirs:
		return strings.HasSuffix(d.Path, "UsableBytes") || (strings.HasSuffix(d.Path, "Size") && strings.Contains(d.full, `Topics["__`))
	case kmsg.DescribeQuorum:
		return strings.HasSuffix(d.Path, "Offset") || strings.HasSuffix(d.Path, "HighWatermark") || strings.HasSuffix(d.Path, "LeaderEpoch")
	case kmsg.Metadata, kmsg.DescribeCluster:
		// Brokers name any live broker as the controller.
		return d.Path == "ControllerID" && d.Kafka != "-1" && d.Gregor != "-1"
	case kmsg.ApiVersions:
		return d.Path == "FinalizedFeaturesEpoch"
	case kmsg.GetTelemetrySubscriptions:
		return d.Path == "SubscriptionID"
	}
	return false
}

// entryOf is the entry that a difference falls under; -1: none.
func entryOf(d Difference) int {
	for i, e := range differences {
		path, open := strings.CutSuffix(e.Path, "*")
		if d.API != e.API || (d.Path != path && (!open || !strings.HasPrefix(d.Path, path))) {
			continue
		}
		if match(e.Element, d.full) && match(e.Kafka, d.Kafka) && match(e.Gregor, d.Gregor) && match(e.Request, d.Request) {
			return i
		}
	}
	return -1
}

func match(pattern, s string) bool {
	return pattern == "" || regexp.MustCompile(pattern).MatchString(s)
}

const numEntries = len(differences)

// The reasons that several entries share.
const (
	ownSettings    = "Gregor has features and settings of its own, which begin with `gregor`."
	onlyOnce       = "What a request names twice is in the response once, so that a small request does not get a huge response."
	hangs          = "Kafka does not respond to some requests that no client sends, for example with a resource twice."
	bothStored     = "If a request has two batches for a partition, both are stored. Kafka drops the first and reports success."
	lowestLevel    = "The lowest `metadata.version` is that of Kafka 4.2, because there are no clusters of older versions."
	undecodable    = "A batch that cannot be decompressed is refused with CORRUPT_MESSAGE. Kafka returns UNKNOWN_SERVER_ERROR."
	refusedBatches = "Batches that only brokers may write, and those with half of a producer's identity, are refused. Kafka stores them."
	internalErrors = "Invalid names, operations and types have their own errors where Kafka fails with UNKNOWN_SERVER_ERROR."
	isolation      = "An unknown isolation level means reading uncommitted records. Kafka returns UNKNOWN_SERVER_ERROR."
	noShareGroup   = "A share session needs a group id that is not empty. Kafka refuses only null."
	betterReason   = "Errors have a message with the cause where Kafka sends none, or only the meaning of the code."
)

// differences are all that the brokers may differ in.
var differences = [...]Entry{
	{API: kmsg.DescribeConfigs, Path: "Resources.Configs.Documentation", Reason: "Settings are documented in Gregor's own words."},

	{API: kmsg.ApiVersions, Path: "FinalizedFeatures", Element: `"gregor.version"`, Kafka: absent, Reason: ownSettings},
	{API: kmsg.ApiVersions, Path: "SupportedFeatures", Element: `"gregor.version"`, Kafka: absent, Reason: ownSettings},
	{API: kmsg.CreateTopics, Path: "Topics.Configs", Element: `"gregor`, Kafka: absent, Reason: ownSettings},
	{API: kmsg.DescribeConfigs, Path: "Resources.Configs", Element: `"gregor`, Kafka: absent, Reason: ownSettings},
	{API: kmsg.ApiVersions, Path: "SupportedFeatures*", Element: `"(eligible.leader.replicas|kraft).version"`,
		Reason: "Eligible leader replicas and the change of voters cannot be turned off: the lowest level of their features is 1."},
	{API: kmsg.ApiVersions, Path: "SupportedFeatures.MinVersion", Element: `"metadata.version"`, Kafka: "^7$", Gregor: "^29$", Reason: lowestLevel},

	{API: kmsg.DescribeConfigs, Path: "Resources", Element: `#\d+\]$`, Gregor: absent, Reason: onlyOnce},
	{API: kmsg.DescribeGroups, Path: "Groups", Element: `#\d+\]$`, Gregor: absent, Reason: onlyOnce},
	{API: kmsg.ConsumerGroupDescribe, Path: "Groups", Element: `#\d+\]$`, Gregor: absent, Reason: onlyOnce},
	{API: kmsg.DescribeTransactions, Path: "TransactionStates", Element: `#\d+\]$`, Gregor: absent, Reason: onlyOnce},
	{API: kmsg.DescribeProducers, Path: "Topics*", Element: `#\d+\]`, Gregor: absent, Reason: onlyOnce},
	{API: kmsg.ElectLeaders, Path: "Topics*", Element: `#\d+\]`, Gregor: absent, Reason: onlyOnce},
	{API: kmsg.OffsetFetch, Path: "*", Element: `#\d+\]`, Gregor: absent, Reason: onlyOnce},

	{API: kmsg.CreateACLs, Path: "Results.Error*", Request: "(ResourceType|Operation|PermissionType|ResourcePatternType):(ANY|MATCH)", Reason: internalErrors},
	{API: kmsg.AlterUserSCRAMCredentials, Path: "Results.Error*", Request: "SaltedPassword:[ }]", Reason: internalErrors},
	{API: kmsg.AlterClientQuotas, Path: "Entries.ErrorMessage", Kafka: "resolvable host",
		Reason: "Quotas of addresses are set for IP addresses only. Kafka also takes host names, and looks them up."},

	{API: kmsg.StreamsGroupDescribe, Path: "Groups", Element: `#\d+\]$`, Gregor: absent, Reason: onlyOnce},
	{API: kmsg.StreamsGroupHeartbeat, Path: "TopologyDescriptionRequired", Gregor: "true", Reason: noPlugin},
	{API: kmsg.StreamsGroupHeartbeat, Path: "ActiveTasks*", Kafka: absent, Request: afterRevocation, Reason: repeatedTasks},
	{API: kmsg.StreamsGroupHeartbeat, Path: "StandbyTasks", Kafka: "^null$", Request: afterRevocation, Reason: repeatedTasks},
	{API: kmsg.StreamsGroupHeartbeat, Path: "WarmupTasks", Kafka: "^null$", Request: afterRevocation, Reason: repeatedTasks},
	{API: kmsg.StreamsGroupTopologyDescriptionUpdate, Path: "Error*", Kafka: "^35$|plugin", Reason: noPlugin},

	{API: kmsg.AddPartitionsToTxn, Path: "", Kafka: "^no answer", Reason: hangs},
	{API: kmsg.AlterConfigs, Path: "", Kafka: "^no answer", Reason: hangs},
	{API: kmsg.AlterPartitionAssignments, Path: "Topics.Partitions.*", Element: `#\d+\]`,
		Reason: "A partition that a request names twice is reassigned once, and the second is refused. Kafka decides on both by the same state."},

	{API: kmsg.IncrementalAlterConfigs, Path: "Resources*", Request: `Op:UNKNOWN`, Reason: internalErrors},
	{API: kmsg.Metadata, Path: "*", Request: `Topics:\[\{\}\]`, Reason: internalErrors},
	{API: kmsg.WriteTxnMarkers, Path: "Markers.Topics.Partitions.ErrorCode", Kafka: "^-1$", Request: "ProducerEpoch:-", Reason: internalErrors},
	{API: kmsg.DescribeTopicPartitions, Path: "Topics.*", Request: `Topics:\[\{\}`, Reason: internalErrors},
	{API: kmsg.Produce, Path: "Topics.Partitions.ErrorCode", Kafka: "^-1$", Gregor: "^21$", Request: "^{Version:6 ", Reason: internalErrors},
	{API: kmsg.Produce, Path: "Topics.Partitions.ErrorCode", Element: `"nowhere"`, Kafka: "^2$", Gregor: "^3$",
		Reason: "A batch with an invalid length or format is refused alone. Kafka refuses the whole request."},
	{API: kmsg.Fetch, Path: "*", Request: `IsolationLevel:(-1|2|99)\b`, Reason: isolation},
	{API: kmsg.ListOffsets, Path: "*", Request: `IsolationLevel:(-1|2|99)\b`, Reason: isolation},

	{API: kmsg.Produce, Path: "Topics*", Element: `#\d+\]`, Kafka: absent,
		Reason: bothStored},
	{API: kmsg.DescribeLogDirs, Path: "Dirs.Topics.Partitions.Size", Element: `"batch-repeated"`, Reason: bothStored},
	{API: kmsg.WriteTxnMarkers, Path: "Markers*", Element: `#\d+\]`, Kafka: absent,
		Reason: "Each marker of a request has a result. Kafka returns one for all markers of a producer."},
	{API: kmsg.JoinGroup, Path: "Protocol", Kafka: "^null$", Gregor: `^""$`, Request: `Protocols:\[\{Metadata`,
		Reason: "A protocol whose name is empty is returned as it is. Kafka returns null."},
	{API: kmsg.AlterConfigs, Path: "Resources.ErrorMessage", Kafka: "Not a number of type", Reason: betterReason},
	{API: kmsg.IncrementalAlterConfigs, Path: "Resources.ErrorMessage", Kafka: "Not a number of type", Reason: betterReason},
	{API: kmsg.CreateTopics, Path: "Topics.ErrorMessage", Kafka: "Not a number of type", Reason: betterReason},
	{API: kmsg.Produce, Path: "Topics.Partitions.ErrorMessage", Reason: betterReason},
	{API: kmsg.ShareGroupHeartbeat, Path: "ErrorMessage", Kafka: "^null$", Reason: betterReason},
	{API: kmsg.ShareFetch, Path: "ErrorMessage", Kafka: "^null$", Reason: betterReason},
	{API: kmsg.ShareAcknowledge, Path: "ErrorMessage", Kafka: "^null$", Reason: betterReason},
	{API: kmsg.ShareFetch, Path: "ErrorCode", Gregor: "^42$", Request: `GroupID:""`, Reason: noShareGroup},
	{API: kmsg.ShareAcknowledge, Path: "ErrorCode", Gregor: "^42$", Request: `GroupID:""`, Reason: noShareGroup},
	{API: kmsg.ShareGroupHeartbeat, Path: "ErrorMessage", Kafka: `^"Share group .* not found`, Gregor: `^"Group .* not found`,
		Reason: "A missing share group has the same message in all responses."},
	{API: kmsg.AddRaftVoter, Path: "ErrorMessage", Reason: betterReason},
	{API: kmsg.RemoveRaftVoter, Path: "ErrorMessage", Reason: betterReason},
	{API: kmsg.DescribeConfigs, Path: "Resources.ErrorMessage", Reason: betterReason},
	{API: kmsg.UpdateFeatures, Path: "ErrorMessage", Kafka: "only supports versions 7-33", Reason: lowestLevel},
	{API: kmsg.Produce, Path: "Topics.Partitions*", Element: `"batch-(no-gzip|codec-7)"`, Reason: undecodable},
	{API: kmsg.Produce, Path: "Topics.Partitions*", Element: `"batch-(delete-horizon|no-epoch)"`, Reason: refusedBatches},
	{API: kmsg.Fetch, Path: "Topics.Partitions*", Element: `"batch-(delete-horizon|no-epoch)"`, Reason: refusedBatches},
	{API: kmsg.ListOffsets, Path: "Topics.Partitions*", Element: `"batch-(delete-horizon|no-epoch)"`, Reason: refusedBatches},
	{API: kmsg.DescribeLogDirs, Path: "Dirs.Topics.Partitions.Size", Element: `"batch-(delete-horizon|no-epoch)"`, Reason: refusedBatches},
	{API: kmsg.OffsetForLeaderEpoch, Path: "Topics.Partitions*", Request: `LeaderEpoch:-2`,
		Reason: "A negative leader epoch has no end offset. Kafka takes those below -1 for epochs before the first."},
	{API: kmsg.Fetch, Path: "Topics*", Element: `#\d+\]`, Kafka: absent,
		Reason: "A partition that a request names twice is read twice; no client sends such requests."},
	{API: kmsg.Fetch, Path: "Topics.Partitions.CurrentLeader.LeaderEpoch", Element: `id of lonely`, Gregor: "^-1$",
		Reason: "A response names no current leader for a partition that has none. Kafka names the leader -1, which can make librdkafka stop reading another partition."},
	{API: kmsg.DeleteRecords, Path: "Topics.Partitions.ErrorCode", Kafka: "^1$", Gregor: "^7$", Request: `Topic:"everywhere" Partitions:\[\{Offset:12\}`,
		Reason: "For an offset between the high watermark and the log end, the request waits for the high watermark up to its timeout. Kafka refuses it at once."},
	{API: kmsg.ListGroups, Path: "Groups", Element: `\["joined-`, Gregor: absent,
		Reason: "A group begins when its first member has joined. Kafka also lists groups whose members were all refused."},
}
