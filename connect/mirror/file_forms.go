// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/internal/config"
)

// This file rewrites the properties with which Java's MirrorMaker runs, but which a worker or a connector would refuse.
// Java's validates little at its start: a connector with an invalid setting fails alone, and the others copy.

var (
	listenerName    = regexp.MustCompile(`[\w.%-]*://`)
	scalarName      = regexp.MustCompile(`(^|\.)(enabled|seconds|ms|factor|max)$`)
	commentedScalar = regexp.MustCompile(`(?i)^(true|false|-?\d+)\s*(#|//|;)`)
)

// withoutListenerNames turns PLAINTEXT://host:9092 into host:9092. Java's clients ignore that prefix.
func withoutListenerNames(brokers string) string { return listenerName.ReplaceAllString(brokers, "") }

// isIdentityPlugin reports whether a class is one of the published policies that kept names before Kafka 3.0 had its own.
func isIdentityPlugin(class string) bool {
	return class == "io.strimzi.kafka.connect.mirror.IdentityReplicationPolicy" ||
		class == "com.amazonaws.kafka.samples.CustomMM2ReplicationPolicy"
}

// supportedItems narrows a list of a TLS setting. One without a supported item stays, since an empty list allows all.
func supportedItems(setting string, items []string) (value, reason string) {
	supported := slices.DeleteFunc(slices.Clone(items), func(item string) bool {
		_, err := config.ParseTLS(connect.Config{setting: item}.String)
		return err != nil
	})
	if len(supported) == 0 || len(supported) == len(items) {
		return strings.Join(items, ","), ""
	}
	return strings.Join(supported, ","), "the other items are not supported"
}

// equivalent returns the value to use for a property, and the reason if that is not the file's.
func equivalent(file connect.Config, name string) (value, reason string) {
	const maxInFlight = 5
	value = file.String(name)
	is := func(setting string) bool { return name == setting || strings.HasSuffix(name, "."+setting) }
	isAnyOf := func(words ...string) bool { return slices.Contains(words, strings.ToLower(value)) }
	switch {
	case scalarName.MatchString(name) && commentedScalar.MatchString(value):
		return commentedScalar.FindStringSubmatch(value)[1], "a comment needs a line of its own"
	case is("enabled") && isAnyOf("no", "off", "0"):
		return "false", "the values are true and false"
	case is("bootstrap.servers") && listenerName.MatchString(value):
		return withoutListenerNames(value), "security.protocol decides how to connect"
	case is("replication.policy.separator") && isAnyOf(`""`, "''"):
		return "", "the name of a topic cannot have quotes"
	case is("replication.policy.class") && isIdentityPlugin(value):
		return javaPackage + identityPolicy, "it keeps the names of topics too"
	case is("connect.protocol") && isAnyOf("eager"):
		return "sessioned", "eager rebalancing is not supported, so stop all of Java's processes first"
	case is("connect.protocol") && isAnyOf("compatible") && file.Bool(internalREST):
		return "sessioned", "the listener serves only signed requests"
	case is("ssl.enabled.protocols"):
		return supportedItems("ssl.enabled.protocols", file.List(name))
	case is("ssl.cipher.suites"):
		return supportedItems("ssl.cipher.suites", file.List(name))
	case is("ssl.protocol") && isAnyOf("ssl"):
		return "TLS", "both mean the same in Java"
	case is("rest.extension.classes") && value != "":
		return "", "MirrorMaker does not serve Connect's REST API"
	case is("max.in.flight.requests.per.connection") && file.Int(name) > maxInFlight:
		return strconv.Itoa(maxInFlight), "an idempotent producer allows no more"
	}
	return value, ""
}

// rewriteForms changes a file both as it is written and with its references resolved, and returns a warning for each change.
func rewriteForms(raw, resolved connect.Config) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(resolved)) {
		value, reason := equivalent(resolved, name)
		if reason != "" {
			raw[name], resolved[name] = value, value
			warnings = append(warnings, fmt.Sprintf("the property %s is read as %q; %s", name, value, reason))
		}
	}
	return warnings
}

// dropUnusedProviders removes the config providers that no property refers to, whose classes therefore need not exist.
func dropUnusedProviders(file connect.Config) {
	if !file.Has("config.providers") {
		return
	}

	values := strings.Join(slices.Collect(maps.Values(file)), "\n")
	used := slices.DeleteFunc(file.List("config.providers"), func(name string) bool { return !strings.Contains(values, "${"+name+":") })
	file["config.providers"] = strings.Join(used, ",")
}

// trim removes from a connector's properties what it does not use in this route, and might refuse.
func (r route) trim(c connect.Config, plugin connect.Plugin) {
	isIdle := !r.isEnabled && plugin.Name != "mirror-heartbeat"
	maps.DeleteFunc(c, func(name, _ string) bool {
		switch {
		case slices.Contains([]string{"name", "connector.class", "enabled", sourceAlias, targetAlias}, name):
			return false
		case hasAnyPrefix(name, converterNames()...) && plugin.Name != "mirror-source":
			return true
		case name == "sync.group.offsets.enabled" && r.lacksCheckpoints:
			return true
		}
		// The configuration is stored in the target, which need not learn the credentials of a source that is not used.
		return isIdle || !r.isEnabled && strings.HasPrefix(name, "source.")
	})
}
