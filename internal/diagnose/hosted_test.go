// SPDX-License-Identifier: Apache-2.0

package diagnose

import (
	"strings"
	"testing"

	"gregor/internal/diagnose/activity"
)

func TestAServicesProblemIsHiddenWithOneOfItsTopics(t *testing.T) {
	services := []activity.Service{
		{Name: activity.RegistryService, Topics: []string{"_schemas"}, Problem: "_schemas is not compacted"},
		{Name: activity.ConnectService, Topics: []string{"offsets", "secret"}, Problem: "secret has 3 partitions"},
	}
	visible := Visible{Topic: func(name string) bool { return name != "secret" }}

	causes := ServiceCauses(1, RestrictedSetup(activity.Setup{FailedServices: services}, visible).FailedServices)
	if len(causes) != 2 {
		t.Fatalf("got %d causes, want one for each service", len(causes))
	}
	if got := causes[0].Detail.String(); !strings.Contains(got, "_schemas is not compacted") {
		t.Errorf("the registry: got %q, want its problem", got)
	}
	if got := causes[1].Detail.String(); strings.Contains(got, "secret") {
		t.Errorf("Connect: got %q, which names a hidden topic", got)
	}
	if got := services[1].Problem; got != "secret has 3 partitions" {
		t.Errorf("the facts of other users were changed to %q", got)
	}
}

func TestCausesOfAServiceTopic(t *testing.T) {
	for name, c := range map[string]struct {
		topic activity.ServiceTopic
		want  int
	}{
		"suitable":                {activity.ServiceTopic{NeedsOnePartition: true, Partitions: 1, Policy: "compact"}, 0},
		"partitions are allowed":  {activity.ServiceTopic{Partitions: 25, Policy: "compact"}, 0},
		"the policy is not known": {activity.ServiceTopic{Partitions: 1}, 0},
		"the policy also deletes": {activity.ServiceTopic{Partitions: 1, Policy: "compact,delete"}, 1},
		"both faults":             {activity.ServiceTopic{NeedsOnePartition: true, Partitions: 2, Policy: "delete"}, 2},
	} {
		if got := ServiceTopicCauses(c.topic); len(got) != c.want {
			t.Errorf("%s: got %d causes, want %d", name, len(got), c.want)
		}
	}
}

func TestAdviceSeparatesTheRemedy(t *testing.T) {
	found, do := SharedNameCause("orders").Advice()
	if strings.Contains(found, "Delete the connector") || !strings.HasPrefix(do, "Delete the connector") {
		t.Errorf("with a remedy in words: got %q and %q", found, do)
	}

	_, do = ServiceTopicCauses(activity.ServiceTopic{Topic: "_schemas", Policy: "delete"})[0].Advice()
	if want := "gregor config set _schemas cleanup.policy=compact"; do != want {
		t.Errorf("with only a command: got %q, want %q", do, want)
	}
}
