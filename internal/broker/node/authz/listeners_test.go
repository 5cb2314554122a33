// SPDX-License-Identifier: Apache-2.0

package authz

import (
	"slices"
	"testing"

	"gregor/internal/config"
)

func TestAnonymousNodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		settings []string
		starts   bool
		open     []string
	}{
		{[]string{"listeners=PLAINTEXT://:1"}, false, nil},
		{[]string{"listeners=PLAINTEXT://:1", "super.users=User:admin"}, false, nil},
		{[]string{"listeners=PLAINTEXT://:1", "super.users=User:ANONYMOUS"}, true, []string{"PLAINTEXT"}},
		{[]string{"listeners=NODES://:1,PLAINTEXT://:2", "listener.security.protocol.map=NODES:PLAINTEXT,PLAINTEXT:PLAINTEXT",
			"inter.broker.listener.name=NODES", "super.users=User:ANONYMOUS"}, true, []string{"PLAINTEXT"}},
	} {
		s, err := config.Load(config.Options{Overrides: append([]string{
			"process.roles=broker,controller", "node.id=1", "controller.quorum.voters=1@a:1,2@b:1,3@c:1", "authorizer.class.name=" + config.StandardAuthorizer,
		}, c.settings...)})
		if err != nil {
			t.Fatal(err)
		}
		b := config.NewLive(s).Broker()
		if err := CheckNodeRights(b); (err == nil) != c.starts {
			t.Errorf("%v: %v", c.settings, err)
		}
		if got := OpenListeners(b); !slices.Equal(got, c.open) {
			t.Errorf("%v: open listeners %v", c.settings, got)
		}
	}
}

func TestExposedListeners(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		settings []string
		want     []string
	}{
		{[]string{"listeners=PLAINTEXT://localhost:1,CONTROLLER://[::1]:2"}, nil},
		{[]string{"listeners=PLAINTEXT://:1,CONTROLLER://127.0.0.1:2"}, []string{"PLAINTEXT"}},
		{[]string{"listeners=PLAINTEXT://10.0.0.1:1,CONTROLLER://:2"}, []string{"PLAINTEXT", "CONTROLLER"}},
		{[]string{"listeners=PLAINTEXT://:1,CONTROLLER://:2", "authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:ANONYMOUS"}, nil},
	} {
		s, err := config.Load(config.Options{Overrides: append([]string{
			"process.roles=broker,controller", "node.id=1", "controller.quorum.voters=1@localhost:2", "controller.listener.names=CONTROLLER",
		}, c.settings...)})
		if err != nil {
			t.Fatal(err)
		}
		if got := ExposedListeners(config.NewLive(s).Broker()); !slices.Equal(got, c.want) {
			t.Errorf("%v: %v", c.settings, got)
		}
	}
}
