// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"cmp"
	"slices"
	"strings"

	"gregor/internal/config/servicetopic"
	"gregor/internal/diagnose/activity"
)

// The kinds of the services that a node runs beside its broker, and of their Java workers.
const (
	ServiceFailed          Kind = "service_failed"
	ServiceTopicUnsuitable Kind = "service_topic_unsuitable"
	ServiceExposed         Kind = "service_exposed"
	JavaWorkerFailed       Kind = "java_worker_failed"
	JavaPluginsDiffer      Kind = "java_plugins_differ"
	ConnectorNameShared    Kind = "connector_name_shared"
)

var serviceTitles = map[string]string{activity.RegistryService: "The schema registry", activity.ConnectService: "Connect"}

// ServiceCauses returns a cause for each of a broker's services that cannot work. It is a warning, because the broker is not affected.
func ServiceCauses(broker int32, services []activity.Service) (causes []Cause) {
	for _, s := range keep(services, func(s activity.Service) bool { return s.Problem != "" && serviceTitles[s.Name] != "" }) {
		c := brokerCause(ServiceFailed, broker, "A service on broker %d has failed",
			Say("{} cannot work: {}.", serviceTitles[s.Name], s.Problem))
		c.Subject += ":" + s.Name
		causes = append(causes, c.withRemedy("Remove that cause. The broker's log has the details."))
	}
	return causes
}

// ServiceTopicOf also goes by the usual names, because a service that cannot start shows no other trace. It leaves
// Service empty for a topic of neither a registry nor Connect's workers.
func ServiceTopicOf(name string, exists func(topic string) bool, services []activity.Service) activity.ServiceTopic {
	for _, s := range services {
		if s.Group != "" && serviceTitles[s.Name] != "" && slices.Contains(s.Topics, name) {
			return activity.ServiceTopic{Service: s.Name, Topic: name, NeedsOnePartition: name == s.OrderedTopic}
		}
	}

	switch (servicetopic.List{}).Kind(name, exists) {
	case servicetopic.Schemas:
		return activity.ServiceTopic{Service: activity.RegistryService, Topic: name, NeedsOnePartition: true}
	case servicetopic.Workers:
		isConfigs := strings.HasSuffix(name, "configs") || strings.HasSuffix(name, "config")
		return activity.ServiceTopic{Service: activity.ConnectService, Topic: name, NeedsOnePartition: isConfigs}
	default:
		return activity.ServiceTopic{}
	}
}

// ServiceTopicCauses returns what keeps a service from starting with a topic.
func ServiceTopicCauses(t activity.ServiceTopic) (causes []Cause) {
	c := Cause{Kind: ServiceTopicUnsuitable, Severity: Warning, Title: serviceTitles[t.Service] + " cannot start with the topic " + t.Topic}
	if t.NeedsOnePartition && t.Partitions > 1 {
		c.Subject, c.Detail = t.Topic+":partitions", Say("It has {} partitions instead of 1.", t.Partitions)
		causes = append(causes,
			c.withRemedy("Stop the service, copy the records to a compacted topic with 1 partition, and start the service with that topic."))
	}
	if t.Policy != "" && t.Policy != "compact" {
		c.Subject = t.Topic + ":cleanup.policy"
		c.Detail = Say("It refuses the topic after its next start, because cleanup.policy={} can delete its state.", t.Policy)
		c.Command = Command("config set {} cleanup.policy=compact", t.Topic)
		causes = append(causes, c)
	}
	return causes
}

// ExposedServiceCause has the service and the listener as its subject, with a space between them.
func ExposedServiceCause(l activity.ExposedListener) Cause {
	c := Cause{
		Kind: ServiceExposed, Severity: Warning, Subject: l.Service + " " + l.URL,
		Title:  "A listener of " + l.Service + " is not protected",
		Detail: Say("Everybody who reaches {} may use it, without authentication.", Name(l.URL)),
	}
	remedy := "Set its listeners to 127.0.0.1, or turn on authentication (docs/guide/services.md)."
	if l.Lacks == "tls" {
		c.Detail = Say("Passwords and tokens reach {} unencrypted.", Name(l.URL))
		remedy = "Use https in its listeners (docs/guide/services.md)."
	} else if l.Service == activity.ConnectService {
		c.Detail = c.Detail.and("Through connectors, they can read and write files with the permissions of the worker.")
	}
	if l.Service == "metrics" {
		remedy = "Set gregor.http.password, and use https in gregor.http.listener (docs/guide/security.md)."
	}
	return c.withRemedy(remedy)
}

// FailedJavaCause is a problem, because Java connectors do not work on a node that is meant to run them.
func FailedJavaCause(worker, reason string) Cause {
	return Cause{
		Kind: JavaWorkerFailed, Severity: Problem, Subject: worker, Title: "The Java worker of " + worker + " has failed",
		Detail: Say("The reason: {}", reason),
	}
}

// RestartedJavaCause takes the reason why the previous Java process has ended.
func RestartedJavaCause(worker, crash string) Cause {
	return Cause{
		Kind: JavaWorkerFailed, Severity: Warning, Subject: worker, Title: "The Java worker of " + worker + " runs again",
		Detail: Say("A short time ago {}", crash),
	}
}

// AbsentJavaCause is for a worker without Java plug-ins, in a group that uses them.
func AbsentJavaCause(worker, reason string) Cause {
	c := Cause{
		Kind: JavaWorkerFailed, Severity: Warning, Subject: worker, Title: "The Java worker of " + worker + " is not installed",
		Detail: Say("The reason: {}.", strings.TrimSuffix(cmp.Or(reason, "the worker has found no plug-in"), ".")),
	}
	return c.withRemedy("Run {} on that node too.", Name("gregor connect install"))
}

// DifferingPluginCause takes two workers whose files of a plug-in differ.
func DifferingPluginCause(plugin, worker, other string) Cause {
	c := Cause{
		Kind: JavaPluginsDiffer, Severity: Warning, Subject: plugin, Title: "The Java workers have different plug-ins",
		Detail: Say("{} differs between {} and {}.", Name(plugin), Name(worker), Name(other)), Command: Command("connect plugins"),
	}
	return c.withRemedy("Compare {} on both, and install the same version on all nodes.", Name("gregor connect plugins"))
}

// SharedNameCause takes the name of a connector that exists twice.
func SharedNameCause(connector string) Cause {
	c := Cause{
		Kind: ConnectorNameShared, Severity: Problem, Subject: connector, Title: "A built-in and a Java connector have the name " + connector,
		Detail: Say("Two such sinks each get only a part of the records."),
	}
	return c.withRemedy("Delete the connector, which removes the built-in one. Then check the offsets of the Java one, and resume it.")
}
