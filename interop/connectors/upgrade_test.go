// SPDX-License-Identifier: Apache-2.0

//go:build interop

package connectors

import (
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/connect/builtin"
	"gregor/internal/client/topics"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/testing/await"
	"gregor/internal/testing/localpostgres"
	"gregor/interop/fixture"
)

// TestStoredConnectorsAcrossAnUpgrade gives each connector the same input under a release and under this version, and
// compares what it writes. The short form has only the newest release, and no server but PostgreSQL.
func TestStoredConnectorsAcrossAnUpgrade(t *testing.T) {
	var servers upgradeServers
	if !testing.Short() {
		servers = startUpgradeServers(t)
	}

	type release struct {
		minor  int // the N of 0.N; as text, 0.10 would sort before 0.9
		commit string
	}
	earlier := []release{{10, "d128ffe3"}, {3, "6f48fae2"}} // The connectors of 0.3 are the oldest that start.
	for _, r := range fixture.Cases([]release{{11, "802f251cf"}}, earlier...) {
		t.Run(fmt.Sprint("0.", r.minor), func(t *testing.T) {
			u := newUpgrade(t, r.minor, r.commit)
			u.addLocalSources()
			u.addLocalSinks()
			u.addSQL()
			u.addSourcesOf03()
			if u.minor >= 5 {
				u.addTable()
			}
			if !testing.Short() {
				u.addRemote(servers)
				u.wantEveryClass()
			}
			u.compare()
		})
	}
}

// upgradeCase is a stored connector. $N in its settings stands for its name, which is also that of a topic.
type upgradeCase struct {
	settings string
	feed     func()          // nil if the connector finds its input by itself, or gets it from another one
	output   func() []string // all so far; nil for the records of its topic
	count    int             // how many items a round adds at least, if more than one
	varies   string          // a pattern for the parts of the output that depend on the time or the position
}

type upgrade struct {
	bridge
	minor             int // of the release from which the upgrade begins
	node              *fixture.Server
	client            *kgo.Client
	connect, registry string
	folder            *fixture.Folder
	postgres          *localpostgres.Server
	db                bridgeDatabase
	cases             map[string]upgradeCase
	round             int
}

func newUpgrade(t *testing.T, minor int, commit string) *upgrade {
	// Each release has its own database server, because the cases use the same names for a table, its publication and its slot.
	programs, err := localpostgres.Programs()
	fixture.Check(t, err)
	postgres, err := localpostgres.Start(programs, "wal_level=logical")
	fixture.Check(t, err)
	t.Cleanup(func() { postgres.Stop() })

	u := &upgrade{
		bridge: bridge{T: t, name: "r" + commit}, minor: minor, folder: fixture.NewFolder(t), node: fixture.NewServer(t),
		connect: "http://" + fixture.FreeAddr(t), registry: "http://" + fixture.FreeAddr(t),
		postgres: postgres, cases: map[string]upgradeCase{},
	}
	db, err := sql.Open("pgx", postgres.URL("postgres"))
	u.check(err)
	t.Cleanup(func() { db.Close() })
	u.db.db = db

	u.node.Program = fixture.Cache("gregor-" + commit)
	u.node.Settings = append(u.node.Settings, "registry.enable=true", "registry.listeners="+u.registry, "connect.listeners="+u.connect,
		"offsets.topic.num.partitions=1", "connect.offset.storage.partitions=1", "connect.offset.flush.interval.ms=200",
		"connect.scheduled.rebalance.max.delay.ms=0", "connect.task.shutdown.graceful.timeout.ms=30000", "gregor.durable=false")
	u.node.Start("connect.enable=true")
	u.client = fixture.Connect(t, u.node.Addr)
	return u
}

func (u *upgrade) compare() {
	names := slices.Sorted(maps.Keys(u.cases))
	for _, name := range names {
		partitions := int32(1)
		if strings.HasPrefix(name, "query") {
			partitions = 4
		}
		_, err := kadm.NewClient(u.client).CreateTopic(u.Context(), partitions, 1, nil, name)
		u.check(err)
		body, err := json.Marshal(u.config(name))
		u.check(err)
		u.request("PUT", u.connect+"/connectors/"+name+"/config", string(body))
	}
	u.runRound(nil)
	stored := u.request("GET", u.connect+"/connectors?expand=info", "")
	u.wantDoctorToAcceptAll()

	// Without Connect the output stands still, so that all of the release's can be read.
	u.node.Stop()
	u.node.Start()
	before := map[string][]string{}
	for _, name := range names {
		await.Until(u.T, "the output of "+name, func() (bool, string) {
			before[name] = u.output(name)
			return before[name] != nil, "none"
		})
	}

	u.node.Stop()
	u.node.Program = fixture.Cache("gregor")
	u.node.Start("connect.enable=true")
	u.runRound(before)
	for _, name := range names {
		want := bridgeDistinct(upgradeWithNulls(before[name]))
		if got := bridgeDistinct(upgradeAdded(u.output(name), before[name])); !slices.Equal(got, want) {
			u.Errorf("%s writes\n%.1500q\nbut the release wrote\n%.1500q", name, got, want)
		}
	}

	u.want([]string{u.request("GET", u.connect+"/connectors?expand=info", "")}, stored)
	behaviour := fmt.Sprint("0.", min(u.minor, 4)) // No later release has changed a default.
	if status := u.request("GET", u.connect+"/gregor/status", ""); strings.Count(status, `"behaviour":"`+behaviour) != len(names) {
		u.Errorf("not every connector has the behaviour of %s: %s", behaviour, status)
	}
}

func upgradeAdded(all, before []string) []string {
	for _, item := range before {
		if i := slices.Index(all, item); i >= 0 {
			all = slices.Delete(all, i, i+1)
		}
	}
	return all
}

func (u *upgrade) runRound(before map[string][]string) {
	u.round++
	status := func(name string) string { return u.request("GET", u.connect+"/connectors/"+name+"/status", "") }
	for name, c := range u.cases {
		if c.feed != nil {
			await.Until(u.T, "the start of "+name, func() (bool, string) {
				s := status(name)
				return strings.Contains(s, `"id":0,"state":"RUNNING"`), s
			})
			c.feed()
		}
	}

	for name, c := range u.cases {
		await.Until(u.T, fmt.Sprintf("the output of %s in round %d", name, u.round), func() (bool, string) {
			n := len(u.output(name)) - len(before[name])
			return n >= max(1, c.count), fmt.Sprint(n, " items; ", status(name))
		})
	}
}

func (u *upgrade) wantDoctorToAcceptAll() {
	// The address of the metrics is one of the test's own, since the default may be that of another server.
	report := fixture.Tool(u.T, "", fixture.Cache("gregor"), "doctor", "-b", u.node.Addr, "--metrics", u.registry[len("http://"):]).Out
	if strings.Contains(report, "upgrade of connector ") {
		u.Errorf("doctor objects to a connector of release 0.%d:\n%s", u.minor, report)
	}
}

func (u *upgrade) wantEveryClass() {
	var classes []struct{ Class string }
	u.check(json.Unmarshal([]byte(u.request("GET", u.connect+"/connector-plugins", "")), &classes))

	plugins := builtin.Plugins()
	covered := map[string]bool{}
	for name := range u.cases {
		covered[catalog.Select(plugins, u.config(name)["connector.class"]).Name] = true
	}
	for _, c := range classes {
		name := catalog.Select(plugins, c.Class).Name
		isLater := name == "iceberg-sink" && u.minor < 5
		if !covered[name] && !isLater {
			u.Errorf("no case has the class %s", c.Class)
		}
	}
}

// config reads settings that begin with the class. A tilde stands for a space.
func (u *upgrade) config(name string) connect.Config {
	c := connect.Config{}
	for setting := range strings.FieldsSeq("connector.class=" + u.cases[name].settings) {
		key, value, _ := strings.Cut(setting, "=")
		c[key] = strings.NewReplacer("$N", name, "$T", u.name, "~", " ").Replace(value)
	}
	return c
}

func (u *upgrade) output(name string) (items []string) {
	c := u.cases[name]
	if c.output == nil {
		c.output = u.recordsOf(name)
	}

	varies := regexp.MustCompile(c.varies)
	for _, item := range c.output() {
		items = append(items, varies.ReplaceAllString(item, ""))
	}
	return items
}

func (u *upgrade) recordsOf(topic string) func() []string {
	return func() (items []string) {
		err := topics.Scan(u.Context(), u.client, topic, map[int32]int64{}, func(records []*kgo.Record) error {
			for _, r := range records {
				items = append(items, fmt.Sprintf("%d %s %s value=%s", r.Partition, r.Headers, r.Key, r.Value))
			}
			return nil
		})
		if err != nil {
			return nil // The topic may not exist yet.
		}
		return items
	}
}

func (u *upgrade) produce(topic string, values ...string) func() {
	return func() {
		for _, v := range values {
			u.check(u.client.ProduceSync(u.Context(), &kgo.Record{Topic: topic, Value: []byte(v)}).FirstErr())
		}
	}
}

// request is repeated until it succeeds.
func (u *upgrade) request(method, url, body string) string {
	var answer []byte
	await.Until(u.T, method+" "+url, func() (bool, string) {
		req, err := http.NewRequestWithContext(u.Context(), method, url, strings.NewReader(body))
		u.check(err)
		req.Header.Set("Content-Type", "application/json")
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()

		answer, err = io.ReadAll(resp.Body)
		if resp.StatusCode == http.StatusBadRequest {
			u.Fatalf("%s %s: %s", method, url, answer)
		}
		return err == nil && resp.StatusCode/100 == 2, string(answer)
	})
	return string(answer)
}

// upgradeWithNulls returns the output of a release with null for the default of the field state, in JSON, in quoted JSON
// and in a row of PostgreSQL. That is the only intended difference, and the names of directories do not have it.
func upgradeWithNulls(items []string) (corrected []string) {
	nulls := strings.NewReplacer(`"state":"new"`, `"state":null`, `\"state\":\"new\"`, `\"state\":null`, ",new,", ",,")
	for _, item := range items {
		corrected = append(corrected, nulls.Replace(item))
	}
	return corrected
}
