//go:build interop

// SPDX-License-Identifier: Apache-2.0

package security

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"gregor/internal/testing/process"
	"gregor/interop/fixture"
	"gregor/interop/rights"
)

// Kafka's StandardAuthorizer decides as internal/broker/api/testdata/rights.txt says, with which
// internal/broker/node compares Gregor.
func TestRightsOfKafka(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	addr := startKafkaWithUsers(t)
	admin := []kgo.Opt{kgo.SeedBrokers(addr), kgo.SASL(plain.Auth{User: "admin", Pass: "admin"}.AsMechanism())}
	for {
		if err := rights.Prepare(ctx, admin...); err == nil {
			break
		} else if ctx.Err() != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
	}
	c, err := kgo.NewClient(admin...)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	data, err := os.ReadFile("../../internal/broker/api/testdata/rights.txt")
	if err != nil {
		t.Fatal(err)
	}
	rows, err := rights.Parse(string(data))
	if err != nil {
		t.Fatal(err)
	}
	requests := rights.Requests(idOfTopic(ctx, t, c, "x-orders"))
	for _, row := range rows {
		replaceEntries(ctx, t, c, row.Entries)
		req := requests[row.Request]()
		req.SetVersion(row.Version)
		got := rights.Summary(askAs(t, addr, "ann", req))
		if want, ok := elsewhere[row.Request]; ok && got == want {
			continue
		}
		if got != row.Want {
			t.Errorf("%s v%d with %v: Kafka's response has %q, the file %q", row.Request, row.Version, row.Entries, got, row.Want)
		}
	}
}

// elsewhere has Kafka's responses to requests that it serves on controllers' listeners only, and to one that
// waits for a new topic in Gregor alone.
var elsewhere = map[string]string{
	"Metadata create": "0 3; x-auto",
	"UpdateRaftVoter": "closed", "AlterPartition": "closed", "Envelope": "closed",
	"BrokerRegistration": "closed", "BrokerHeartbeat": "closed",
	"ControllerRegistration": "closed", "AllocateProducerIds": "closed",
	"AssignReplicasToDirs": "closed", "DescribeCluster controllers": "114",
}

// startKafkaWithUsers returns the address of a listener at which clients log in.
func startKafkaWithUsers(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	ports := []string{fixture.FreeAddr(t), fixture.FreeAddr(t), fixture.FreeAddr(t)}
	listeners := fmt.Sprintf("PLAINTEXT://%s,CONTROLLER://%s,CLIENTS://%s", ports[0], ports[1], ports[2])
	file := filepath.Join(dir, "server.properties")
	settings := strings.Join([]string{
		"process.roles=broker,controller", "node.id=1", "controller.listener.names=CONTROLLER",
		"listeners=" + listeners, "advertised.listeners=" + listeners,
		"listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CLIENTS:SASL_PLAINTEXT", "inter.broker.listener.name=PLAINTEXT",
		"listener.name.clients.sasl.enabled.mechanisms=PLAIN",
		`listener.name.clients.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="admin" user_ann="ann";`,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS;User:admin",
		"controller.quorum.bootstrap.servers=" + ports[1], "log.dirs=" + filepath.Join(dir, "data"),
		"offsets.topic.replication.factor=1", "offsets.topic.num.partitions=3",
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=3",
		"group.initial.rebalance.delay.ms=0", rights.TokenKey,
	}, "\n")
	if err := os.WriteFile(file, []byte(settings+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	java := func(class string, args ...string) *exec.Cmd {
		return exec.Command("java", append([]string{
			"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Xmx512m", "-cp", fixture.Cache("java", "libs", "*"), class,
		}, args...)...)
	}
	if out, err := java("kafka.tools.StorageTool", "format", "--standalone",
		"-t", "aW50ZXJvcC1vZi1ncmVnbw", "-c", file).CombinedOutput(); err != nil {
		t.Fatalf("format: %v: %s", err, out)
	}
	broker := java("kafka.Kafka", file)
	broker.Stdout, broker.Stderr = t.Output(), t.Output()
	process.StartInTest(t, broker)
	return ports[2]
}

func idOfTopic(ctx context.Context, t *testing.T, c *kgo.Client, name string) [16]byte {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	return resp.Topics[0].TopicID
}

// replaceEntries gives the user ann these entries and no others, and waits until the broker knows them.
func replaceEntries(ctx context.Context, t *testing.T, c *kgo.Client, entries []rights.Entry) {
	t.Helper()
	const anything = 1
	remove := kmsg.NewPtrDeleteACLsRequest()
	remove.Filters = []kmsg.DeleteACLsRequestFilter{
		{ResourceType: anything, ResourcePatternType: anything, Operation: anything, PermissionType: anything},
	}
	if _, err := remove.RequestWith(ctx, c); err != nil {
		t.Fatal(err)
	}
	create := kmsg.NewPtrCreateACLsRequest()
	for _, e := range entries {
		one := kmsg.NewCreateACLsRequestCreation()
		one.ResourceType, one.ResourceName, one.ResourcePatternType = e.Resource, e.Name, kmsg.ACLResourcePatternTypeLiteral
		one.Principal, one.Host, one.Operation, one.PermissionType = "User:ann", "*", e.Operation, kmsg.ACLPermissionTypeAllow
		if e.Deny {
			one.PermissionType = kmsg.ACLPermissionTypeDeny
		}
		create.Creations = append(create.Creations, one)
	}
	resp, err := create.RequestWith(ctx, c)
	if err != nil {
		t.Fatal(err)
	}
	for _, r := range resp.Results {
		if r.ErrorCode != 0 {
			t.Fatalf("create entries: %d %v", r.ErrorCode, r.ErrorMessage)
		}
	}
	list := kmsg.NewPtrDescribeACLsRequest()
	list.ResourceType, list.ResourcePatternType, list.Operation, list.PermissionType = anything, anything, anything, anything
	for n := -1; n != len(entries); {
		resp, err := list.RequestWith(ctx, c)
		if err != nil {
			t.Fatal(err)
		}
		n = 0
		for _, r := range resp.Resources {
			n += len(r.ACLs)
		}
	}
}

// askAs sends one request over a connection of its own; nil: the connection was closed.
func askAs(t *testing.T, addr, user string, req kmsg.Request) kmsg.Response {
	t.Helper()
	nc, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = nc.Close() }()
	_ = nc.SetDeadline(time.Now().Add(30 * time.Second))
	hello := kmsg.NewPtrSASLHandshakeRequest()
	hello.Version, hello.Mechanism = 1, "PLAIN"
	login := kmsg.NewPtrSASLAuthenticateRequest()
	login.Version, login.SASLAuthBytes = 2, []byte("\x00"+user+"\x00"+user)
	exchange(t, nc, hello)
	if r := exchange(t, nc, login).(*kmsg.SASLAuthenticateResponse); r.ErrorCode != 0 {
		t.Fatalf("log in: %d", r.ErrorCode)
	}
	return exchange(t, nc, req)
}

func exchange(t *testing.T, nc net.Conn, req kmsg.Request) kmsg.Response {
	t.Helper()
	if _, err := nc.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("rights")).AppendRequest(nil, req, 1)); err != nil {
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
