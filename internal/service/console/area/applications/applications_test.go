// SPDX-License-Identifier: Apache-2.0

package applications

import (
	"encoding/pem"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/observe"
	"gregor/internal/service"
	"gregor/internal/service/console/area/groups"
)

func TestResetDeletesOnlyInternalTopics(t *testing.T) {
	d := applicationDetail{Summary: groups.GroupRow{ID: "app"}, Subtopologies: []subtopology{
		{Stores: []applicationTopic{{Name: "app-in-changelog"}, {Name: "orders"}, {Name: "app-counts-changelog"}, {Name: "app-old-changelog", Missing: true}}},
		{Inputs: []applicationTopic{{Name: "app-in-changelog"}}},
	}}
	if got, want := fmt.Sprint(d.resetTopics()), "[app-in-changelog] [app-counts-changelog]"; got != want {
		t.Errorf("rewinds and deletes %s, want %s", got, want)
	}
}

func TestRestoreProgress(t *testing.T) {
	m := describedMember{
		TaskOffsets:    []kmsg.TaskOffset{{Offset: 25}, {Partition: 1}},
		TaskEndOffsets: []kmsg.TaskOffset{{Offset: 100}, {Partition: 1, Offset: math.MaxInt64}},
	}
	m.Assignment.ActiveTasks = []kmsg.TaskIDs{{Partitions: []int32{0, 1}}}
	want := []applicationTask{
		{Name: "_0", Role: "active", Behind: 75, Restored: 0.25},
		{Name: "_1", Role: "active", Behind: observe.Unknown, Restored: observe.Unknown},
	}
	if got := applicationTasks([]describedMember{m}); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func portOf(server *httptest.Server) uint16 {
	return netip.MustParseAddrPort(server.Listener.Addr().String()).Port()
}

func TestOnlyAllowedNetworksAreCalled(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.Redirect(w, r, "/elsewhere", http.StatusFound)
	}))
	defer server.Close()
	for _, c := range []struct {
		name     string
		dialing  Dialing
		from     string
		requests int32
	}{
		{"a local member, whose redirect is not followed", Dialing{local: true}, "/127.0.0.1", 1},
		{"a member from another machine", Dialing{local: true}, "/192.0.2.1", 0},
		{"no networks", Dialing{}, "/127.0.0.1", 0},
		{"another network", Dialing{networks: []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}}, "/127.0.0.1", 0},
	} {
		_, err := instance{app: "app", host: "127.0.0.1", port: portOf(server), networks: c.dialing.networksFor(c.from)}.state(t.Context())
		if got := requests.Swap(0); err == nil || got != c.requests {
			t.Errorf("%s: %d requests and the error %v, want %d and an error", c.name, got, err, c.requests)
		}
	}
}

func TestInstanceWithTLS(t *testing.T) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"app":"app"}`) }))
	defer server.Close()
	certificate := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	env := &service.Env{Settings: service.Settings{
		SettingPrefix + "ssl.truststore.type":         "PEM",
		SettingPrefix + "ssl.truststore.certificates": string(certificate),
	}}
	d, err := ReadDialing(env, []string{"127.0.0.1/32"}, true)
	if err != nil {
		t.Fatal(err)
	}
	in := instance{app: "app", host: "127.0.0.1", port: portOf(server), networks: d.networks, tls: d.tls}
	if _, err := in.state(t.Context()); err != nil {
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
	if got := f.Rates["count"]; got != 20 {
		t.Errorf("the rate is %v, want 20: only the steady task counts", got)
	}
}
