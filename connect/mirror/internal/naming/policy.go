// SPDX-License-Identifier: Apache-2.0

// Package naming decides which topics and groups MirrorMaker copies, and what they are called in the target.
package naming

import "strings"

// Heartbeats is the topic to which a flow writes its heartbeats.
const Heartbeats = "heartbeats"

// Policy names the topics of one flow (Kafka: DefaultReplicationPolicy.java and IdentityReplicationPolicy.java).
type Policy struct {
	Source, Target    string // These are the aliases of the clusters.
	Separator         string
	InternalSeparator string // It stands between the parts of the names of MirrorMaker's own topics.
	Identity          bool   // Topics keep their names, except heartbeats.
}

func (p Policy) isPrefixed(topic string) bool {
	return !p.Identity || strings.HasSuffix(topic, Heartbeats)
}

// Remote returns the name of a source's topic in the target.
func (p Policy) Remote(topic string) string {
	if p.isPrefixed(topic) {
		return p.Source + p.Separator + topic
	}
	return topic
}

// origins returns the aliases at the start of a topic's name, and the rest.
func (p Policy) origins(topic string) (aliases []string, original string) {
	for p.Separator != "" && p.isPrefixed(topic) {
		alias, rest, _ := strings.Cut(topic, p.Separator)
		if strings.ReplaceAll(rest, p.Separator, "") == "" {
			break
		}
		aliases = append(aliases, alias)
		topic = rest
	}
	return aliases, topic
}

// IsHeartbeats reports whether a topic is Heartbeats or a copy of it.
func (p Policy) IsHeartbeats(topic string) bool {
	_, original := p.origins(topic)
	return original == Heartbeats
}

// Excludes reports whether a topic is never copied, because it is internal or its name says that it would go in a circle.
func (p Policy) Excludes(topic string) bool {
	aliases, _ := p.origins(topic)
	for _, alias := range aliases {
		if alias == p.Target || (alias == p.Source && !p.Identity) {
			return true
		}
	}
	isWorkers := strings.HasPrefix(topic, "mm2") && strings.HasSuffix(topic, p.internal(""))
	isCheckpoints := strings.HasSuffix(topic, p.internal("", "checkpoints"))
	return isWorkers || isCheckpoints || strings.HasPrefix(topic, "__") || strings.HasPrefix(topic, ".")
}

// Checkpoints returns the target's topic with the translated offsets of groups.
func (p Policy) Checkpoints() string { return p.internal(p.Source, "checkpoints") }

// OffsetSyncs returns the topic with the offset syncs, which is named after the cluster that does not hold it.
func (p Policy) OffsetSyncs(inTarget bool) string {
	if inTarget {
		return p.internal("mm2-offset-syncs", p.Source)
	}
	return p.internal("mm2-offset-syncs", p.Target)
}

func (p Policy) internal(parts ...string) string {
	return strings.Join(append(parts, "internal"), p.InternalSeparator)
}
