//go:build interop

// SPDX-License-Identifier: Apache-2.0

package clients

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"reflect"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
	"gregor/internal/testing/await"
	"gregor/interop/fixture"
)

// TestInjectedResponses has Kafka's own classes read an injected error of every request in every version.
func TestInjectedResponses(t *testing.T) {
	t.Parallel()
	program := fixture.Launch(t, java, faultPrograms()[java])
	s := newShop(t)
	var served []kmsg.ApiVersionsResponseApiKey
	var orders [16]byte
	s.withClient(func(cl *kgo.Client) {
		served = assert.Must(kmsg.NewPtrApiVersionsRequest().RequestWith(t.Context(), cl)).ApiKeys
		orders = assert.Must(kadm.NewClient(cl).ListTopics(t.Context(), "orders"))["orders"].ID
	})

	for _, api := range served {
		key := kmsg.Key(api.ApiKey)
		if key >= kmsg.InitializeShareGroupState && key <= kmsg.ReadShareGroupStateSummary { // Only brokers send them.
			continue
		}
		for version := api.MinVersion; version <= api.MaxVersion; version++ {
			req := sampleRequest(key, version, orders)
			if req == nil {
				continue
			}
			for _, err := range []*kerr.Error{kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed} {
				s.Fail(key, err, 1)
				body := base64.StdEncoding.EncodeToString(exchange(t, s.Addr(), req))
				begin(program, fmt.Sprintf("parse %d %d %d %s", key, version, err.Code, body))
				problem := outcome(t, program)
				if problem != "" {
					t.Errorf("%s of %s in version %d: %s", err.Message, key.Name(), version, problem)
				}
			}
		}
	}
}

// sampleRequest returns nil for a version that applications cannot send.
func sampleRequest(key kmsg.Key, version int16, topic [16]byte) kmsg.Request {
	req := key.Request()
	req.SetVersion(version)
	fillRequest(reflect.ValueOf(req).Elem(), topic)

	switch q := req.(type) {
	case *kmsg.ProduceRequest:
		q.Acks = 1
		if version < 3 {
			return nil
		}
	case *kmsg.AddPartitionsToTxnRequest:
		if version >= 4 {
			return nil
		}
	case *kmsg.ShareFetchRequest: // A request that opens a session cannot acknowledge.
		q.Topics[0].Partitions[0].AcknowledgementBatches, q.ForgottenTopicsData = nil, nil
	}
	return req
}

// fillRequest gives each list one element, and makes all names and ids those of the topic "orders".
func fillRequest(v reflect.Value, topic [16]byte) {
	switch v.Interface().(type) {
	case string:
		v.SetString("orders")
	case *string:
		v.Set(reflect.ValueOf(new("orders")))
	case [16]byte:
		v.Set(reflect.ValueOf(topic))
	}

	switch v.Kind() {
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillRequest(v.Index(0), topic)
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fillRequest(value, topic)
			}
		}
	}
}

// exchange returns the body of a response as the broker has sent it.
func exchange(t *testing.T, addr string, req kmsg.Request) []byte {
	t.Helper()
	conn := assert.Must(net.Dial("tcp", addr))
	defer conn.Close()
	fixture.Check(t, conn.SetDeadline(time.Now().Add(await.Limit)))
	assert.Must(conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, req, 1)))

	var size int32
	if err := binary.Read(conn, binary.BigEndian, &size); err != nil {
		t.Fatalf("%s in version %d has no response: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	response := make([]byte, size)
	assert.Must(io.ReadFull(conn, response))
	headerBytes := 4
	if req.IsFlexible() && req.Key() != int16(kmsg.ApiVersions) {
		headerBytes++
	}
	return response[headerBytes:]
}
