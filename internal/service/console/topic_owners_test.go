// SPDX-License-Identifier: Apache-2.0

package console

import (
	"net/http"
	"testing"

	"gregor/internal/diagnose/activity"
)

func TestTopicsNameTheirOwners(t *testing.T) {
	t.Parallel()
	f := startFixture(t)
	f.broker.Services().AddDescription(func() activity.Service {
		return activity.Service{Name: activity.RegistryService, Group: "registries", Topics: []string{"types"}}
	})
	f.broker.Topic("types", 1, "cleanup.policy=compact")
	f.broker.Topic("shop-totals-changelog", 1)
	f.commit("shop", "types", 0)
	v := f.visit().withChanges()

	v.await("topic/owner", `{"topic":"types"}`, "the schema registry (running as group registries)")
	v.await("topic/delete", `{"topic":"types"}`, "ids are given out again", "--force")
	v.await("topic/grow", `{"topic":"types","partitions":"2"}`, `"confirm":"types"`, "more than one partition", "--force")
	v.expect(http.StatusBadRequest, "topic/truncate", `{"topic":"types"}`, "belongs to the schema registry")
	v.await("topic/delete", `{"topic":"shop-totals-changelog"}`, "the Streams application shop ", `delete shop-totals-changelog"`)
}
