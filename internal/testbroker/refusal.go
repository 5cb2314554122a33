// SPDX-License-Identifier: Apache-2.0

package testbroker

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// refusal is the response to req with code in every place that has one. Its lists have an element for
// each element of the request's lists, with the fields that are in both.
func refusal(req kmsg.Request, code int16) kmsg.Response {
	resp := req.ResponseKind()
	resp.SetVersion(req.GetVersion())
	refuse(shapedLikeResponse(req), reflect.ValueOf(resp).Elem(), code)
	return resp
}

// shapedLikeResponse returns the request, or a substitute if the request's lists do not match those of its response.
func shapedLikeResponse(req kmsg.Request) reflect.Value {
	switch req := req.(type) {
	case *kmsg.AlterReplicaLogDirsRequest:
		var all kmsg.AlterReplicaLogDirsRequestDir
		for _, dir := range req.Dirs {
			all.Topics = append(all.Topics, dir.Topics...)
		}
		return reflect.ValueOf(all)
	case *kmsg.AlterUserSCRAMCredentialsRequest:
		var all struct{ Users []string }
		for _, deletion := range req.Deletions {
			all.Users = append(all.Users, deletion.Name)
		}
		for _, upsertion := range req.Upsertions {
			all.Users = append(all.Users, upsertion.Name)
		}
		return reflect.ValueOf(all)
	case *kmsg.DescribeUserSCRAMCredentialsRequest:
		var all struct{ Users []string }
		for _, user := range req.Users {
			all.Users = append(all.Users, user.Name)
		}
		return reflect.ValueOf(all)
	case *kmsg.DeleteTopicsRequest:
		all := *req
		for _, name := range req.TopicNames { // Versions before 6 have this list instead of Topics.
			all.Topics = append(all.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
		return reflect.ValueOf(all)
	case *kmsg.DescribeLogDirsRequest:
		var all struct{ Dirs []string }
		if req.Version < 3 { // Only a directory has an error code in these versions.
			all.Dirs = []string{""}
		}
		return reflect.ValueOf(all)
	case *kmsg.StopReplicaRequest: // The response's own error code stands for all partitions.
		return reflect.ValueOf(struct{}{})
	}
	return reflect.ValueOf(req).Elem()
}

func refuse(from, to reflect.Value, code int16) {
	if from.Kind() != reflect.Struct {
		from = asFieldOf(to.Type(), from)
	}

	for i := range to.NumField() {
		name, field := to.Type().Field(i).Name, to.Field(i)
		same := from.FieldByName(name)
		if !same.IsValid() && isListOfResults(field.Type()) {
			same = onlyList(from) // For example, the Results of CreateACLs belong to its Creations.
		}

		switch {
		case name == "ErrorCode":
			field.SetInt(int64(code))
		case !same.IsValid() || name == "Version":
		case same.Type() == field.Type():
			field.Set(same)
		case isListOfStructs(field.Type()) && isListOfStructs(same.Type()), isListOfResults(field.Type()) && same.Kind() == reflect.Slice:
			field.Set(reflect.MakeSlice(field.Type(), same.Len(), same.Len()))
			for k := range same.Len() {
				refuse(same.Index(k), withDefaults(field.Index(k)), code)
			}
		}
	}
}

// asFieldOf returns a struct that has id, such as a group's name or a partition's number, in its first field of that type.
func asFieldOf(result reflect.Type, id reflect.Value) reflect.Value {
	element := withDefaults(reflect.New(result).Elem())
	for _, field := range element.Fields() {
		if field.Type() == id.Type() {
			field.Set(id)
			break
		}
	}
	return element
}

func withDefaults(element reflect.Value) reflect.Value {
	if d, ok := element.Addr().Interface().(interface{ Default() }); ok {
		d.Default()
	}
	return element
}

func isListOfStructs(t reflect.Type) bool {
	return t.Kind() == reflect.Slice && t.Elem().Kind() == reflect.Struct
}

func isListOfResults(t reflect.Type) bool {
	if !isListOfStructs(t) {
		return false
	}
	_, hasCode := t.Elem().FieldByName("ErrorCode")
	return hasCode
}

// onlyList returns the list of a struct that has exactly one, and otherwise an invalid value.
func onlyList(of reflect.Value) (list reflect.Value) {
	for _, field := range of.Fields() {
		if field.Kind() != reflect.Slice || field.Type().Elem().Kind() == reflect.Uint8 {
			continue
		}
		if list.IsValid() {
			return reflect.Value{}
		}
		list = field
	}
	return list
}
