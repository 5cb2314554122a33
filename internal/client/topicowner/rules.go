// SPDX-License-Identifier: Apache-2.0

package topicowner

import (
	"slices"
	"strings"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/client/streamsapp"
	"gregor/internal/config/servicetopic"
	"gregor/internal/diagnose/activity"
)

// Cluster is what a user can see of a cluster. Each list may lack entries.
type Cluster struct {
	// Topics is sorted.
	Topics   []string
	Groups   []Group
	Services []activity.Service
	// GlobalTables is the result of ReadGlobalTables.
	GlobalTables map[string]string
	// Compacted returns those of some topics that may be compacted. It is called at most once, and seldom.
	Compacted func(topics []string) []string
}

// Group is a group with its protocol type.
type Group struct {
	ID, Protocol string
	HasMembers   bool
}

// convention has the defaults of a service that forms a group.
type convention struct {
	kind            Kind
	protocol, group string
	topics          []string
	// word is in the name of one topic of each installation, unless that has unusual names.
	word string
}

var conventions = []convention{
	{kind: Registry, protocol: "sr", group: "schema-registry", word: "schemas", topics: []string{servicetopic.DefaultSchemas}},
	{
		kind: Connect, protocol: "connect", group: "connect-cluster", word: "config",
		topics: []string{"connect-configs", "connect-offsets", "connect-status"},
	},
}

var (
	mirrorMakerName = lazyregexp.New(`^mm2-.+\.internal$|\.checkpoints\.internal$`)
	registryName    = lazyregexp.New(`^_(?:.*[-_.])?schemas(?:[-_.].*)?$`)
	// historyName matches what users call the topic in which a Debezium connector keeps the schemas of a database.
	historyName = lazyregexp.New(`(?:^|[-_.])(?:schema[-_.]?history|schema-changes|dbhistory)(?:$|[-_.])`)
)

// Owners returns the owners of those of the topics that exist and have one.
func (c *Cluster) Owners(topics ...string) map[string]*Owner {
	running := c.hosted()
	unplaced := c.placeOthers(running)
	applications := map[string]bool{}
	for _, g := range c.Groups {
		applications[g.ID] = g.Protocol == "streams" || g.Protocol == "consumer" || g.Protocol == ""
	}

	owners := map[string]*Owner{}
	var ordinary []string
	for _, topic := range topics {
		switch kind := c.kindByName(topic); {
		case !c.has(topic):
		case running[topic] != nil:
			owners[topic] = running[topic]
		case kind != "":
			owners[topic] = &Owner{Kind: kind, Evidence: Named}
		case isOfStreams(topic):
			owners[topic] = &Owner{Kind: Streams, Group: applicationOf(topic, applications), Evidence: Named}
		case c.GlobalTables[topic] != "":
			owners[topic] = &Owner{Kind: Streams, Group: c.GlobalTables[topic], Evidence: GlobalTable}
		case !strings.HasPrefix(topic, "__"):
			ordinary = append(ordinary, topic)
		}
	}

	if unplaced != "" && len(ordinary) > 0 {
		for _, topic := range c.Compacted(ordinary) {
			owners[topic] = &Owner{Kind: unplaced, Evidence: Possible}
		}
	}
	return owners
}

func (c *Cluster) has(topic string) bool {
	_, found := slices.BinarySearch(c.Topics, topic)
	return found
}

// hosted returns the owners of the topics of the services that run in brokers.
func (c *Cluster) hosted() map[string]*Owner {
	running := map[string]*Owner{}
	for _, s := range c.Services {
		if kind := Kind(s.Name); s.Group != "" && (kind == Registry || kind == Connect) {
			for _, topic := range s.Topics {
				running[topic] = &Owner{Kind: kind, Group: s.Group, Evidence: Running}
			}
		}
	}
	return running
}

// separateGroups returns the groups of a service that have members, and that no broker has reported as its own.
func (c *Cluster) separateGroups(service convention) (ids []string) {
	for _, g := range c.Groups {
		isHosted := func(s activity.Service) bool { return s.Group == g.ID }
		if g.HasMembers && g.Protocol == service.protocol && !slices.ContainsFunc(c.Services, isHosted) {
			ids = append(ids, g.ID)
		}
	}
	return ids
}

// placeOthers adds the topics of the services that run outside the brokers. It returns the kind of
// a service that has more groups than recognisable topics, or "".
func (c *Cluster) placeOthers(running map[string]*Owner) (unplaced Kind) {
	for _, service := range conventions {
		claim := func(group string, topics ...string) {
			for _, topic := range topics {
				running[topic] = &Owner{Kind: service.kind, Group: group, Evidence: Running}
			}
		}
		var left []string
		for _, id := range c.separateGroups(service) {
			if service.kind == Connect && c.has(id+"-configs") && c.has(id+"-offsets") {
				claim(id, id+"-configs", id+"-offsets", id+"-status")
			} else {
				left = append(left, id)
			}
		}
		if len(left) == 0 {
			continue
		}

		candidates := slices.DeleteFunc(slices.Clone(c.Topics), func(topic string) bool {
			return running[topic] != nil || !strings.Contains(topic, service.word)
		})
		if slices.Contains(left, service.group) && slices.Equal(candidates, service.topics[:1]) {
			claim(service.group, service.topics...)
		}

		recognised := slices.DeleteFunc(candidates, func(topic string) bool { return c.kindByName(topic) == "" })
		if len(left) > len(recognised) {
			unplaced = service.kind
		}
	}
	return unplaced
}

// kindByName returns "" unless the topic has a usual name of a service's topic, or a broker's settings name the topic.
func (c *Cluster) kindByName(topic string) Kind {
	for _, s := range c.Services {
		if _, isKnown := texts[Kind(s.Name)]; isKnown && slices.Contains(s.Topics, topic) {
			return Kind(s.Name)
		}
	}

	switch {
	case mirrorMakerName().MatchString(topic):
		return MirrorMaker
	case registryName().MatchString(topic):
		return Registry
	case servicetopic.List{}.Kind(topic, c.has) != servicetopic.None, historyName().MatchString(topic):
		return Connect
	}
	return ""
}

// isOfStreams leaves out a name such as product-changelog, which has no room for both an application and a store.
func isOfStreams(topic string) bool {
	return streamsapp.HasInternalSuffix(topic) && strings.Count(topic, "-") > 1
}

// applicationOf returns the longest id with which the topic's name begins, or "".
func applicationOf(topic string, applications map[string]bool) string {
	for end := strings.LastIndex(topic, "-") - 1; end > 0; end-- {
		if topic[end] == '-' && applications[topic[:end]] {
			return topic[:end]
		}
	}
	return ""
}
