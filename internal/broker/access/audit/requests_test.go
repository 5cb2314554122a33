// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"context"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/access/authorizer"
	"gregor/internal/broker/meta"
	"gregor/internal/security/acl"
)

// fill gives a message one element in each list, the same name everywhere, a secret where one may be,
// and code as its innermost error codes. It tells whether it has set one.
func fill(v reflect.Value, field string, code int16) (coded bool) {
	switch kind := v.Kind(); {
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		return fill(v.Elem(), field, code)
	case kind == reflect.String && (field == "Value" || field == "ErrorMessage"):
		v.SetString("secret")
	case kind == reflect.String:
		v.SetString("name")
	case v.Type() == reflect.TypeFor[[]byte]():
		v.SetBytes([]byte("secret"))
	case kind == reflect.Slice && field != "MatchingACLs":
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		return fill(v.Index(0), field, code)
	case kind == reflect.Struct && field != "UnknownTags":
		for i := range v.NumField() {
			coded = fill(v.Field(i), v.Type().Field(i).Name, code) || coded
		}
		if f := v.FieldByName("ErrorCode"); f.IsValid() && !coded {
			f.SetInt(int64(code))
			return true
		}
	}
	return coded
}

// Goal: every request of the protocol whose name says that it changes something is recorded with the
// outcome in its response, and without values.
func TestEveryAdministrativeRequest(t *testing.T) {
	changes := regexp.MustCompile(`Create|Delete|Alter|Elect|Update|Unregister|RaftVoter|Renew|Expire|TxnMarkers|Envelope`)
	ofNodesAndMembers := regexp.MustCompile(`^(UpdateMetadata|AlterPartition|UpdateRaftVoter|DeleteShareGroupState|StreamsGroup.*)$`)
	for key := range int16(kmsg.MaxKey + 1) {
		name := kmsg.NameForKey(key)
		if !changes.MatchString(name) || ofNodesAndMembers.MatchString(name) {
			continue
		}
		cases := map[int16]Outcome{
			0:                                    Succeeded,
			kerr.ClusterAuthorizationFailed.Code: Denied,
			kerr.InvalidRequest.Code:             Failed,
			kerr.RequestTimedOut.Code:            Unknown,
		}
		for code, want := range cases {
			req, resp := kmsg.RequestForKey(key), kmsg.ResponseForKey(key)
			fill(reflect.ValueOf(req).Elem(), "", 0)
			fill(reflect.ValueOf(resp).Elem(), "", code)
			attempt := Describe(req, meta.Empty())
			if attempt == nil {
				t.Fatalf("%s is not recorded", name)
			}
			actions := attempt.Finish(resp, nil)
			if len(actions) == 0 {
				t.Errorf("%s has no action", name)
			}
			for _, a := range actions {
				if line := string((&Record{Event: Event{Action: a}}).encode()); a.Outcome != want || strings.Contains(line, "secret") {
					t.Errorf("want %s: %s", want, line)
				}
			}
		}
	}
}

// Goal: in no version is a refusal of access control taken for anything else.
func TestRefusalsAreDenials(t *testing.T) {
	nobody := acl.NewRules(func(func(acl.Entry) bool) {}, acl.Options{}).Of("User:nobody", "127.0.0.1")
	for key := range int16(kmsg.MaxKey + 1) {
		if _, whole := authorizer.ClusterOperation(kmsg.Key(key)); !whole {
			continue
		}
		req := kmsg.RequestForKey(key)
		fill(reflect.ValueOf(req).Elem(), "", 0)
		for version := range req.MaxVersion() + 1 {
			req.SetVersion(version)
			if attempt := Describe(req, meta.Empty()); attempt != nil {
				refused, _ := authorizer.Check(nobody, meta.Empty(), req)
				if got := attempt.Finish(refused, nil); len(got) == 0 || got[0].Outcome != Denied {
					t.Errorf("%T version %d: %+v", req, version, got)
				}
			}
		}
	}
}

func TestOutcomes(t *testing.T) {
	req := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: "a"}, {Topic: "b"}, {Topic: "no partitions"}}}
	resp := &kmsg.DeleteRecordsResponse{Topics: []kmsg.DeleteRecordsResponseTopic{
		{Topic: "b", Partitions: []kmsg.DeleteRecordsResponseTopicPartition{{ErrorCode: kerr.OffsetOutOfRange.Code}, {}}},
		{Topic: "a", Partitions: []kmsg.DeleteRecordsResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}},
	}}
	if got := Describe(req, meta.Empty()).Finish(resp, nil); len(got) != 2 || got[0].Outcome != Denied || got[1].Outcome != Partial {
		t.Errorf("%+v", got)
	}
	if got := Describe(req, meta.Empty()).Finish(nil, context.Canceled); got[0].Outcome != Unknown {
		t.Errorf("a client that left: %+v", got)
	}
	validate := &kmsg.CreateTopicsRequest{ValidateOnly: true, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "a"}}}
	if got := Describe(validate, meta.Empty()).Finish(validate.ResponseKind(), nil); len(got) > 0 {
		t.Errorf("validation only: %+v", got)
	}
}
