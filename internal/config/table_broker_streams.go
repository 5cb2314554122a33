// SPDX-License-Identifier: Apache-2.0

package config

// streamsRows are those of streams groups, in the order of their names.
var streamsRows = []Property{
	{
		Name: "group.streams.acceptable.recovery.lag", Type: Long, Default: "10000", Importance: Medium, Listing: Undocumented,
		Valid: atLeast(0),
		Doc:   "Lag, in offsets, up to which a copy of a task counts as caught up and may become active.",
	},
	{
		Name: "group.streams.assignment.interval.ms", Type: Int, Default: "1000", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "Shortest time between two assignments of a streams group.",
	},
	{
		Name: "group.streams.assignor.offload.enable", Type: Boolean, Default: "true",
		Importance: Medium, Mode: ClusterWide, Standing: NoEffect, Listing: Undocumented,
		Doc: "Compute the assignments of streams groups outside of the loop that answers requests.",
	},
	{
		Name: "group.streams.assignors", Type: List, Default: "sticky", Importance: Medium, Standing: NoEffect,
		Valid: anyList(false),
		Doc:   "Names that a group may choose as its assignor. Tasks are always assigned by `sticky`.",
	},
	{
		Name: "group.streams.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Heartbeat interval told to members of streams groups.",
	},
	{
		Name: "group.streams.initial.rebalance.delay.ms", Type: Int, Default: "3000", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "How long the first assignment of an empty streams group waits for more members.",
	},
	{
		Name: "group.streams.max.assignment.interval.ms", Type: Int, Default: "15000", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Upper bound for a group's `streams.assignment.interval.ms`.",
	},
	{
		Name: "group.streams.max.heartbeat.interval.ms", Type: Int, Default: "15000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Upper bound for a group's `streams.heartbeat.interval.ms`.",
	},
	{
		Name: "group.streams.max.session.timeout.ms", Type: Int, Default: "60000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Upper bound for a group's `streams.session.timeout.ms`.",
	},
	{
		Name: "group.streams.max.size", Type: Int, Default: "2147483647", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Most members of one streams group.",
	},
	{
		Name: "group.streams.max.standby.replicas", Type: Int, Default: "2", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Upper bound for a group's `streams.num.standby.replicas`.",
	},
	{
		Name: "group.streams.max.warmup.replicas", Type: Int, Default: "20", Importance: Medium, Listing: Undocumented,
		Valid: atLeast(0),
		Doc:   "Upper bound for a group's `streams.num.warmup.replicas`.",
	},
	{
		Name: "group.streams.min.assignment.interval.ms", Type: Int, Default: "0", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Lower bound for a group's `streams.assignment.interval.ms`.",
	},
	{
		Name: "group.streams.min.heartbeat.interval.ms", Type: Int, Default: "5000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Lower bound for a group's `streams.heartbeat.interval.ms`.",
	},
	{
		Name: "group.streams.min.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Lower bound for a group's `streams.session.timeout.ms`.",
	},
	{
		Name: "group.streams.min.task.offset.interval.ms", Type: Int, Default: "15000", Importance: Medium, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "Lower bound for a group's `streams.task.offset.interval.ms`.",
	},
	{
		Name: "group.streams.num.standby.replicas", Type: Int, Default: "0", Importance: Medium,
		Valid: atLeast(0),
		Doc:   "Standby copies of each task of a streams group.",
	},
	{
		Name: "group.streams.num.warmup.replicas", Type: Int, Default: "2", Importance: Medium, Listing: Undocumented,
		Valid: atLeast(0),
		Doc:   "Most tasks of a streams group that are copied to another member at a time before they move there.",
	},
	{
		Name: "group.streams.rack.aware.assignment.tags", Type: List, Default: "", Importance: Low,
		Valid: distinctList(),
		Doc:   "Client tags over whose values the standby copies of a task are spread.",
	},
	{
		Name: "group.streams.session.timeout.ms", Type: Int, Default: "45000", Importance: Medium,
		Valid: atLeast(1),
		Doc:   "Session timeout of members of streams groups.",
	},
	{
		Name: "group.streams.task.offset.interval.ms", Type: Int, Default: "60000", Importance: Medium, Listing: Undocumented,
		Valid: atLeast(1),
		Doc:   "How often members of streams groups report how far the copies of their tasks are.",
	},
	{
		Name: "group.streams.topology.description.plugin.class", Type: Class, Null: true, Importance: Medium, Standing: NotBuilt,
		Doc: "A Java class that stores the descriptions of topologies. The coordinator keeps them without one.",
	},
}
