// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
)

// Workers is what the cluster shows of the workers of Connect and MirrorMaker. Only their own files say where they store their
// connectors, so topics are chosen by name, and the number of groups tells whether all were found.
type Workers struct {
	// Groups counts the groups of workers that have members. GroupsUnknown is the reason why there may be more, or "".
	Groups        int
	GroupsUnknown string
	// Stores has an element for each of Surroundings.ConfigTopics.
	Stores []ConfigTopic
}

// ConfigTopic is the content of a topic in which workers may store connectors.
type ConfigTopic struct {
	Name string
	// Connectors has the properties of each connector, by its name.
	Connectors map[string]map[string]string
	// HasSessionKey is set if workers have stored their key here, which they do even without connectors.
	HasSessionKey bool
	// Unreadable is the reason why the topic was not read to its end, or "".
	Unreadable string
}

func (w Workers) mayRun() bool { return w.Groups > 0 || w.GroupsUnknown != "" }

// ConfigTopics returns the topics in which workers may store connectors. While workers are running, that includes every topic that
// has a twin with "status" in place of "config" in its name.
func (s Surroundings) ConfigTopics() (topics []string) {
	for _, name := range slices.Sorted(maps.Keys(s.TopicNames)) {
		hasTwin := func(word string) bool {
			return s.TopicNames[strings.NewReplacer("configs", word, "config", word).Replace(name)]
		}
		// A user who may read docker-connect-configs need not see the topics beside it.
		isGuess := servicetopic.LooksLikeWorkers(name) || (s.Workers.mayRun() && (hasTwin("status") || hasTwin("statuses")))
		if strings.Contains(name, "config") && (s.hasNameOfWorkers(name) || isGuess) {
			topics = append(topics, name)
		}
	}
	return topics
}

func (s Surroundings) hasNameOfWorkers(name string) bool {
	exists := func(topic string) bool { return s.TopicNames[topic] }
	return servicetopic.List{}.Kind(name, exists) == servicetopic.Workers || strings.HasPrefix(name, "mm2-configs.")
}

// ConnectorsUnknown returns the reason why connectors may have topics of their own that the plan does not know, or "".
//
// A topic such as app-config beside app-status may be an application's. So it stands for a group of workers only if it has their
// records, and it need not be readable if every group has a config topic without it.
func (s Surroundings) ConnectorsUnknown() string {
	found, unreadable := 0, ""
	for _, t := range s.Workers.Stores {
		isNamed := s.hasNameOfWorkers(t.Name)
		switch {
		case t.Unreadable != "" && isNamed:
			return t.Unreadable
		case t.Unreadable != "":
			unreadable = t.Unreadable
		case isNamed || t.HasSessionKey || len(t.Connectors) > 0:
			found++
		}
	}
	if s.Workers.Groups > found {
		return cmp.Or(unreadable, "the config topic of a running Connect cluster is hidden from this user, or has an unusual name")
	}

	_, unresolved := connectorTopics(s.Workers.Stores)
	return cmp.Or(s.Workers.GroupsUnknown, unresolved)
}

// dataProperties name the topics that a connector copies from or to. Those are the user's, and a file may prune them.
var dataProperties = []string{"topics", "topic", "kafka.topic"}

// connectorTopics returns the topics that other properties name, such as offsets.storage.topic or
// errors.deadletterqueue.topic.name, each with the reason to spare it. Plug-ins add properties of their own, so every name with
// "topic" in it counts. unknown is set if one of the connectors' own topics has a name that only the workers can resolve.
func connectorTopics(stores []ConfigTopic) (reasons map[string]string, unknown string) {
	reasons = map[string]string{}
	for _, stored := range stores {
		for _, connector := range slices.Sorted(maps.Keys(stored.Connectors)) {
			properties := stored.Connectors[connector]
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
