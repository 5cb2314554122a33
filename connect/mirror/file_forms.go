// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"gregor/connect"
	"gregor/internal/base/lazyregexp"
	"gregor/internal/client"
	"gregor/internal/config"
)

// This file rewrites the properties with which Java's MirrorMaker runs, but which a worker or a connector would refuse.
// Java's validates little at its start: a connector with an invalid setting fails alone, and the others copy.

var (
	listenerName    = lazyregexp.New(`[\w.%-]*://`)
	scalarName      = lazyregexp.New(`(^|\.)(enabled|seconds|ms|factor|max)$`)
	commentedScalar = lazyregexp.New(`(?i)^(true|false|-?\d+)\s*(#|//|;)`)
)

// withoutListenerNames turns PLAINTEXT://host:9092 into host:9092. Java's clients ignore that prefix.
func withoutListenerNames(brokers string) string { return listenerName().ReplaceAllString(brokers, "") }

// supportedItems narrows a list of a TLS setting. An empty result stands for the defaults.
func supportedItems(setting string, items []string) (value, reason string) {
	supported := slices.DeleteFunc(slices.Clone(items), func(item string) bool {
		_, err := config.ParseTLS(connect.Config{setting: item}.String)
		return err != nil
	})
	old := slices.DeleteFunc(slices.Clone(items), func(item string) bool { return client.OldTLS(item) == 0 })
	switch {
	case len(supported) == len(items):
		return strings.Join(items, ","), ""
	case len(supported) > 0:
		return strings.Join(supported, ","), "the other items are not supported"
	case len(old) > 0:
		return strings.Join(old, ","), "TLS before 1.2 is insecure, so a later version is used if the broker has one"
	}
	return "", "none of its items is supported, so the defaults apply"
}

// isSetting reports whether a property is one of some settings, with any prefix.
func isSetting(name string, settings ...string) bool {
	return slices.ContainsFunc(settings, func(setting string) bool { return name == setting || strings.HasSuffix(name, "."+setting) })
}

// equivalent returns the value to use for a property, and the reason if that is not the file's.
func equivalent(file connect.Config, name string) (value, reason string) {
	const maxInFlight = 5
	value = file.String(name)
	is := func(setting string) bool { return isSetting(name, setting) }
	isAnyOf := func(words ...string) bool { return slices.Contains(words, strings.ToLower(value)) }
	switch {
	case scalarName().MatchString(name) && commentedScalar().MatchString(value):
		return commentedScalar().FindStringSubmatch(value)[1], "a comment needs a line of its own"
	case is("enabled") && isAnyOf("no", "off", "0"):
		return "false", "the values are true and false"
	case is("bootstrap.servers") && listenerName().MatchString(value):
		return withoutListenerNames(value), "security.protocol decides how to connect"
	case is("replication.policy.separator") && isAnyOf(`""`, "''"):
		return "", "the name of a topic cannot have quotes"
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
	case is("ssl.protocol"):
		return supportedItems("ssl.protocol", file.List(name))
	case is("max.in.flight.requests.per.connection") && file.Int(name) > maxInFlight:
		return strconv.Itoa(maxInFlight), "an idempotent producer allows no more"
	}
	return equivalentClass(name, value)
}

// rewriteForms changes a file both as it is written and with its references resolved, and returns a warning for each change.
func rewriteForms(raw, resolved connect.Config) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(resolved)) {
		value, reason := equivalent(resolved, name)
		if reason != "" {
			raw[name], resolved[name] = value, value
			warnings = append(warnings, fmt.Sprintf("the property %s is read as %q; %s", name, value, reason))
		}
		warnings = append(warnings, unloadedClasses(name, resolved.List(name))...)
	}
	return warnings
}

// dropUnusedProviders removes the config providers that no property refers to, whose classes therefore need not exist.
func dropUnusedProviders(file connect.Config) {
	values := strings.Join(slices.Collect(maps.Values(file)), "\n")
	isUnused := func(provider string) bool { return !strings.Contains(values, "${"+provider+":") }
	for name := range file {
		if isSetting(name, "config.providers") {
			file[name] = strings.Join(slices.DeleteFunc(file.List(name), isUnused), ",")
		}
	}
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
		return isIdle || (!r.isEnabled && strings.HasPrefix(name, "source."))
	})
}
