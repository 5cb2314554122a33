// SPDX-License-Identifier: Apache-2.0

package server

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"gregor/internal/broker/node/admin"
	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestHealthOfASecuredNode(t *testing.T) {
	t.Parallel()
	node := assert.Must(admin.Start(admin.Config{
		Addr: "127.0.0.1:0", NodeID: 1, Password: config.NewSecret("only-for-the-metrics"),
		Ready:  func() error { return nil },
		InSync: func(context.Context) error { return errors.New("it is behind") },
	}))
	defer node.Close(t.Context())

	for _, c := range []struct {
		name  string
		check func(context.Context, *config.Broker) error
		id    int32
		addr  string
		want  string
	}{
		{"serving", checkServing, 1, node.Addr(), "<nil>"},
		{"out of sync", checkInSync, 1, node.Addr(), "it is behind"},
		{"another node has the port", checkInSync, 2, node.Addr(), "unknown"},
		{"no HTTP listener", checkInSync, 1, "", "unknown"},
	} {
		b := &config.Broker{NodeID: c.id, IsBroker: true, HTTP: config.HTTP{Addr: c.addr}}
		if got := fmt.Sprint(c.check(t.Context(), b)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.name, got, c.want)
		}
	}
}
