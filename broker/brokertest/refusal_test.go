// SPDX-License-Identifier: Apache-2.0

package brokertest

import (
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
			received := req.ResponseKind()
			received.SetVersion(version)
			assert.NoError(t, received.ReadFrom(refusal(req, code).AppendTo(nil)))
			if !hasCode(reflect.ValueOf(received).Elem(), code) {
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
			found = found || field.Name == "ErrorCode" && value.Int() == int64(code) || hasCode(value, code)
		}
	}
	return found
}
