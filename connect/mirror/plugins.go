// SPDX-License-Identifier: Apache-2.0

// Package mirror has the connectors of MirrorMaker 2, which copy topics and the offsets of groups from one cluster
// to another. They share their properties, positions and topics with Kafka's, so that each can take over from the other.
//
// See docs/guide/mirrormaker.md and docs/architecture/mirrormaker.md.
package mirror

import (
	"slices"

	"gregor/connect"
)

const javaPackage = "org.apache.kafka.connect.mirror."

// Plugins returns mirror-source, mirror-checkpoint and mirror-heartbeat.
func Plugins() []connect.Plugin { return plugins(nil) }

// plugins passes checkTopic, which may be nil, to the source connector.
func plugins(checkTopic topicCheck) []connect.Plugin {
	return []connect.Plugin{{
		Name: "mirror-source", Classes: javaClasses("MirrorSource"),
		Doc:      "Copies topics and their settings from another cluster (MirrorMaker 2).",
		Settings: slices.Concat(sourceSettings(), topicChoiceSettings(), sourceClusterSettings(), commonSettings(), copyConverters()),
		Defaults: blacklistDefaults,
		Validate: validateFlow,
		Source:   func() connect.Source { return &sourceConnector{checkTopic: checkTopic} },
	}, {
		Name: "mirror-checkpoint", Classes: javaClasses("MirrorCheckpoint"),
		Doc:      "Translates the offsets of another cluster's groups to the topics that mirror-source has copied (MirrorMaker 2).",
		Settings: slices.Concat(checkpointSettings(), topicChoiceSettings(), sourceClusterSettings(), commonSettings(), fixedConverters()),
		Defaults: blacklistDefaults,
		Validate: validateCheckpoints,
		Source:   func() connect.Source { return &checkpointConnector{} },
	}, {
		Name: "mirror-heartbeat", Classes: javaClasses("MirrorHeartbeat"),
		Doc:      "Writes a record to the topic heartbeats at intervals, by whose copies a flow can be monitored (MirrorMaker 2).",
		Settings: slices.Concat(heartbeatSettings(), commonSettings(), fixedConverters()),
		Validate: validateAliases,
		Source:   func() connect.Source { return heartbeatConnector{} },
	}}
}

func javaClasses(name string) []connect.Class {
	return []connect.Class{{Connector: javaPackage + name + "Connector", Task: javaPackage + name + "Task"}}
}
