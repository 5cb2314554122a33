//go:build interop

// SPDX-License-Identifier: Apache-2.0

package services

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
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// registryConnect returns franz-go's client when the registry answers.
func registryConnect(t *testing.T, address string) *sr.Client {
	t.Helper()
	c, err := sr.NewClient(sr.URLs(address), sr.HTTPClient(&http.Client{Timeout: time.Minute}))
	fixture.Check(t, err)
	await.Until(t, "the registry answers", func() (bool, string) {
		_, err := c.Subjects(t.Context())
		return err == nil, fmt.Sprint(err)
	})
	return c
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
	address, ctx := "http://"+fixture.FreeAddr(t), t.Context()
	s := fixture.StartGregor(t, "registry.enable=true", "registry.listeners="+address)
	franz, data := registryConnect(t, address), map[string][]string{}
	own, err := registryclient.New(registryclient.Config{URLs: []string{address}})
	fixture.Check(t, err)
	admin, err := kadm.NewOptClient(kgo.SeedBrokers(s.Addr))
	fixture.Check(t, err)
	defer admin.Close()
	for format, text := range map[sr.SchemaType]string{
		sr.TypeAvro:     `{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"id","type":"int"},{"name":"note","type":["null","string"]}]}`,
		sr.TypeProtobuf: `syntax = "proto3"; package shop; message Order { int32 id = 1; string note = 2; }`,
		sr.TypeJSON:     `{"title":"Order","type":"object","properties":{"id":{"type":"integer"},"note":{"type":"string"}}}`,
	} {
		topic := format.String()
		_, err := admin.CreateTopic(ctx, 1, 1, map[string]*string{"gregor.value.schema.check": new("payload")}, topic)
		fixture.Check(t, err)
		created, err := franz.CreateSchema(ctx, topic+"-value", sr.Schema{Type: format, Schema: text})
		fixture.Check(t, err)
		registered, err := own.ByID(ctx, created.ID)
		fixture.Check(t, err)
		encoded, err := registered.Encode([]byte(order), nil)
		fixture.Check(t, err)
		data[topic] = []string{hex.EncodeToString(encoded)}
	}
	registryExchange(t, data, "node", fixture.Cache("registry", "node", "client.js"), address)
	registryExchange(t, data, fixture.Cache("registry", "python", "bin", "python"), "../registry/client.py", address, s.Addr)
	for _, text := range slices.Concat(slices.Collect(maps.Values(data))...) {
		encoded, _ := hex.DecodeString(text)
		value, err := own.Split(ctx, encoded, nil)
		fixture.Check(t, err)
		if got, err := value.JSON(schema.Plain); strings.ReplaceAll(string(got), `\u00fc\u00df`, "üß") != order || value.ID > len(data) {
			t.Errorf("%s has id %d and is %s, %v", text, value.ID, got, err)
		}
	}
	registryAdminister(t, franz)
}

func registryAdminister(t *testing.T, c *sr.Client) {
	const subject = "AVRO-value"
	ctx := t.Context()
	fixture.Check(t, c.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, subject)[0].Err)
	fixture.Check(t, c.SetMode(ctx, sr.ModeReadOnly, subject)[0].Err)
	if level, mode := c.Compatibility(ctx, subject)[0], c.Mode(ctx, subject)[0]; level.Level != sr.CompatFull ||
		mode.Mode != sr.ModeReadOnly {
		t.Errorf("%+v, %+v", level, mode)
	}
	if result, err := c.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), subject, -1, sr.Schema{Schema: `"int"`}); result.Is ||
		len(result.Messages) != 2 {
		t.Errorf("%+v, %v", result, err)
	}
	fixture.Check(t, c.ResetMode(ctx, subject)[0].Err)
	fixture.Check(t, c.ResetCompatibility(ctx, subject)[0].Err)
	fixture.Check(t, c.DeleteSchema(ctx, subject, 1, sr.SoftDelete))
	fixture.Check(t, c.DeleteSchema(ctx, subject, 1, sr.HardDelete))
}

// Clients register through one registry while the other, the writer, is killed. No request may fail,
// and every id must keep its schema.
func TestRegistryWriterKilled(t *testing.T) {
	t.Parallel()
	cluster := fixture.StartCluster(t, 3, "group.min.session.timeout.ms=1000")
	addresses := []string{"http://" + fixture.FreeAddr(t), "http://" + fixture.FreeAddr(t)}
	slices.Sort(addresses) // the lowest is elected
	run := func(address string) *fixture.Program {
		return fixture.Launch(t, "registry",
			[]string{fixture.Cache("gregor"), "registry", "--brokers", cluster.Seeds(), "-o", "listeners=" + address,
				"-o", "kafkagroup.session.timeout.ms=3000", "-o", "kafkagroup.heartbeat.interval.ms=200"})
	}
	run(addresses[1])
	load := &registryLoad{t: t, client: registryConnect(t, addresses[1]), schemas: map[int]string{}}
	defer load.stop()
	for range 4 {
		load.running.Go(load.register)
	}
	for range min(2*fixture.Rounds(t), 20) {
		writer := run(addresses[0])
		load.await("the election", func() bool { return registryIsWriter(addresses[0]) })
		load.awaitProgress()
		writer.Kill()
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
	await.Until(l.t, what, func() (bool, string) { return done() || l.t.Failed(), "" })
	if l.t.Failed() {
		l.t.FailNow()
	}
}

func (l *registryLoad) awaitProgress() {
	goal := l.sent.Load() + 20
	l.await("registrations", func() bool { return l.sent.Load() >= goal })
}
