// SPDX-License-Identifier: Apache-2.0

// Package retention tells whether a change of settings lets brokers delete records that they keep now. It compares the values
// that are in effect, because the removal of one setting can bring back the default of another. gregor apply, gregor config,
// kafka-configs and the console all ask it.
package retention

import (
	"slices"
	"strconv"
	"strings"

	"gregor/internal/config"
)

// Policy is the topic setting that decides whether the others have an effect.
const Policy = "cleanup.policy"

// Keys are the topic settings that decide which records a topic keeps.
var Keys = append([]string{config.RemoteStorageEnable}, config.RetentionKeys...)

// Unknown stands for a default that the brokers have not told.
const Unknown = "the brokers' default"

// Values has values of Keys. One that is missing is Unknown.
type Values map[string]string

func (v Values) get(key string) string {
	if value, known := v[key]; known {
		return value
	}
	return Unknown
}

// mayHave tells whether the cleanup policy has a word, or is unknown.
func (v Values) mayHave(word string) bool {
	return v.get(Policy) == Unknown || strings.Contains(v[Policy], word)
}

// Defaults returns what topics inherit from the settings of a broker, as far as these tell it.
func Defaults(broker map[string]string) Values {
	defaults := Values{config.RemoteStorageEnable: "false"}
	for _, key := range config.RetentionKeys {
		for _, source := range config.Topics.Lookup(key).From {
			value, isSet := broker[source.Name]
			if !isSet {
				continue
			}
			if n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64); err == nil {
				value = strconv.FormatInt(max(n*source.Scale, -1), 10)
			}
			defaults[key] = value
			break
		}
	}
	return defaults
}

// Topic is what the brokers describe of a topic.
type Topic struct {
	// Own has the settings that are set on the topic, and Inherited the values of the other Keys.
	Own, Inherited map[string]string
}

// defaults completes those of a broker by what the topic shows. A protected or conditional topic does not show the default limits.
func (t Topic) defaults(ofBroker Values) Values {
	all := Values{config.RemoteStorageEnable: "false"}
	for _, key := range Keys {
		_, isOwn := t.Own[key]
		isHidden := isOwn || config.InheritsNoLimit(key, t.Own)
		if value, known := ofBroker[key]; known {
			all[key] = value
		} else if value, known := t.Inherited[key]; known && !isHidden {
			all[key] = value
		}
	}
	return all
}

// effective returns the values by which a broker treats a topic. It mirrors config.Broker.Topic, and a test compares the two.
func effective(own map[string]string, defaults Values) Values {
	protected := config.IsProtected(own[config.TopicProtected])
	values := Values{}
	for _, key := range Keys {
		value, isOwn := own[key]
		switch {
		case isOwn:
			values[key] = value
		case config.InheritsNoLimit(key, own):
			values[key] = config.NoLimit
		default:
			values[key] = defaults.get(key)
		}
	}

	_, hasOwnPolicy := own[Policy]
	if (protected && !hasOwnPolicy) || config.IsTiered(values[config.RemoteStorageEnable]) || config.GroupRetentionOf(own).Waits() {
		isCompact := func(word string) bool { return word == "compact" }
		if values[Policy] == Unknown {
			values[Policy] = "delete"
		}
		values[Policy] = strings.Join(slices.DeleteFunc(config.SplitList(values[Policy]), isCompact), ",")
	}
	return values
}

// Loss is a change of a value in effect by which records are deleted sooner, or may be if a value is Unknown.
type Loss struct{ Key, From, To string }

// Losses returns the losses, at most one for each key, if the topic's own settings become after. brokers has the Defaults of each
// broker that has told them: every replica deletes by those of its own broker.
func (t Topic) Losses(after map[string]string, brokers []Values) (losses []Loss) {
	if len(brokers) == 0 {
		brokers = []Values{nil}
	}
	for _, key := range Keys {
		for _, ofBroker := range brokers {
			defaults := t.defaults(ofBroker)
			from, to := effective(t.Own, defaults), effective(after, defaults)
			if to.heeds(key) && keepsLess(key, from.get(key), to.get(key)) {
				losses = append(losses, Loss{key, from.get(key), to.get(key)})
				break
			}
		}
	}
	return append(losses, t.lossesOfGroups(after, brokers)...)
}

// heeds tells whether a key has an effect under the cleanup policy.
func (v Values) heeds(key string) bool {
	switch {
	case key == Policy || key == config.RemoteStorageEnable:
		return true
	case config.IsRetentionLimit(key):
		return v.mayHave("delete")
	}
	return v.mayHave("compact")
}

func keepsLess(key, from, to string) bool {
	switch {
	case from == to:
		return false
	case key == config.RemoteStorageEnable:
		return config.IsTiered(from) && !config.IsTiered(to)
	case key == Policy && to == Unknown:
		return config.KeepsLess(key, from, "compact,delete")
	case config.IsRetentionLimit(key) && strings.HasPrefix(strings.TrimSpace(to), "-"):
		return false
	}
	return config.KeepsLess(key, from, to)
}
