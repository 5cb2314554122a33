// SPDX-License-Identifier: Apache-2.0

package config

import (
	"slices"
	"strings"
)

// Static returns the settings of the file, the environment and the flags, and the defaults of a single node. A value
// keeps its references to config providers, so that the secrets behind them are not copied. Names that no broker reads
// are left out: those for ZooKeeper and for plugins of tiered storage, and the variables of Gregor's tools.
func (s *Settings) Static() map[string]string {
	values := map[string]string{}
	for src := FromShipped; src <= FromOverride; src++ {
		for key, e := range s.layers[src] {
			ofTool := src == FromEnvironment && Declaration(key) == nil && !IsExtension(key) && !strings.HasPrefix(key, "config.providers.")
			if !ofTool && !isOfZooKeeper(key) && !s.ofTierPlugin(key) && removed[key] == "" {
				values[key] = e.written()
			}
		}
	}
	return values
}

// RefusedByKafka returns the settings with which Gregor runs, and Kafka does not start.
func (s *Settings) RefusedByKafka() []ValueError { return s.refusedByKafka() }

// WithoutListener returns the name of a setting without the prefixes of a listener and a mechanism.
func WithoutListener(name string) string {
	if base, ok := listenerOverride(name); ok {
		return base
	}
	return name
}

// IsExtension reports whether a setting of a broker, a topic or a group is one that Apache Kafka does not have.
func IsExtension(name string) bool {
	vendor, _, _ := strings.Cut(WithoutListener(name), ".")
	return ofService(name) || slices.Contains([]string{"gregor", "confluent", "redpanda"}, vendor)
}
