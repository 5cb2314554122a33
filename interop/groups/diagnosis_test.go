//go:build interop

// SPDX-License-Identifier: Apache-2.0

package groups

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/admin"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

const tolerance = 3 * time.Second

// behaviour is a way in which an application consumes. Its name is that of its topic and its group.
type behaviour struct {
	name                string
	partitions, backlog int    // records in each partition at the start
	fromStart           bool   // the group has offsets before its members join
	live                bool   // each partition gets ten records a second
	transaction         string // "open" or "aborted", after the backlog
	members             int
	work                string // the arguments of the members

	verdicts string // of gregor group show; one of them is right
	cause    string // on the console's overview; "" for none
}

var behaviours = []behaviour{
	{name: "new", partitions: 1, backlog: 10, members: 1, work: "reset=latest", verdicts: "uncommitted ok"},
	{name: "healthy", partitions: 3, live: true, members: 1, verdicts: "ok"},
	{name: "spare", partitions: 1, backlog: 10, members: 2, verdicts: "ok"},
	{name: "slow", partitions: 6, backlog: 600, fromStart: true, live: true, members: 1, work: "delay=50", verdicts: "slow", cause: "group_slow"},
	{name: "paused", partitions: 3, fromStart: true, live: true, members: 1, work: "pause=0", verdicts: "stuck", cause: "group_stuck"},
	{name: "held", partitions: 1, backlog: 10, transaction: "open", members: 1, verdicts: "transaction", cause: "transaction_open"},
	{name: "aborted", partitions: 1, backlog: 10, transaction: "aborted", members: 1, work: "every=1", verdicts: "ok"},
}

var furtherBehaviours = []behaviour{
	{name: "catching-up", partitions: 6, backlog: 2000, members: 1, work: "delay=50", verdicts: "slow"},
	{name: "long-polls", partitions: 1, backlog: 5000, fromStart: true, members: 1, work: "delay=50 every=80", verdicts: "slow"},
	{name: "hanging", partitions: 3, backlog: 100, fromStart: true, members: 1, work: "hang=25", verdicts: "stuck", cause: "group_stuck"},
	{name: "paused-at-once", partitions: 3, live: true, members: 1, work: "pause=0", verdicts: "stuck", cause: "group_stuck"},
	{name: "restarting", partitions: 1, members: 1, work: "restarts=7", verdicts: "ok", cause: "group_rebalancing"},
	{name: "restarted", partitions: 1, members: 1, work: "restarts=2", verdicts: "ok"},
	{name: "abandoned", partitions: 1, fromStart: true, live: true, verdicts: "unassigned", cause: "group_without_members"},
}

// diagnosed is a node with its console.
type diagnosed struct {
	t       *testing.T
	addr    string
	console string
	http    *http.Client
	cl      *kgo.Client
}

func startDiagnosed(t *testing.T) *diagnosed { return diagnose(t, fixture.NewServer(t)) }

// diagnose starts a prepared node.
func diagnose(t *testing.T, s *fixture.Server, overrides ...string) *diagnosed {
	console := fixture.FreeAddr(t)
	s.Settings = append(s.Settings, "gregor.http.listener="+console, fmt.Sprint("gregor.console.tolerance.ms=", tolerance.Milliseconds()),
		"offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1")
	s.Start(overrides...)
	fixture.SetBootstrap(t, s.Addr)
	jar, err := cookiejar.New(nil)
	fixture.Check(t, err)
	cl := fixture.Connect(t, s.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(50*time.Millisecond))
	fixture.Check(t, client.AwaitCoordinators(t.Context(), cl, client.GroupCoordinator, "any"))
	return &diagnosed{t: t, addr: s.Addr, console: console, http: &http.Client{Jar: jar}, cl: cl}
}

func (d *diagnosed) gregor(args ...string) string {
	return fixture.Tool(d.t, "", fixture.Cache("gregor"), append(args, "-b", d.addr)...).Out
}

type shownCause struct {
	Kind, Severity, Command string
	Detail                  []struct{ Text string }
	Affects                 []struct{ Path []string }
}

// call returns the response of one of the console's routes.
func (d *diagnosed) call(route, request string) []byte {
	resp, err := d.http.Post("http://"+d.console+"/console/api/"+route, "application/json", strings.NewReader(request))
	fixture.Check(d.t, err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	fixture.Check(d.t, err)
	if resp.StatusCode != http.StatusOK {
		d.t.Fatalf("%s: %s, want 200: %s", route, resp.Status, body)
	}
	return body
}

func (d *diagnosed) overview() []shownCause {
	var overview struct{ Causes []shownCause }
	fixture.Check(d.t, json.Unmarshal(d.call("overview", "{}"), &overview))
	return overview.Causes
}

// causes returns the kinds of the overview's causes by the groups that they name, and under "" all of them.
func (d *diagnosed) causes() map[string]string {
	kinds := map[string]string{}
	for _, c := range d.overview() {
		kinds[""] += c.Kind + " "
		for _, link := range c.Affects {
			if link.Path[0] == "groups" && len(link.Path) > 1 {
				kinds[link.Path[1]] += c.Kind
			}
		}
		if c.Kind == "group_without_members" {
			kinds[c.Detail[1].Text] += c.Kind
		}
	}
	return kinds
}

func (b behaviour) records(each int) (records []*kgo.Record) {
	for i := range each * b.partitions {
		records = append(records, &kgo.Record{Topic: b.name, Partition: int32(i / each), Value: []byte("0|")})
	}
	return records
}

func (d *diagnosed) start(c fixture.Client, b behaviour) {
	t, ctx := d.t, d.t.Context()
	_, err := kadm.NewClient(d.cl).CreateTopic(ctx, int32(b.partitions), 1, nil, b.name)
	fixture.Check(t, err)
	fixture.Check(t, d.cl.ProduceSync(ctx, b.records(b.backlog)...).FirstErr())
	if b.fromStart {
		offsets := map[client.TopicPartition]int64{}
		for p := range int32(b.partitions) {
			offsets[client.TopicPartition{Topic: b.name, Partition: p}] = 0
		}
		fixture.Check(t, admin.SetOffsets(ctx, d.cl, b.name, false, offsets))
	}
	if b.transaction != "" {
		producer := c.Start(t, "transact", "topic="+b.name, "id="+b.name)
		producer.Ready()
		if b.transaction == "aborted" {
			fixture.Check(t, producer.Stdin.Close())
			producer.Finish()
		}
	}
	for range b.members {
		c.Start(t, "work", append(strings.Fields(b.work), "topic="+b.name, "group="+b.name)...)
	}
	if b.live {
		var writing sync.WaitGroup
		writing.Go(func() { d.keepWriting(ctx, b) })
		t.Cleanup(writing.Wait)
	}
}

func (d *diagnosed) keepWriting(ctx context.Context, b behaviour) {
	for ctx.Err() == nil {
		if err := d.cl.ProduceSync(ctx, b.records(2)...).FirstErr(); err != nil && ctx.Err() == nil {
			d.t.Error(err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

// mistake describes how the diagnosis of a behaviour differs from the right one. It is empty if it does not.
func (d *diagnosed) mistake(b behaviour, cause string) string {
	if cause != b.cause {
		return fmt.Sprintf("%s has the cause %q, want %q", b.name, cause, b.cause)
	}
	var shown struct {
		Verdict, Reason, State string
		Members                int
		Idle                   []string `json:"idle_members"`
	}
	out := d.gregor("group", "show", b.name, "--json", "--tolerance", tolerance.String())
	idle := max(b.members-b.partitions, 0)
	err := json.Unmarshal([]byte(out), &shown)
	if err != nil || !slices.Contains(strings.Fields(b.verdicts), shown.Verdict) || shown.Members != b.members || len(shown.Idle) != idle {
		return fmt.Sprintf("%s is %+v, want %s with %d idle members", b.name, shown, b.verdicts, idle)
	}
	return ""
}

func diagnosedClients() []fixture.Client {
	return fixture.Cases([]fixture.Client{fixture.Confluent}, fixture.Franz, fixture.Java)
}

// TestDiagnosisOfConsumers runs applications with each fault, and healthy ones that resemble them.
func TestDiagnosisOfConsumers(t *testing.T) {
	for _, c := range diagnosedClients() {
		// The clients run one after the other, because consumers that get no processor are slow indeed.
		t.Run(c.Name, func(t *testing.T) {
			d, all := startDiagnosed(t), fixture.Cases(behaviours, furtherBehaviours...)
			for _, b := range all {
				d.start(c, b)
			}
			// Each diagnosis must last for longer than the tolerance, since a wrong one would need that time to appear.
			lastWrong, settled, latest := map[string]time.Time{}, map[string]bool{}, map[string]string{}
			await.Until(t, "all diagnoses are right", func() (bool, string) {
				time.Sleep(time.Second)
				causes := d.causes()
				for _, b := range all {
					if settled[b.name] {
						continue
					}
					if mistake := d.mistake(b, causes[b.name]); mistake != "" || lastWrong[b.name].IsZero() {
						lastWrong[b.name], latest[b.name] = time.Now(), mistake
					} else if time.Since(lastWrong[b.name]) > 2*tolerance {
						settled[b.name] = true
						delete(latest, b.name)
					}
				}
				return len(settled) == len(all), fmt.Sprint(latest)
			})
		})
	}
}

// TestDiagnosisOfProducers has a producer that is well, and then one with each fault.
func TestDiagnosisOfProducers(t *testing.T) {
	fixture.LongFormOnly(t)
	t.Parallel()
	ids := map[string]string{"confluent": "confluent-interop", "franz-go": "franz-interop", "java": "java-interop"}
	for _, c := range diagnosedClients() {
		t.Run(c.Name, func(t *testing.T) {
			d := startDiagnosed(t)
			d.gregor("topic", "create", "plain")
			d.gregor("topic", "create", "checked", "-c", "gregor.value.schema.check=id")
			d.gregor("quota", "set", "--client", ids[c.Name], "producer_byte_rate=20000")
			c.Run(t, "produce", "topic=plain", "n=10")
			faults := []string{"schema_refused", "clients_throttled"}
			for _, kind := range faults {
				if all := d.causes()[""]; strings.Contains(all, kind) {
					t.Errorf("a producer within its quota has the causes %q, want no %s", all, kind)
				}
			}
			if c.Start(t, "produce", "topic=checked").Wait() == nil {
				t.Error("a record without a schema was accepted")
			}
			c.Start(t, "produce", "topic=plain", "n=100", "size=10000")
			for _, kind := range faults {
				await.Until(t, "the console shows "+kind, func() (bool, string) {
					all := d.causes()[""]
					return strings.Contains(all, kind), all
				})
			}
		})
	}
}
