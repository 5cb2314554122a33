// SPDX-License-Identifier: Apache-2.0

package kafkameta

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"

	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// MinISR is the setting that must be the same for all brokers.
const MinISR = "min.insync.replicas"

// maxSettings bounds the settings of one resource, because adding one copies the others.
const maxSettings = 1000

var resourceNames = map[meta.ResourceType]string{
	meta.TopicResource: "topic", meta.BrokerResource: "broker", meta.GroupResource: "group", meta.ClientMetricsResource: "client metrics",
}

var resourceTables = map[meta.ResourceType]*config.Table{
	meta.TopicResource: config.Topics, meta.GroupResource: config.Groups, meta.ClientMetricsResource: config.ClientMetrics,
}

func (t *Translation) addSettings(c *Cluster, minISR string) {
	if minISR != "" && !c.HasClusterDefault(MinISR) {
		t.add(meta.ConfigRecord{Resource: meta.Resource{Type: meta.BrokerResource}, Key: MinISR, Value: &minISR})
	}

	for r, stored := range c.settings {
		switch {
		case len(stored) == 0:
		case resourceNames[r.Type] == "" || len(stored) > maxSettings:
			t.refusef("the resource %.250q has the unknown type %d, or more than %d settings", r.Name, r.Type, maxSettings)
		case config.IsTiered(stored["remote.storage.enable"]), config.IsTrue(stored["confluent.tier.enable"]):
			t.refusef("the topic %.250q is tiered, and Gregor cannot read the objects of Kafka's plug-in", r.Name)
		default:
			t.addSettingsOf(r, withPresentNames(stored))
		}
	}
}

func (t *Translation) addSettingsOf(r meta.Resource, settings map[string]string) {
	for _, key := range slices.Sorted(maps.Keys(settings)) {
		value := settings[key]
		switch err := checkSetting(r, key, value); {
		case err == nil:
			t.add(meta.ConfigRecord{Resource: r, Key: key, Value: &value})
		case !errors.Is(err, errUnknownSetting) && keepsRecords(key):
			t.refusef("the setting %.100q of %s %.250q decides when records are deleted, so correct it in Kafka: %w",
				key, resourceNames[r.Type], r.Name, err)
		default:
			t.raiseOrDrop(r, key, value, err)
		}
	}
}

// raiseOrDrop replaces a number that is too small by the least valid one. Kafka has raised some minimums, such as that of
// segment.bytes, and the default may be a thousand times what the user has chosen.
func (t *Translation) raiseOrDrop(r meta.Resource, key, value string, why error) {
	isValid := func(n int) bool { return checkSetting(r, key, strconv.Itoa(n)) == nil }
	var byDefault int
	if p := cmp.Or(resourceTables[r.Type], config.Brokers).Lookup(key); p != nil {
		byDefault, _ = strconv.Atoi(p.Default)
	}
	stored, err := strconv.Atoi(strings.TrimSpace(value))
	if err != nil || stored < 0 || stored >= byDefault || !isValid(byDefault) {
		t.notef("the setting %.100q of %s %.250q is dropped: %v", key, resourceNames[r.Type], r.Name, why)
		return
	}

	least := strconv.Itoa(stored + sort.Search(byDefault-stored, func(i int) bool { return isValid(stored + i) }))
	t.add(meta.ConfigRecord{Resource: r, Key: key, Value: &least})
	t.notef("the setting %.100q of %s %.250q is raised from %d to its minimum, %s", key, resourceNames[r.Type], r.Name, stored, least)
}

// keepsRecords tells whether records may be deleted earlier without a setting of a topic or a broker.
func keepsRecords(key string) bool {
	endings := []string{"cleanup.policy", "retention.ms", "retention.bytes", "compaction.lag.ms"}
	return slices.ContainsFunc(endings, func(ending string) bool { return strings.HasSuffix(key, ending) })
}

// withPresentNames replaces the one limit of timestamps, which Kafka 4.0 has removed, by the two that follow it.
func withPresentNames(stored map[string]string) map[string]string {
	settings := maps.Clone(stored)
	for _, old := range []string{"message.timestamp.difference.max.ms", "log.message.timestamp.difference.max.ms"} {
		limit, isSet := stored[old]
		delete(settings, old)
		for _, side := range []string{"before", "after"} {
			if name := strings.Replace(old, "difference", side, 1); isSet && stored[name] == "" {
				settings[name] = limit
			}
		}
	}
	return settings
}

var errUnknownSetting = errors.New("this release does not have it")

// checkSetting returns the reason why a stored value would have no effect.
func checkSetting(r meta.Resource, key, value string) error {
	if table := resourceTables[r.Type]; table != nil {
		p := table.Lookup(key)
		if p == nil {
			return errUnknownSetting
		}
		_, err := p.Parse(value)
		return err
	}

	switch {
	case key == MinISR && r.Name != "":
		return errors.New("it must be the same for all brokers")
	case config.Brokers.Lookup(key) == nil && !strings.HasPrefix(key, "listener.name."):
		return errUnknownSetting
	}

	// A request may not repeat an item of a list, but a stored list counts with its repetitions.
	if p := config.Brokers.Lookup(key); p != nil && p.Type == config.List {
		value = strings.Join(slices.Compact(slices.Sorted(slices.Values(config.SplitList(value)))), ",")
	}
	return config.ValidateDynamic(map[string]string{key: value}, nil, r.Name != "")
}
