// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"reflect"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/apierror"
	"gregor/internal/security/acl"
)

// Finish returns the actions with their outcomes, from the response or the error of the handler.
func (a *Attempt) Finish(resp kmsg.Response, err error) []Action {
	whole := result{code: apierror.Code(err)}
	var parts map[any]result
	if err == nil {
		whole.code = errorCode(reflect.ValueOf(resp).Elem())
		if whole.code == 0 {
			parts = resultsOf(resp)
		}
	}
	out := a.actions[:0]
	for i, action := range a.actions {
		r, found := parts[a.parts[i]]
		if !found && whole.code == 0 && (action.ResourceType == topic || action.ResourceType == group) {
			continue // the request names no partition of it
		}
		if !found {
			r = whole
		}
		action.Outcome = r.outcome()
		if r.code != 0 {
			action.Error = kerr.TypedErrorForCode(r.code).Message
		}
		if created, ok := resp.(*kmsg.CreateDelegationTokenResponse); ok && err == nil {
			action.Resource = created.TokenID
		}
		if !a.readOnly || action.Outcome == Denied {
			out = append(out, action)
		}
	}
	if deleted, ok := resp.(*kmsg.DeleteACLsResponse); ok && err == nil {
		out = append(out, a.deletedACLs(deleted)...)
	}
	return out
}

// deletedACLs returns an action for each entry that a filter has removed.
func (a *Attempt) deletedACLs(resp *kmsg.DeleteACLsResponse) (out []Action) {
	for _, r := range resp.Results {
		for _, e := range r.MatchingACLs {
			out = append(out, Action{
				Request:      a.request,
				Operation:    acl.Alter.String(),
				ResourceType: words(e.ResourceType),
				Resource:     e.ResourceName,
				Detail:       aclText(e.PermissionType, e.Principal, e.Host, e.Operation, e.ResourcePatternType),
				Outcome:      result{code: e.ErrorCode}.outcome(),
			})
		}
	}
	return out
}

// result sums up the error codes of a resource, which may have one for each partition.
type result struct {
	code      int16 // the first error, but one that leaves the outcome unknown before others
	succeeded bool  // a code was 0
}

func (r *result) add(code int16) {
	if code == 0 {
		r.succeeded = true
	} else if r.code == 0 || (result{code: code}).outcome() == Unknown {
		r.code = code
	}
}

func (r result) outcome() Outcome {
	switch {
	case r.code == 0:
		return Succeeded
	case r.succeeded:
		return Partial
	}
	switch kerr.TypedErrorForCode(r.code) {
	case kerr.TopicAuthorizationFailed, kerr.GroupAuthorizationFailed, kerr.ClusterAuthorizationFailed,
		kerr.DelegationTokenAuthorizationFailed, kerr.DelegationTokenOwnerMismatch, kerr.DelegationTokenRequestNotAllowed:
		return Denied
	case kerr.RequestTimedOut, kerr.UnknownServerError, kerr.BrokerNotAvailable, kerr.CoordinatorNotAvailable:
		return Unknown
	}
	return Failed
}

// resultsOf returns the results in a response by what identifies them, and that of all by nil.
func resultsOf(resp kmsg.Response) map[any]result {
	results := map[any]result{}
	add := func(part any, code int16) {
		for _, key := range []any{part, nil} {
			r := results[key]
			r.add(code)
			results[key] = r
		}
	}
	switch r := resp.(type) {
	case *kmsg.DeleteTopicsResponse:
		for _, t := range r.Topics {
			add(t.TopicID, t.ErrorCode)
			add(orElse(t.Topic, ""), t.ErrorCode)
		}
	case *kmsg.AlterConfigsResponse:
		for _, x := range r.Resources {
			add(configResource{x.ResourceType, x.ResourceName}, x.ErrorCode)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, x := range r.Resources {
			add(configResource{x.ResourceType, x.ResourceName}, x.ErrorCode)
		}
	case *kmsg.AlterClientQuotasResponse:
		for _, e := range r.Entries {
			add(quotaEntity(e.Entity), e.ErrorCode)
		}
	case *kmsg.CreateACLsResponse:
		for i, x := range r.Results {
			add(i, x.ErrorCode)
		}
	case *kmsg.DeleteACLsResponse:
		for i, x := range r.Results {
			add(i, x.ErrorCode)
		}
	default:
		namedCodes(reflect.ValueOf(resp).Elem(), nil, add)
	}
	return results
}

// namedCodes passes each error code within a topic, group, user or feature to add, with the name of that.
func namedCodes(v reflect.Value, name any, add func(name any, code int16)) {
	for _, field := range []string{"Topic", "Group", "User", "Feature"} {
		if f := v.FieldByName(field); f.Kind() == reflect.String {
			name = f.String()
		}
	}
	if name != nil && v.FieldByName("ErrorCode").IsValid() {
		add(name, errorCode(v))
		return
	}
	for i := range v.NumField() {
		if f := v.Field(i); f.Kind() == reflect.Slice && f.Type().Elem().Kind() == reflect.Struct {
			for j := range f.Len() {
				namedCodes(f.Index(j), name, add)
			}
		}
	}
}

// errorCode returns that of a struct, 0 if it has none.
func errorCode(v reflect.Value) int16 {
	if f := v.FieldByName("ErrorCode"); f.IsValid() {
		return int16(f.Int())
	}
	return 0
}
