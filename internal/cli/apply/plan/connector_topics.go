// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
)

// ConfigTopics returns the topics in which workers of Connect or MirrorMaker may store connectors. While workers are running, that
// includes every topic that has a twin with "status" in place of "config" in its name.
func (s Surroundings) ConfigTopics(workersRun bool) (topics []string) {
	exists := func(topic string) bool { return s.TopicNames[topic] }
	for _, name := range slices.Sorted(maps.Keys(s.TopicNames)) {
		hasTwin := func(word string) bool {
			return exists(strings.NewReplacer("configs", word, "config", word).Replace(name))
		}
		isOfWorkers := servicetopic.List{}.Kind(name, exists) == servicetopic.Workers || strings.HasPrefix(name, "mm2-configs.")
		if strings.Contains(name, "config") && (isOfWorkers || (workersRun && (hasTwin("status") || hasTwin("statuses")))) {
			topics = append(topics, name)
		}
	}
	return topics
}

// dataProperties name the topics that a connector copies from or to. Those are the user's, and a file may prune them.
var dataProperties = []string{"topics", "topic", "kafka.topic"}

// connectorTopics returns the topics that other properties name, such as offsets.storage.topic or
// errors.deadletterqueue.topic.name, each with the reason to spare it. Plug-ins add properties of their own, so every name with
// "topic" in it counts. unknown is set if one of the connectors' own topics has a name that only the workers can resolve.
func connectorTopics(connectors map[string][]map[string]string) (reasons map[string]string, unknown string) {
	reasons = map[string]string{}
	for _, connector := range slices.Sorted(maps.Keys(connectors)) {
		for _, properties := range connectors[connector] {
			for _, key := range slices.Sorted(maps.Keys(properties)) {
				if !strings.Contains(strings.ToLower(key), "topic") || slices.Contains(dataProperties, key) {
					continue
				}
				if namesOneTopic(key) && hasProvider(properties[key]) {
					unknown = "connector " + connector + " takes its " + key + " from a config provider"
				}
				for _, topic := range config.SplitList(properties[key]) {
					reasons[topic] = "connector " + connector + " has it as its " + key
				}
			}
		}
	}
	return reasons, unknown
}

func namesOneTopic(key string) bool {
	return strings.HasSuffix(key, ".topic") || strings.HasSuffix(key, ".topic.name")
}

// hasProvider tells ${file:path:key} from a placeholder such as ${topic}.
func hasProvider(value string) bool {
	_, variable, _ := strings.Cut(value, "${")
	variable, _, _ = strings.Cut(variable, "}")
	return strings.Contains(variable, ":")
}
