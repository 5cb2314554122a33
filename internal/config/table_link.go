// SPDX-License-Identifier: Apache-2.0

package config

// TopicReadOnly is the topic property that stops producers before a link is promoted.
const TopicReadOnly = "gregor.read.only"

// linkRows are the broker's properties for links to other clusters.
var linkRows = []Property{
	{
		Name: "gregor.link.bytes.per.second", Type: Long, Default: "0", Importance: Medium, Mode: ClusterWide,
		Valid: atLeast(0),
		Doc:   "How fast each broker copies records from the sources of all links together. 0: no limit.",
	},
	{
		Name: "gregor.link.sources.dir", Type: String, Null: true, Importance: Medium, Path: PathPrivate,
		Doc: "The directory with a file `NAME.properties` for each link, on every broker: the client properties by which it reaches the source. Unset: the broker copies from no other cluster.",
	},
}

// readOnlyRows are shown only when they are set, because Kafka lacks them.
var readOnlyRows = []Property{
	{
		Name: TopicReadOnly, Type: Boolean, Default: "false", Importance: Low, Mode: ClusterWide, Listing: OnlyWhenSet,
		Scope: FenceScope,
		Doc:   "Refuse new records with POLICY_VIOLATION. Open transactions can still end. `gregor link promote` requires it of a source that is Gregor.",
	},
}

// Link has the settings for links to other clusters.
type Link struct {
	SourcesDir     string // "": none
	BytesPerSecond int64  // 0: no limit
}

func (s *Settings) link() Link {
	return Link{SourcesDir: s.text("gregor.link.sources.dir"), BytesPerSecond: s.long("gregor.link.bytes.per.second")}
}
