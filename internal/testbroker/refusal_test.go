// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"bytes"
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

// A client takes a response without any error code for a success.
func TestEveryRefusalCarriesItsError(t *testing.T) {
	t.Parallel()
	code := kerr.PolicyViolation.Code
	for key := range int16(kmsg.MaxKey + 1) {
		req := kmsg.RequestForKey(key)
		if req == nil {
			continue
		}
		fillLists(reflect.ValueOf(req).Elem())
		for version := range req.MaxVersion() + 1 {
			req.SetVersion(version)
			if !hasCode(reflect.ValueOf(receivedRefusal(t, req, code)).Elem(), code) {
				t.Errorf("the refusal of %s in version %d has no error code", kmsg.NameForKey(key), version)
			}
		}
	}
}

func TestARefusalNamesTheGroupsOfItsRequest(t *testing.T) {
	t.Parallel()
	resp := refusal(&kmsg.DeleteGroupsRequest{Groups: []string{"a", "b"}}, 7).(*kmsg.DeleteGroupsResponse)
	want := []kmsg.DeleteGroupsResponseGroup{{Group: "a", ErrorCode: 7}, {Group: "b", ErrorCode: 7}}
	if !reflect.DeepEqual(resp.Groups, want) {
		t.Errorf("the groups are %+v, want %+v", resp.Groups, want)
	}
}

func TestARefusalHasOnlyTheResultsThatItsRequestAsksFor(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		req  kmsg.Request
		want kmsg.Response
	}{
		"topics to delete, in a version with a list of names": {
			&kmsg.DeleteTopicsRequest{Version: 5, TopicNames: []string{"a"}},
			&kmsg.DeleteTopicsResponse{Version: 5, Topics: []kmsg.DeleteTopicsResponseTopic{{Topic: new("a"), ErrorCode: 7}}},
		},
		"all log directories, in a version without a code of its own": {
			&kmsg.DescribeLogDirsRequest{Version: 2},
			&kmsg.DescribeLogDirsResponse{Version: 2, Dirs: []kmsg.DescribeLogDirsResponseDir{{ErrorCode: 7}}},
		},
		"log directories of two topics": {
			&kmsg.DescribeLogDirsRequest{Version: 3, Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: "a"}, {Topic: "b"}}},
			&kmsg.DescribeLogDirsResponse{Version: 3, ErrorCode: 7},
		},
		"users": {
			&kmsg.DescribeUserSCRAMCredentialsRequest{Users: []kmsg.DescribeUserSCRAMCredentialsRequestUser{{Name: "a"}}},
			&kmsg.DescribeUserSCRAMCredentialsResponse{
				ErrorCode: 7, Results: []kmsg.DescribeUserSCRAMCredentialsResponseResult{{User: "a", ErrorCode: 7}},
			},
		},
		"reassignments": {
			&kmsg.ListPartitionReassignmentsRequest{
				Topics: []kmsg.ListPartitionReassignmentsRequestTopic{{Topic: "a", Partitions: []int32{1}}},
			},
			&kmsg.ListPartitionReassignmentsResponse{ErrorCode: 7, Topics: []kmsg.ListPartitionReassignmentsResponseTopic{{Topic: "a"}}},
		},
		"replicas to stop": {
			&kmsg.StopReplicaRequest{Version: 1, Topics: []kmsg.StopReplicaRequestTopic{{Topic: "a", Partitions: []int32{1}}}},
			&kmsg.StopReplicaResponse{Version: 1, ErrorCode: 7},
		},
	} {
		if got := receivedRefusal(t, c.req, 7); !bytes.Equal(got.AppendTo(nil), c.want.AppendTo(nil)) {
			t.Errorf("%s: the refusal is %+v, want %+v", name, got, c.want)
		}
	}
}

// receivedRefusal encodes and decodes both the request and its refusal, which drops the fields of other versions.
func receivedRefusal(t *testing.T, sent kmsg.Request, code int16) kmsg.Response {
	t.Helper()
	req := kmsg.RequestForKey(sent.Key())
	req.SetVersion(sent.GetVersion())
	assert.NoError(t, req.ReadFrom(sent.AppendTo(nil)))

	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	assert.NoError(t, resp.ReadFrom(refusal(req, code).AppendTo(nil)))
	return resp
}

// fillLists gives every list in v one element.
func fillLists(v reflect.Value) {
	switch v.Kind() {
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillLists(v.Index(0))
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.IsExported() {
				fillLists(value)
			}
		}
	}
}

func hasCode(v reflect.Value, code int16) (found bool) {
	switch v.Kind() {
	case reflect.Slice:
		for i := range v.Len() {
			found = found || hasCode(v.Index(i), code)
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			found = found || (field.Name == "ErrorCode" && value.Int() == int64(code)) || hasCode(value, code)
		}
	}
	return found
}
