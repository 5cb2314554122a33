//go:build interop

// SPDX-License-Identifier: Apache-2.0

package interop

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
)

func registryOK(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// registryConnect returns franz-go's client when the registry answers.
func registryConnect(t *testing.T, address string) *sr.Client {
	t.Helper()
	c, err := sr.NewClient(sr.URLs(address), sr.HTTPClient(&http.Client{Timeout: time.Minute}))
	registryOK(t, err)
	for deadline := time.Now().Add(patience); ; time.Sleep(20 * time.Millisecond) {
		if _, err := c.Subjects(t.Context()); err == nil || time.Now().After(deadline) {
			registryOK(t, err)
			return c
		}
	}
}

// registryExchange has a client read the data of the others, and adds its own.
func registryExchange(t *testing.T, data map[string][]string, argv ...string) {
	t.Helper()
	in, _ := json.Marshal(data)
	var errs bytes.Buffer
	cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
	cmd.Stdin, cmd.Stderr = bytes.NewReader(in), &errs
	out, err := cmd.Output()
	var own map[string]string
	if err != nil || json.Unmarshal(out, &own) != nil || len(own) != len(data) {
		t.Errorf("%s: %v\n%s\n%s", argv[1], err, out, &errs)
	}
	for format, encoded := range own {
		data[format] = append(data[format], encoded)
	}
}

func TestRegistryClients(t *testing.T) {
	t.Parallel()
	const order = `{"id":7,"note":"grüße"}`
	address, ctx := "http://"+freeAddr(), t.Context()
	s := startGregor("registry.enable=true", "registry.listeners="+address)
	defer s.remove()
	defer s.stop()
	franz, data := registryConnect(t, address), map[string][]string{}
	own, err := registryclient.New(registryclient.Config{URLs: []string{address}})
	registryOK(t, err)
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(s.addr))
	registryOK(t, err)
	defer admin.Close()
	for format, text := range map[sr.SchemaType]string{
		sr.TypeAvro:     `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"int"},{"name":"note","type":["null","string"]}]}`,
		sr.TypeProtobuf: `syntax = "proto3"; package shop; message Order { int32 id = 1; string note = 2; }`,
		sr.TypeJSON:     `{"title":"Order","type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"}}}`,
	} {
		topic := format.String()
		_, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"gregor.value.schema.check": new("payload")}, topic)
		registryOK(t, err)
		created, err := franz.CreateSchema(ctx, topic+"-value", sr.Schema{Type: format, Schema: text})
		registryOK(t, err)
		registered, err := own.ByID(ctx, created.ID)
		registryOK(t, err)
		encoded, err := registered.Encode([]byte(order), nil)
		registryOK(t, err)
		data[topic] = []string{hex.EncodeToString(encoded)}
	}
	registryExchange(t, data, "node", cache("registry", "node", "client.js"), address)
	registryExchange(t, data, cache("registry", "python", "bin", "python"), "registry/client.py", address, s.addr)
	for _, text := range slices.Concat(slices.Collect(maps.Values(data))...) {
		encoded, _ := hex.DecodeString(text)
		value, err := own.Split(ctx, encoded, nil)
		registryOK(t, err)
		if got, err := value.JSON(schema.Plain); strings.ReplaceAll(string(got), `\u00fc\u00df`, "üß") != order || value.ID > len(data) {
			t.Errorf("%s has id %d and is %s, %v", text, value.ID, got, err)
		}
	}
	registryAdminister(t, franz)
}

func registryAdminister(t *testing.T, c *sr.Client) {
	const subject = "AVRO-value"
	ctx := t.Context()
	registryOK(t, c.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject)[0].Err)
	registryOK(t, c.SetMode(ctx, sr.ModeReadOnly, subject)[0].Err)
	if level, mode := c.Compatibility(ctx, subject)[0], c.Mode(ctx, subject)[0]; level.Level != sr.CompatFull || mode.Mode != sr.ModeReadOnly {
		t.Errorf("%+v, %+v", level, mode)
	}
	if result, err := c.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, sr.Schema{Schema: `"int"`}); result.Is || len(result.Messages) != 2 {
		t.Errorf("%+v, %v", result, err)
	}
	registryOK(t, c.ResetMode(ctx, subject)[0].Err)
	registryOK(t, c.ResetCompatibility(ctx, subject)[0].Err)
	registryOK(t, c.DeleteSchema(ctx, subject, 1, sr.SoftDelete))
	registryOK(t, c.DeleteSchema(ctx, subject, 1, sr.HardDelete))
}

// Clients register through one registry while the other, the writer, is killed. No request may fail,
// and every id must keep its schema.
func TestRegistryWriterKilled(t *testing.T) {
	t.Parallel()
	cluster := startCluster(3, "group.min.session.timeout.ms=1000")
	defer cluster.remove()
	defer cluster.stop()
	addresses := []string{"http://" + freeAddr(), "http://" + freeAddr()}
	slices.Sort(addresses) // the lowest is elected
	run := func(address string) *proc {
		return launch(t, "registry", []string{cache("gregor"), "registry", "--brokers", cluster.seeds(), "-o", "listeners=" + address,
			"-o", "kafkagroup.session.timeout.ms=3000", "-o", "kafkagroup.heartbeat.interval.ms=200"})
	}
	run(addresses[1])
	load := &registryLoad{t: t, client: registryConnect(t, addresses[1]), schemas: map[int]string{}}
	defer load.stop()
	for range 4 {
		load.running.Go(load.register)
	}
	for range min(number("INTEROP_ROUNDS", 2), 20) {
		writer := run(addresses[0])
		load.await("the election", func() bool { return registryIsWriter(addresses[0]) })
		load.awaitProgress()
		registryOK(t, writer.cmd.Process.Kill())
		_ = writer.wait()
		load.awaitProgress()
	}
	load.stop()
	run(addresses[0])
	for _, address := range addresses {
		all, err := registryConnect(t, address).AllSchemas(t.Context())
		wrong := slices.IndexFunc(all, func(s sr.SubjectSchema) bool { return load.schemas[s.ID] != s.Schema.Schema })
		if len(all) != len(load.schemas) || wrong >= 0 {
			t.Errorf("%s has %d of %d schemas, the first wrong one at %d; %v", address, len(all), len(load.schemas), wrong, err)
		}
	}
}

func registryIsWriter(address string) bool {
	response, err := http.Get(address + "/metrics")
	if err != nil {
		return false
	}
	defer func() { _ = response.Body.Close() }()
	page, _ := io.ReadAll(response.Body)
	return bytes.Contains(page, []byte("\ngregor_registry_writer 1"))
}

type registryLoad struct {
	t        *testing.T
	client   *sr.Client
	running  sync.WaitGroup
	stopping atomic.Bool
	sent     atomic.Int64

	mu      sync.Mutex
	schemas map[int]string // acknowledged
}

func (l *registryLoad) register() {
	for !l.stopping.Load() && !l.t.Failed() {
		n := l.sent.Add(1)
		text := fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, n)
		created, err := l.client.CreateSchema(l.t.Context(), fmt.Sprint("s", n), sr.Schema{Schema: text})
		l.mu.Lock()
		if err != nil || l.schemas[created.ID] != "" {
			l.t.Errorf("%s got id %d, which stood for %q; %v", text, created.ID, l.schemas[created.ID], err)
		}
		l.schemas[created.ID] = text
		l.mu.Unlock()
	}
}

func (l *registryLoad) stop() {
	l.stopping.Store(true)
	l.running.Wait()
}

func (l *registryLoad) await(what string, done func() bool) {
	for deadline := time.Now().Add(patience); !done(); time.Sleep(20 * time.Millisecond) {
		if l.t.Failed() || time.Now().After(deadline) {
			l.t.Fatalf("gave up waiting for %s", what)
		}
	}
}

func (l *registryLoad) awaitProgress() {
	goal := l.sent.Load() + 20
	l.await("registrations", func() bool { return l.sent.Load() >= goal })
}
