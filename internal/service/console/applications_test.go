// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/streamsapp"
	"gregor/internal/protocol/streamsoffset"
)

// joinStreamsGroup adds a member that advertises a port of this machine, or with 0 none.
func (f *fixture) joinStreamsGroup(group, topic string, port uint16) {
	f.t.Helper()
	join := &kmsg.StreamsGroupHeartbeatRequest{
		Group: group, MemberID: "one", RebalanceTimeoutMillis: 60000, ProcessID: new("p"),
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{topic}},
		}},
	}
	if port != 0 {
		join.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "127.0.0.1", Port: port}
	}
	f.check(streamsapp.AtCoordinator(f.t.Context(), f.client, group, join, func(r *kmsg.StreamsGroupHeartbeatResponse) error {
		return client.CodeError(r.ErrorCode, r.ErrorMessage)
	}))
}

func TestStoreQueryNeedsReadOnTheChangelog(t *testing.T) {
	t.Parallel()
	instance := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/v1/state/app":
			fmt.Fprint(w, `{"app":"app","stores":{"counts":"app-counts-changelog"}}`)
		case "/v1/state/app/counts":
			fmt.Fprint(w, len(r.FormValue("key")))
		}
	}))
	defer instance.Close()
	f := startSecured(t)
	f.broker.Topic("in", 1)
	f.joinStreamsGroup("app", "in", netip.MustParseAddrPort(instance.Listener.Addr().String()).Port())
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "app")
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "*")
	const query = `{"group":"app","store":"counts","key":"a&b/#"}`
	ann := f.logIn("ann")
	ann.await("application/query", query, "READ on topic app-counts-changelog")
	f.grant("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "app-counts-changelog")
	ann.await("application/query", query, `"json":"5"`)
	ann.expect(404, "application/query", `{"group":"app","store":"other"}`)
}

func TestLateRecordsAreShownOnlyForVisibleTopics(t *testing.T) {
	t.Parallel()
	f := startSecured(t)
	f.broker.Topic("in", 1)
	m := streamsoffset.Metadata{Marks: map[string]int64{}}
	m.SetSummary(0, streamsoffset.Summary{Sources: 1, Late: 12})
	offsets := kadm.Offsets{"in": {0: {Topic: "in", LeaderEpoch: -1, Metadata: m.String()}}}
	f.check(kadm.NewClient(f.client).CommitAllOffsets(t.Context(), "app", offsets))

	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "app")
	ann := f.logIn("ann")
	ann.await("application", `{"group":"app"}`, `"late":"-1"`)
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "in")
	ann.await("application", `{"group":"app"}`, `"complete":true,"goingBack":"safe","late":"12"`)
}
