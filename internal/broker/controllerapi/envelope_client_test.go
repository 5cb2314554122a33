// SPDX-License-Identifier: Apache-2.0

package controllerapi

import (
	"errors"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta/plan"
	"gregor/internal/security/acl"
)

// ann is the principal User:ann as Kafka's brokers write it.
var ann = []byte("\x00\x00\x05User\x04ann\x00\x00")

// TestEnvelopeOfClient: the controller decides by the rights of the client, not of the broker, and
// refuses an envelope without one.
func TestEnvelopeOfClient(t *testing.T) {
	t.Parallel()
	_, c := registered(t)
	d := NewService(c, nil, plan.Env{Random: new(ones), Schema: anySchema{}, Partitions: 1, Replication: 1})
	rules := acl.NewRules(
		slices.Values([]acl.Entry{{
			Resource:   acl.Topic,
			Pattern:    acl.Literal,
			Name:       "mine",
			Principal:  "User:ann",
			Host:       "10.0.0.1",
			Operation:  acl.Create,
			Permission: acl.Allow,
		}}),
		acl.Options{},
	)
	d.Rights = func(principal, host string, _ ...string) *acl.Rights {
		if len(host) > 0 {
			host = host[1:]
		}
		return rules.Of(principal, host)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 2
	for _, name := range []string{"mine", "yours"} {
		rt := kmsg.NewCreateTopicsRequestTopic()
		rt.Topic, rt.NumPartitions, rt.ReplicationFactor = name, 1, 1
		req.Topics = append(req.Topics, rt)
	}
	data := append([]byte{0, 19, 0, 2, 1, 2, 3, 4, 0xff, 0xff}, req.AppendTo(nil)...)
	e, err := d.Envelope(t.Context(), &kmsg.EnvelopeRequest{
		RequestData:       data,
		RequestPrincipal:  ann,
		ClientHostAddress: []byte{10, 0, 0, 1},
	})
	if err != nil {
		t.Fatal(err)
	}
	resp := kmsg.NewPtrCreateTopicsResponse()
	resp.Version = 2
	err = resp.ReadFrom(e.ResponseData[4:])
	if err != nil || len(resp.Topics) != 2 || resp.Topics[0].ErrorCode != 0 ||
		resp.Topics[1].ErrorCode != kerr.TopicAuthorizationFailed.Code {
		t.Errorf("%+v %v", resp, err)
	}
	for _, bad := range []struct {
		principal, address []byte
		want               *kerr.Error
	}{
		{nil, []byte{10, 0, 0, 1}, kerr.PrincipalDeserializationFailure},
		{[]byte("User:ann"), []byte{10, 0, 0, 1}, kerr.PrincipalDeserializationFailure},
		{ann[:8], []byte{10, 0, 0, 1}, kerr.PrincipalDeserializationFailure},
		{ann, []byte("10.0.0.1"), kerr.InvalidRequest},
	} {
		request := &kmsg.EnvelopeRequest{RequestData: data, RequestPrincipal: bad.principal, ClientHostAddress: bad.address}
		if _, err := d.Envelope(t.Context(), request); !errors.Is(err, bad.want) {
			t.Errorf("%q from %v: %v, want %v", bad.principal, bad.address, err, bad.want)
		}
	}
}

func FuzzEnvelopeClient(f *testing.F) {
	f.Add(ann, []byte{10, 0, 0, 1})
	f.Add([]byte{0, 0, 0xff, 0xff, 0xff, 0xff, 0x0f}, []byte{})
	f.Fuzz(func(t *testing.T, principal, address []byte) {
		c, err := envelopeClient(principal, address)
		if err == nil && (c.Principal == "" || c.Host == "") {
			t.Errorf("%+v", c)
		}
	})
}
