// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/connect/file"
	"gregor/connect/metrics"
	"gregor/connect/objects"
	"gregor/connect/syslog"
	"gregor/internal/testing/freeport"
)

var letters = strings.Fields("a b c d e f g h i j")

func distinct(values []string) []string { return slices.Compact(slices.Sorted(slices.Values(values))) }

// allLetters is a round in which every letter must arrive.
func allLetters(t *testing.T, c connect.Config, once bool, arrived func() []string) connecttest.Round {
	return connecttest.Round{
		Config: c,
		Done:   func() bool { return len(distinct(arrived())) >= len(letters) },
		Check: func() {
			if got := arrived(); !slices.Equal(distinct(got), letters) || (once && !slices.Equal(got, letters)) {
				t.Errorf("arrived: %q", got)
			}
		},
	}
}

func linesOf(pattern string) func() []string {
	return func() (lines []string) {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			text, _ := os.ReadFile(path)
			lines = append(lines, strings.Fields(string(text))...)
		}
		return lines
	}
}

type scenario func(t *testing.T, h *connecttest.Harness, name string) connecttest.Round

func fileSource(support string) scenario {
	return func(t *testing.T, h *connecttest.Harness, name string) connecttest.Round {
		dir := t.TempDir()
		os.WriteFile(dir+"/app.log.1", []byte("a\nb\nc\nd\ne\n"), 0o600)
		os.WriteFile(dir+"/app.log", []byte("f\ng\nh\ni\nj\n"), 0o600)
		c := connect.Config{
			"connector.class": "file-source", "files": dir + "/*", "topic": name, "batch.size": "4",
			"exactly.once.support": support,
		}
		return allLetters(t, c, support == "required", func() []string { return h.Values(name) })
	}
}

func fileSink(t *testing.T, h *connecttest.Harness, name string) connecttest.Round {
	h.Produce(name, letters...)
	path := t.TempDir() + "/out"
	return allLetters(t, connect.Config{"connector.class": "file-sink", "file": path, "topics": name}, false, linesOf(path))
}

func directorySink(t *testing.T, h *connecttest.Harness, name string) connecttest.Round {
	h.Produce(name, letters...)
	dir := t.TempDir()
	c := connect.Config{
		"connector.class": "directory-sink", "topics.dir": dir, "topics": name, "format.class": "String", "flush.size": "4",
		"gregor.file.max.ms": "1",
	}
	return allLetters(t, c, true, linesOf(dir+"/*/*/*.txt"))
}

// resumes is a round of a source without acknowledgements: it must deliver again, and repeat nothing.
func resumes(t *testing.T, h *connecttest.Harness, c connect.Config, send func()) connecttest.Round {
	numbered := func() []string {
		return slices.DeleteFunc(h.Values(c["topic"]), func(v string) bool { return !strings.Contains(v, "numbered") })
	}
	want := 2
	return connecttest.Round{
		Config: c,
		Done: func() bool {
			send()
			n := len(numbered())
			if n < want {
				return false
			}
			want = n + 2
			return true
		},
		Check: func() {
			if got := numbered(); len(distinct(got)) != len(got) {
				t.Errorf("arrived: %q", got)
			}
		},
	}
}

func listening(protocol string) scenario {
	return func(t *testing.T, h *connecttest.Harness, name string) connecttest.Round {
		addr, _ := freeport.Addr()
		_, port, _ := net.SplitHostPort(addr)
		sent := 0
		return resumes(t, h, connect.Config{"connector.class": protocol + "-source", protocol + ".port": port, "topic": name}, func() {
			if conn, err := net.Dial("tcp", addr); err == nil {
				sent++
				fmt.Fprintf(conn, "numbered:%d|c\n", sent)
				conn.Close()
			}
		})
	}
}

func scraping(t *testing.T, h *connecttest.Harness, name string) connecttest.Round {
	var scrapes atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, fmt.Sprintln("numbered", scrapes.Add(1)))
	}))
	t.Cleanup(server.Close)
	return resumes(t, h, connect.Config{
		"connector.class": "prometheus-source", "scrape.targets": server.URL, "scrape.interval": "150ms", "topic": name,
	}, func() {})
}

// recreatedTopic replaces the topic of a running sink by one that begins with an aborted record.
func recreatedTopic(t *testing.T, addr string) {
	const topic = "recreated"
	h, ctx := connecttest.New(t, addr, objects.Directory()), t.Context()
	h.Worker["consumer.metadata.max.age.ms"], h.Worker["consumer.allow.auto.create.topics"] = "200", "false"
	round := directorySink(t, h, topic)
	round.Config["name"] = topic
	h.Start(round.Config)
	h.Await("the first topic", round.Done)
	cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic),
		kgo.MetadataMinAge(10*time.Millisecond))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	_, deleteErr := kadm.NewClient(cl).DeleteTopic(ctx, topic)
	_, createErr := kadm.NewClient(cl).CreateTopic(ctx, 1, 1, nil, topic)
	if err := errors.Join(deleteErr, createErr, cl.BeginTransaction(), cl.ProduceSync(ctx, kgo.StringRecord("aborted")).FirstErr(),
		cl.EndTransaction(ctx, kgo.TryAbort)); err != nil {
		t.Fatal(err)
	}
	connecttest.New(t, addr).Produce(topic, letters...)
	arrived := linesOf(round.Config["topics.dir"] + "/*/*/*@*.txt")
	h.Await("the second topic", func() bool { return slices.Contains(arrived(), "j") })
	if got := arrived(); !slices.Equal(got, letters) {
		t.Errorf("arrived: %q", got)
	}
}

func TestKilledAtEveryCall(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	broker := brokertest.Start(t, brokertest.Override("group.initial.rebalance.delay.ms=0"))
	plugins := slices.Concat(file.Plugins(), objects.Plugins(), syslog.Plugins(), metrics.Plugins())
	var running sync.WaitGroup // they mostly wait, so -parallel need not limit them
	for name, prepare := range map[string]scenario{
		"file source": fileSource("requested"), "file source exactly once": fileSource("required"), "file sink": fileSink,
		"directory sink": directorySink, "syslog": listening("syslog"), "statsd": listening("statsd"), "prometheus": scraping,
	} {
		running.Go(func() {
			t.Run(name, func(t *testing.T) {
				h := connecttest.New(t, broker.Addr(), plugins...)
				h.KillAtEveryCall(func(name string) connecttest.Round { return prepare(t, h, name) })
			})
		})
	}
	t.Run("recreated topic", func(t *testing.T) { recreatedTopic(t, broker.Addr()) })
	running.Wait()
}
