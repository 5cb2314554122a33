// SPDX-License-Identifier: Apache-2.0

package mirror

import (
	"fmt"
	"slices"
	"strings"
)

// This file decides on the Java classes that a file names. Package javalogin has those of logins. An unknown class that
// chooses topics, their names or their records is left for its connector to refuse.

// equivalentClass is the part of equivalent for classes.
func equivalentClass(name, value string) (_, reason string) {
	isForeign := strings.Contains(value, ".") && !strings.HasPrefix(value, "org.apache.kafka.")
	switch {
	case isSetting(name, "replication.policy.class") && isForeign && isIdentityPlugin(value):
		return javaPackage + identityPolicy, "it keeps the names of topics too"
	case isSetting(name, "rest.extension.classes") && value != "":
		return "", "MirrorMaker does not serve Connect's REST API"
	case isSetting(name, "forwarding.admin.class") && isForeign:
		return "org.apache.kafka.clients.admin.ForwardingAdmin", "topics are managed through Kafka's protocol, which needs the permissions"
	case isSetting(name, "connector.client.config.override.policy") && isForeign:
		return "All", "all connectors come from this file"
	}
	return value, ""
}

// isIdentityPlugin reports whether a class is one of the policies that kept names before Kafka 3.0 had its own. Strimzi and
// others published theirs under the name that Kafka's has now.
func isIdentityPlugin(class string) bool {
	return strings.HasSuffix(class, "."+identityPolicy) || class == "com.amazonaws.kafka.samples.CustomMM2ReplicationPolicy"
}

// unloadedClasses warns of the foreign classes in a property that clients and workers ignore.
func unloadedClasses(name string, classes []string) (warnings []string) {
	var effect string
	switch {
	case isSetting(name, "metric.reporters"):
		effect = "the listener serves /metrics instead"
	case isSetting(name, "interceptor.classes"):
		effect = "records are copied without any change that it would make"
	case isSetting(name, "partitioner.class", "partition.assignment.strategy"):
		effect = "records keep their partitions"
	case isSetting(name, "security.providers", "ssl.engine.factory.class", "sasl.login.class", "sasl.client.callback.handler.class"):
		effect = "the other properties ssl.* and sasl.* decide how to connect"
	default:
		return nil
	}

	isKnown := func(class string) bool {
		return hasAnyPrefix(class, "org.apache.kafka.", "software.amazon.msk.auth.iam.")
	}
	for _, class := range slices.DeleteFunc(classes, isKnown) {
		warnings = append(warnings, fmt.Sprintf("the class %s of %s is not loaded; %s", class, name, effect))
	}
	return warnings
}
