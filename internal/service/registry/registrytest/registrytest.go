// SPDX-License-Identifier: Apache-2.0

// Package registrytest runs a schema registry without a broker, for tests.
package registrytest

import (
	"context"
	"net/http/httptest"
	"sync"
	"testing"

	"gregor/internal/security/acl"
	"gregor/internal/service/registry/rest"
	"gregor/internal/service/registry/store"
	"gregor/internal/service/registry/subjects"
)

// Start serves an empty registry until the test ends, and returns its URL.
func Start(t testing.TB) string {
	server := httptest.NewServer(Handler())
	t.Cleanup(server.Close)
	return server.URL
}

// Handler returns an empty registry that allows everything.
func Handler() *rest.Handler {
	return &rest.Handler{
		Store: &memory{state: subjects.NewState("")},
		May:   func(context.Context, acl.ResourceType, acl.Operation, string) (bool, error) { return true, nil },
	}
}

type memory struct {
	mu    sync.Mutex
	state *subjects.State
}

func (m *memory) Sync(context.Context) error { return nil }

func (m *memory) ClusterID(context.Context) (string, error) { return "test", nil }

func (m *memory) State() *subjects.State {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.state.Snapshot()
}

func (m *memory) Write(_ context.Context, decide store.Decide) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	records, err := decide(m.state)
	for i := 0; i < len(records) && err == nil; i++ {
		err = m.state.Apply(records[i])
	}
	return err
}
