// SPDX-License-Identifier: Apache-2.0

package integration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service"
	"gregor/internal/service/registry"
	"gregor/internal/service/registry/store"
	"gregor/internal/testing/assert"
)

func envOf(b *brokertest.Broker) *service.Env {
	return service.NewSet(b.Services(), nil).Env("registry")
}

// start runs a registry with settings that are pairs of names and values.
func startRegistry(t *testing.T, env *service.Env, settings ...string) (address string, stop func()) {
	env.Settings = service.Settings{"listeners": "http://127.0.0.1:0", "kafkagroup.heartbeat.interval.ms": "50"}
	for pair := range slices.Chunk(settings, 2) {
		env.Settings[pair[0]] = pair[1]
	}
	running := assert.Must(registry.Start(t.Context(), env))
	stop = sync.OnceFunc(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond) // do not wait for unused connections
		defer cancel()
		_ = running.Stop(ctx)
	})
	t.Cleanup(stop)
	return running.URLs[0], stop
}

func connectRegistry(address string) *registryclient.Client {
	return assert.Must(registryclient.New(registryclient.Config{URLs: []string{address}}))
}

func fixed(size int) schema.Source {
	return schema.Source{Text: fmt.Sprintf(`{"type":"fixed","name":"F","size":%d}`, size)}
}

func TestForwardingAndTakeover(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t), t.Context()
	standalone := func() *service.Env {
		settings := service.Settings{"kafkastore.bootstrap.servers": "PLAINTEXT://" + b.Addr()}
		return assert.Must(service.Standalone("registry", nil, registry.ClientProperties(settings), nil))
	}
	follower, _ := startRegistry(t, standalone(), "leader.eligibility", "false")
	for id := 1; id <= 3; id++ {
		_, stop := startRegistry(t, standalone())
		if got := assert.Must(connectRegistry(follower).Register(ctx, fmt.Sprint("s", id), fixed(id), false)); got.ID != id {
			t.Errorf("id %d, want %d", got.ID, id)
		}
		if got := assert.Must(connectRegistry(follower).ByID(ctx, id)); got.Text != fixed(id).Text {
			t.Errorf("schema %d is %s", id, got.Text)
		}
		stop()
	}
	assert.Must(connectRegistry(follower).Register(ctx, "s1", fixed(1), false)) // needs no writer
}

// A second producer acts as a writer that has not yet noticed that it was replaced.
func TestWritersFenceEachOther(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t), t.Context()
	address, _ := startRegistry(t, envOf(b))
	assert.Must(connectRegistry(address).Register(ctx, "a", fixed(1), false))
	other := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.TransactionalID("schema-registry"),
		kgo.DefaultProduceTopic(store.DefaultTopic)))
	defer other.Close()
	record := kgo.KeyStringRecord(`{"keytype":"SCHEMA","subject":"zombie","version":1,"magic":1}`, `{"id":2,"schema":"\"int\""}`)
	assert.Must(0, cmp.Or(other.BeginTransaction(), other.ProduceSync(ctx, record).FirstErr()))
	if got := assert.Must(connectRegistry(address).Register(ctx, "b", fixed(2), false)); got.ID != 2 {
		t.Errorf("id %d, want 2", got.ID)
	}
	commit := other.EndTransaction(ctx, kgo.TryCommit)
	if _, err := connectRegistry(address).Version(ctx, "zombie", 1); commit == nil || !registryclient.IsNotFound(err) {
		t.Errorf("the other writer's commit: %v; its schema: %v", commit, err)
	}
}

func TestTopicMustBeCompacted(t *testing.T) {
	t.Parallel()
	b := brokertest.Start(t)
	b.Topic(store.DefaultTopic, 1)
	address, _ := startRegistry(t, envOf(b))
	if _, err := connectRegistry(address).Register(t.Context(), "a", fixed(1),
		false); !strings.Contains(fmt.Sprint(err), "must be compact") {
		t.Error(err)
	}
}

func TestDeletedTopicStopsChangesButNotReads(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t), t.Context()
	address, _ := startRegistry(t, envOf(b))
	assert.Must(connectRegistry(address).Register(ctx, "a", fixed(1), false))
	admin := assert.Must(kadm.NewOptClient(kgo.SeedBrokers(b.Addr())))
	defer admin.Close()
	assert.Must(admin.DeleteTopic(ctx, store.DefaultTopic))
	for range 2 {
		if _, err := connectRegistry(address).Register(ctx, "b", fixed(2), false); !strings.Contains(fmt.Sprint(err), "was deleted") {
			t.Error(err)
		}
	}
	assert.Must(connectRegistry(address).ByID(ctx, 1))
	if _, err := connectRegistry(address).ByID(ctx, 2); !registryclient.IsRetriable(err) {
		t.Errorf("an unknown id: %v", err)
	}
}

func TestLoginsAndACLsAreThoseOfTheCluster(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t, brokertest.Secure()), t.Context()
	admin := kadm.NewClient(b.User("admin"))
	ann := kadm.UpsertSCRAM{User: "ann", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "secret"}
	assert.Must(admin.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{ann}))
	write := kadm.NewACLs().Allow("User:ann").Topics("orders").Operations(kadm.OpWrite).ResourcePatternType(kadm.ACLPatternLiteral)
	assert.Must(admin.CreateACLs(ctx, write))
	startRegistry(t, envOf(b))
	follower, _ := startRegistry(t, envOf(b), "leader.eligibility", "false")
	for _, c := range [][3]string{
		{"", "orders-value", "error 401"},
		{"ann:wrong@", "orders-value", "error 401"},
		{"ann:secret@", "other-value", "error 40301"},
		{"ann:secret@", "orders-value", "<nil>"},
	} {
		_, err := connectRegistry(strings.Replace(follower, "//", "//"+c[0], 1)).Register(ctx, c[1], fixed(1), false)
		if !strings.Contains(fmt.Sprint(err), c[2]) {
			t.Errorf("%q registers %s: error %v, want %s", c[0], c[1], err, c[2])
		}
	}
}

func TestBrokerChecksFollowTheTopicsSettings(t *testing.T) {
	t.Parallel()
	b, ctx := brokertest.Start(t), t.Context()
	b.Topic("t", 1, "confluent.value.schema.validation=true")
	producer := assert.Must(kgo.NewClient(kgo.SeedBrokers(b.Addr()), kgo.DefaultProduceTopic("t")))
	defer producer.Close()
	expect := func(value string, want error) {
		t.Helper()
		if err := producer.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want %v", value, err, want)
		}
	}
	set := func(check string) {
		assert.Must(kadm.NewClient(producer).AlterTopicConfigs(ctx,
			[]kadm.AlterConfig{{Name: "gregor.value.schema.check", Value: &check}}, "t"))
	}
	const prefix = "\x00\x00\x00\x00\x01"
	expect(prefix+"ab", kerr.InvalidRecord) // no checker
	checker := registry.NewChecker(func() *service.Env { return envOf(b) })
	defer checker.Close()
	b.Services().SetSchemaChecker(checker)
	expect(prefix+"ab", kerr.InvalidRecord) // no schemas topic
	address, stop := startRegistry(t, envOf(b))
	assert.Must(connectRegistry(address).Register(ctx, "t-value", fixed(2), false))
	stop()
	expect(prefix+"abc", nil)
	set("payload")
	expect(prefix+"abc", kerr.InvalidRecord)
	expect(prefix+"ab", nil)
	set("none")
	expect("anything", nil)
}
