// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"slices"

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

func restrictedServices(services []activity.Service, v Visible) []activity.Service {
	services = slices.Clone(services)
	for i, s := range services {
		if len(keep(s.Topics, v.Topic)) < len(s.Topics) {
			services[i] = activity.Service{Name: s.Name, Problem: activity.HiddenProblem}
		}
	}
	return services
}

// ServiceTopic is a topic in which a registry or Connect's workers keep their state.
type ServiceTopic struct {
	Service, Topic    string
	NeedsOnePartition bool
	Partitions        int
	// Policy is cleanup.policy, or "" if that is not known.
	Policy string
}

// Causes returns what keeps the service from starting with the topic.
func (t ServiceTopic) Causes() (causes []Cause) {
	c := Cause{
		Kind: ServiceTopicUnsuitable, Severity: Warning, Subject: t.Topic,
		Title: serviceTitles[t.Service] + " cannot start with the topic " + t.Topic,
	}
	if t.NeedsOnePartition && t.Partitions > 1 {
		c.Detail = Say("It has {} partitions instead of 1.", t.Partitions)
		causes = append(causes,
			c.withRemedy("Stop the service, copy the records to a compacted topic with 1 partition, and start the service with that topic."))
	}
	if t.Policy != "" && t.Policy != "compact" {
		c.Detail = Say("It refuses the topic after its next start, because cleanup.policy={} can delete its state.", t.Policy)
		c.Command = Command("config set {} cleanup.policy=compact", t.Topic)
		causes = append(causes, c)
	}
	return causes
}

// ExposedServiceCause takes the labels of the metric gregor_http_listener_exposed.
func ExposedServiceCause(service, listener, lacks string) Cause {
	c := Cause{
		Kind: ServiceExposed, Severity: Warning, Subject: service, Title: "A listener of " + service + " is not protected",
		Detail: Say("Everybody who reaches {} may use it, without authentication.", Name(listener)),
	}
	remedy := "Set its listeners to 127.0.0.1, or turn on authentication (docs/guide/services.md)."
	if lacks == "tls" {
		c.Detail = Say("Passwords and tokens reach {} unencrypted.", Name(listener))
		remedy = "Use https in its listeners (docs/guide/services.md)."
	} else if service == activity.ConnectService {
		c.Detail = c.Detail.and("They can read and write files as its process.")
	}
	if service == "metrics" {
		remedy = "Set gregor.http.password, and use https in gregor.http.listener (docs/guide/security.md)."
	}
	return c.withRemedy(remedy)
}

// JavaWorker is the fault that a worker has reported about its Java process. At most one field after ID is set.
type JavaWorker struct {
	ID string
	// Failure is why Java connectors do not work, Absence why Java is not installed, and PastCrash why Java was restarted.
	Failure, Absence, PastCrash string
}

// Cause is a problem only while Java connectors do not work on a node that is meant to run them.
func (w JavaWorker) Cause() Cause {
	c := Cause{Kind: JavaWorkerFailed, Severity: Warning, Subject: w.ID}
	switch {
	case w.Absence != "":
		c.Title, c.Detail = "The Java worker is not installed", Say("The reason: {}", w.Absence)
		return c.withRemedy("Run {} on this node too.", Name("gregor connect install"))
	case w.PastCrash != "":
		c.Title, c.Detail = "The Java worker runs again", Say("A short time ago {}", w.PastCrash)
	default:
		c.Severity = Problem
		c.Title, c.Detail = "The Java worker has failed", Say("The reason: {}", w.Failure)
	}
	return c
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
