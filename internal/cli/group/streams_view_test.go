// SPDX-License-Identifier: Apache-2.0

package group

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/admin"
	"gregor/internal/testing/assert"
)

func TestWhichTopicsAreNamedAfterAnApplication(t *testing.T) {
	topics := kadm.TopicDetails{"app-counts-changelog": {}, "app-v2-counts-changelog": {}, "app-by-key-repartition": {}, "app-input": {}}
	for _, c := range []struct{ id, groups, want string }{
		{"app", "app", "app-by-key-repartition app-counts-changelog app-v2-counts-changelog"},
		{"app", "app app-v2", "app-by-key-repartition app-counts-changelog"},
		{"app-v2", "app app-v2", "app-v2-counts-changelog"},
		{"ap", "ap", ""},
	} {
		cluster := streamsCluster{groups: strings.Fields(c.groups), topics: topics}
		assert.Equal(t, "the topics of "+c.id+" among the groups "+c.groups, strings.Join(cluster.namedAfter(c.id), " "), c.want)
	}
}

func TestTheRolesOfTopicsWithoutATopology(t *testing.T) {
	a := application{Group: &admin.Group{Subscribed: []string{"orders", "app-x-repartition", "app-read-changelog"}}}
	a.inferTopics([]string{"app-x-repartition", "app-read-changelog", "app-counts-changelog"})

	got := map[string]string{}
	for _, topic := range a.Topics {
		got[topic.Name] = topic.Role
	}
	assert.Equal(t, "the roles", got, map[string]string{
		"orders": inputTopic, "app-x-repartition": repartitionSource,
		"app-read-changelog": inputTopic, "app-counts-changelog": changelogTopic,
	})
}
