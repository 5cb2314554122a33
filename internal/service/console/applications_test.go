// SPDX-License-Identifier: Apache-2.0

package console

import (
	"encoding/pem"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/client/streamsapp"
	"gregor/internal/service"
	"gregor/internal/service/console/source"
)

func init() {
	// TestConsoleServices in package interop resets a real application.
	routeExamples["applications"] = func(*fixture) []routeExample {
		return []routeExample{{"applications", `{}`, ""}, {"application", `{"group":"billing"}`, ""}, {"application/reset", `{"group":"billing","to":"start"}`, "billing"},
			{"application/figures", `{"group":"billing"}`, ""}, {"application/query", `{"group":"billing"}`, ""}}
	}
}

func TestResetDeletesOnlyInternalTopics(t *testing.T) {
	d := applicationDetail{Summary: groupRow{ID: "app"}, Subtopologies: []subtopology{
		{Stores: []applicationTopic{{Name: "app-in-changelog"}, {Name: "orders"}, {Name: "app-counts-changelog"}, {Name: "app-old-changelog", Missing: true}}},
		{Inputs: []applicationTopic{{Name: "app-in-changelog"}}},
	}}
	if got := fmt.Sprint(d.resetTopics()); got != "[app-in-changelog] [app-counts-changelog]" {
		t.Errorf("rewinds and deletes %s", got)
	}
}

func TestRestoreProgress(t *testing.T) {
	m := kmsg.StreamsGroupDescribeResponseGroupMember{TaskOffsets: []kmsg.TaskOffset{{Offset: 25}, {Partition: 1}}, TaskEndOffsets: []kmsg.TaskOffset{{Offset: 100}, {Partition: 1, Offset: math.MaxInt64}}}
	m.Assignment.ActiveTasks = []kmsg.TaskIDs{{Partitions: []int32{0, 1}}}
	if got := applicationTasks([]kmsg.StreamsGroupDescribeResponseGroupMember{m}); got[0].Behind != 75 || got[0].Restored != 0.25 || got[1].Behind != source.Unknown {
		t.Errorf("got %+v", got)
	}
}

// TestInstances has a member that advertises a server of the test.
func TestInstances(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		switch r.URL.Path {
		case "/v1/state/app":
			fmt.Fprint(w, `{"app":"app","stores":{"counts":"app-counts-changelog"}}`)
		case "/v1/state/app/counts":
			fmt.Fprint(w, len(r.FormValue("key")))
		default:
			http.Redirect(w, r, "/v1/state/app", http.StatusFound)
		}
	}))
	defer server.Close()
	port := netip.MustParseAddrPort(server.Listener.Addr().String()).Port()
	for _, c := range []struct {
		dialing  instanceDialing
		from     string
		requests int32
	}{
		{instanceDialing{local: true}, "/127.0.0.1", 1}, {instanceDialing{local: true}, "/192.0.2.1", 0}, {instanceDialing{}, "/127.0.0.1", 0},
		{instanceDialing{networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}, "/127.0.0.1", 0},
	} {
		_, err := instance{"moved", "127.0.0.1", port, c.dialing.networksFor(c.from), nil}.state(t.Context())
		if got := requests.Swap(0); err == nil || got != c.requests {
			t.Errorf("%v: %d requests, %v", c, got, err)
		}
	}

	for _, name := range []string{"streams.networks", "streams.tls"} {
		if _, err := readInstanceDialing(&service.Env{Settings: service.Settings{settingPrefix + name: "all"}}); err == nil {
			t.Errorf("%s may be anything", name)
		}
	}

	f := startSecured(t)
	f.broker.Topic("in", 1)
	join := &kmsg.StreamsGroupHeartbeatRequest{
		Group: "app", MemberID: "one", RebalanceTimeoutMillis: 60000, ProcessID: new("p"), UserEndpoint: &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: "127.0.0.1", Port: port},
		ActiveTasks: []kmsg.TaskIDs{}, StandbyTasks: []kmsg.TaskIDs{}, WarmupTasks: []kmsg.TaskIDs{},
		Topology: &kmsg.StreamsGroupHeartbeatRequestTopology{Subtopologies: []kmsg.StreamsGroupHeartbeatRequestTopologySubtopology{{SubtopologyID: "0", SourceTopics: []string{"in"}}}},
	}
	f.check(streamsapp.AtCoordinator(t.Context(), f.client, "app", join, func(r *kmsg.StreamsGroupHeartbeatResponse) error {
		return client.CodeError(r.ErrorCode, r.ErrorMessage)
	}))
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeGroup, "app")
	f.grant("ann", kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeTopic, "*")
	const query = `{"group":"app","store":"counts","key":"a&b/#"}`
	ann := f.logIn("ann")
	ann.await("application/query", query, "READ on topic app-counts-changelog")
	f.grant("ann", kmsg.ACLOperationRead, kmsg.ACLResourceTypeTopic, "app-counts-changelog")
	ann.await("application/query", query, `"json":"5"`)
	ann.expect(404, "application/query", `{"group":"app","store":"other"}`)
}

func TestInstanceWithTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"app":"app"}`) }))
	defer server.Close()
	const prefix = settingPrefix + "streams."
	d, err := readInstanceDialing(&service.Env{Settings: service.Settings{
		prefix + "networks": "127.0.0.1/32", prefix + "tls": "true", prefix + "ssl.truststore.type": "PEM",
		prefix + "ssl.truststore.certificates": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
	}})
	if err == nil {
		_, err = instance{"app", "127.0.0.1", netip.MustParseAddrPort(server.Listener.Addr().String()).Port(), d.networks, d.tls}.state(t.Context())
	}
	if err != nil {
		t.Error(err)
	}
}

func TestStepRates(t *testing.T) {
	task := func(id string, second, records int64) instanceTask {
		return instanceTask{ID: id, State: "running", At: time.Unix(second, 0), Received: map[string]int64{"count": records}}
	}
	f := applicationFigures{Rates: map[string]float64{}}
	f.add(instanceState{Tasks: []instanceTask{task("steady", 1, 10), task("reopened", 1, 900)}},
		instanceState{Tasks: []instanceTask{task("steady", 3, 50), task("reopened", 3, 1), task("new", 3, 700)}})
	if f.Rates["count"] != 20 {
		t.Error(f.Rates)
	}
}
