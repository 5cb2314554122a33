//go:build interop

// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"gregor/connect"
	"gregor/connect/amqp"
	"gregor/connect/connecttest"
	"gregor/connect/sql"
	"gregor/connect/tasktest"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestBridges runs the connectors for databases and message brokers against their servers.
func TestBridges(t *testing.T) {
	// The test runs alone, because it keeps the machine busy with four servers.
	s := fixture.StartGregor(t, "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1", "gregor.durable=false")
	tests := bridgeTests{
		"postgres": func(b bridge) { bridgeStartPostgres(b).test(b) },
		"mariadb":  func(b bridge) { bridgeStartMariaDB(b).test(b) },
		"rabbitmq": bridgeTestRabbitMQ,
		"activemq": bridgeTestActiveMQ,
	}
	if os.Getenv("INTEROP_MYSQL") != "" {
		tests["mysql"] = func(b bridge) { bridgeStartMySQL(b).test(b) }
	}
	bridge{addr: s.Addr, T: t}.together(tests)
}

type bridge struct {
	*testing.T
	*connecttest.Harness
	addr string
	name string // unique: for a topic, a table or a queue
}

type bridgeTests map[string]func(bridge)

func bridgePlugins() []connect.Plugin { return slices.Concat(sql.Plugins(), amqp.Plugins()) }

// together runs subtests at the same time, since they mostly wait.
func (b bridge) together(tests bridgeTests) {
	var running sync.WaitGroup
	for name, test := range tests {
		running.Go(func() {
			b.Run(name, func(t *testing.T) {
				test(bridge{t, connecttest.New(t, b.addr, bridgePlugins()...), b.addr, strings.TrimPrefix(b.name+"_"+name, "_")})
			})
		})
	}
	running.Wait()
}

func (b bridge) check(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b bridge) want(got []string, want ...string) {
	b.Helper()
	if !slices.Equal(got, want) {
		b.Errorf("got %.300q, want %.300q", got, want)
	}
}

func (b bridge) wantEventually(get func() []string, want ...string) {
	b.Helper()
	await.Until(b.T, fmt.Sprintf("%.300q", want), func() (bool, string) {
		got := get()
		return slices.Equal(got, want), fmt.Sprintf("got %.300q", got)
	})
}

func (b bridge) wantFailure(c connect.Config, text string) {
	b.Helper()
	running := b.Start(c)
	defer running.Stop()
	b.Await("a failure", func() bool { return running.Err() != nil })
	if !strings.Contains(running.Err().Error(), text) {
		b.Errorf("got %v, want %q", running.Err(), text)
	}
}

// openSink opens a task without a worker, so that the test decides what each Write gets.
func (b bridge) openSink(c connect.Config) (connect.SinkTask, *tasktest.Task) {
	task, plugins := tasktest.New(b.T), bridgePlugins()
	task.Tolerant = true
	sink, err := task.OpenSink(plugins[slices.IndexFunc(plugins, func(p connect.Plugin) bool { return p.Name == c["connector.class"] })], c)
	b.check(err)
	b.Cleanup(func() { sink.Close() })
	return sink, task
}

func (b bridge) records(values ...any) (records []connect.Record) {
	for i, v := range values {
		records = append(records, connect.Record{
			Topic: b.name, Origin: connect.TopicPartition{Topic: b.name}, Offset: int64(i), Value: connect.Data{Value: v},
		})
	}
	return records
}

func bridgeRejected(task *tasktest.Task) (offsets []string) {
	for _, r := range task.Rejected() {
		offsets = append(offsets, fmt.Sprint(r.Record.Offset))
	}
	return bridgeDistinct(offsets)
}

// bridgeConfig configures a connector that reads or writes the topic of its own name.
func bridgeConfig(class, name string, settings ...[]string) connect.Config {
	c := connect.Config{"connector.class": class, "name": name + "-" + class}
	if strings.HasSuffix(class, "sink") {
		c["topics"] = name
	} else if class != "sql-source" {
		c["kafka.topic"] = name
	}
	for _, s := range slices.Concat(settings...) {
		key, value, _ := strings.Cut(s, "=")
		c[key] = value
	}
	return c
}

func bridgeDistinct(values []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(values)))
}

// killRounds puts six values in, the second half when the first has arrived, and kills the task at every call.
func (b bridge) killRounds(exactlyOnce bool, config func(name string) connect.Config,
	put func(name string, values ...string), arrived func(name string) []string) {
	values := strings.Fields("1 2 3 4 5 6")
	b.KillAtEveryCall(func(name string) connecttest.Round {
		c := config(name)
		put(name, values[:3]...)
		putRest := sync.OnceFunc(func() { put(name, values[3:]...) })
		return connecttest.Round{Config: c,
			Done: func() bool {
				n := len(bridgeDistinct(arrived(name)))
				if n > 0 {
					putRest()
				}
				return n >= len(values)
			},
			Check: func() {
				got := arrived(name)
				if !exactlyOnce {
					got = bridgeDistinct(got)
				}
				b.want(got, values...)
			},
		}
	})
}
