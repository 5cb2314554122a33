// SPDX-License-Identifier: Apache-2.0

package config

// Topic properties that only the console reads.
const (
	TopicDoc         = "gregor.doc"
	TopicMask        = "gregor.mask"
	TopicMaskPreview = "gregor.mask.preview"
)

// consoleRows are topic properties that Kafka lacks, so they are shown only when they are set.
var consoleRows = []Property{
	{
		Name: TopicDoc, Type: String, Null: true, Importance: Low, Mode: ClusterWide, Listing: OnlyWhenSet, Scope: PolicyScope,
		Doc: "A description of the topic, which the console shows as text to everyone who may describe the topic.",
	},
	{
		Name: TopicMask, Type: String, Null: true, Importance: Low, Mode: ClusterWide, Listing: OnlyWhenSet, Scope: PolicyScope,
		Doc: "The fields that the console hides in a preview, such as `card,address.*`.",
	},
	{
		Name: TopicMaskPreview, Type: Boolean, Default: "false", Importance: Low, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: PolicyScope,
		Doc:   "Show masked records in the console to users who may describe the topic but not read it. Requires `gregor.mask`.",
	},
}
