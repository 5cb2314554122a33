// SPDX-License-Identifier: Apache-2.0

package node

import (
	"context"
	"encoding/binary"
	"flag"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/vfs"
	"gregor/internal/config"
	"gregor/internal/protocol/wire"
	"gregor/internal/security/acl"
	"gregor/interop/rights"
)

var updateRights = flag.Bool("update-rights", false, "write the responses into rights.txt, to be compared with Kafka's source")

const rightsFile = "../api/testdata/rights.txt"

// named makes the client id the principal, in place of a login.
type named struct{ wire.Handler }

func (h named) Serve(ctx context.Context, r *wire.Request) (wire.Reply, wire.Pending) {
	if id := *r.Conn.Identity(); strings.HasPrefix(r.ClientID, "User:") && id.Principal != r.ClientID {
		id.Principal = strings.Clone(r.ClientID)
		r.Conn.Authenticated(id, time.Time{})
	}
	return h.Handler.Serve(ctx, r)
}

// TestRights sends the requests of rights.txt as a user with the entries of each row.
func TestRights(t *testing.T) {
	s, err := config.Load(config.Options{SingleNode: true, Overrides: []string{
		"listeners=PLAINTEXT://127.0.0.1:0", "log.dirs=/data", "gregor.http.listener=none", "auto.create.topics.enable=true",
		rights.TokenKey,
		"authorizer.class.name=" + config.StandardAuthorizer, "super.users=User:ANONYMOUS;User:admin", "group.initial.rebalance.delay.ms=0",
	}})
	if err != nil {
		t.Fatal(err)
	}
	n := New(Config{Settings: s, FS: vfs.NewMem(), Around: func(h wire.Handler) wire.Handler { return named{h} }})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := n.Start(ctx); err != nil {
		t.Fatal(err)
	}
	defer stop(t, n)
	if err := rights.Prepare(ctx, kgo.SeedBrokers(n.Addr("")), kgo.ClientID("User:admin")); err != nil {
		t.Fatal(err)
	}

	data, err := os.ReadFile(rightsFile)
	if err != nil {
		t.Fatal(err)
	}
	rows, err := rights.Parse(string(data))
	if err != nil {
		t.Fatal(err)
	}
	requests := rights.Requests(n.Image().Topic("x-orders").ID)
	asked := map[kmsg.Key]bool{}
	var responses []string
	for _, row := range rows {
		var entries []acl.Entry
		for _, e := range row.Entries {
			one := acl.Entry{Resource: acl.ResourceType(e.Resource), Pattern: acl.Literal, Name: e.Name,
				Principal: "User:ann", Host: "*", Operation: acl.Operation(e.Operation), Permission: acl.Allow}
			if e.Deny {
				one.Permission = acl.Deny
			}
			entries = append(entries, one)
		}
		n.access.Rules.Store(acl.NewRules(slices.Values(entries), acl.Options{SuperUsers: []string{"User:ANONYMOUS", "User:admin"}}))
		if requests[row.Request] == nil {
			t.Fatalf("there is no request %q", row.Request)
		}
		req := requests[row.Request]()
		req.SetVersion(row.Version)
		asked[kmsg.Key(req.Key())] = true
		got := rights.Summary(ask(t, n, "User:ann", req))
		if got != row.Want && !*updateRights {
			t.Errorf("%s v%d with %v: the response has %q, want %q", row.Request, row.Version, row.Entries, got, row.Want)
		}
		responses = append(responses, got)
	}
	if *updateRights {
		if err := os.WriteFile(rightsFile, []byte(rights.Format(string(data), responses)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	checkOtherOperations(t, n, rows, requests)
	for _, served := range n.server.api.Served() {
		needsNothing := served.Key == kmsg.ApiVersions || served.Key == kmsg.SASLHandshake || served.Key == kmsg.SASLAuthenticate
		if !asked[served.Key] && !needsNothing {
			t.Errorf("no row for %s", served.Key.Name())
		}
	}
}

// ask sends one request over a connection of its own; nil: the connection was closed.
func ask(t *testing.T, n *Node, principal string, req kmsg.Request) kmsg.Response {
	t.Helper()
	nc, err := net.Dial("tcp", n.Addr(""))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = nc.Close() }()
	_ = nc.SetDeadline(time.Now().Add(20 * time.Second))
	if _, err := nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID(principal)).AppendRequest(nil, req, 1)); err != nil {
		t.Fatal(err)
	}
	var size [4]byte
	if _, err := io.ReadFull(nc, size[:]); err != nil {
		return nil
	}
	b := make([]byte, binary.BigEndian.Uint32(size[:]))
	if _, err := io.ReadFull(nc, b); err != nil {
		t.Fatal(err)
	}
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	b = b[4:]
	if resp.IsFlexible() {
		b = b[1:]
	}
	if err := resp.ReadFrom(b); err != nil {
		t.Fatalf("%T: %v", resp, err)
	}
	return resp
}
