// SPDX-License-Identifier: Apache-2.0

// Package authorizer applies access control to requests of Kafka's protocol.
//
// Check stands before and behind the handler of a request, which needs no knowledge of rights: it
// removes from the request what the client may not do, and when the handler has responded, adds
// the refused parts to the response and removes what the client may not see. Where Kafka's brokers
// forward a request, the active controller calls Check, with the rights of the client.
//
// The table in rules.go says what each request needs, and names those that their handlers check (package api).
//
// Source: KafkaApis, ControllerApis, ConfigHelper, getErrorResponse of the requests.
package authorizer

import (
	"reflect"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
	"gregor/internal/security/acl"
)

// ClusterOperation returns the operation on the cluster that a request needs as a whole; false if
// it needs none, or other rights too.
func ClusterOperation(key kmsg.Key) (acl.Operation, bool) {
	r := rules[key]
	if r.kind != OnCluster {
		return 0, false
	}
	return r.rights[0].Operation, true
}

// OnController tells whether the active controller decides the request, and therefore checks it.
func OnController(key kmsg.Key) bool { return rules[key].onController }

// OnlyForwarded tells whether a broker does nothing for a request but pass it to the active controller. Only then
// does it leave the check to the controller, which has the newest ACLs, so that a right can be used as soon as it is granted.
//
// A broker does more for the settings of brokers, which it validates with its own files and providers, and may do
// more for a request with one of our own tagged fields.
func OnlyForwarded(req kmsg.Request) bool {
	if !OnController(kmsg.Key(req.Key())) || hasUnknownTags(req) {
		return false
	}

	switch q := req.(type) {
	case *kmsg.AlterConfigsRequest:
		return !slices.ContainsFunc(q.Resources, func(r kmsg.AlterConfigsRequestResource) bool { return ofCluster(r.ResourceType) })
	case *kmsg.IncrementalAlterConfigsRequest:
		return !slices.ContainsFunc(q.Resources, func(r kmsg.IncrementalAlterConfigsRequestResource) bool {
			return ofCluster(r.ResourceType)
		})
	}
	return true
}

func hasUnknownTags(req kmsg.Request) bool {
	tags := reflect.ValueOf(req).Elem().FieldByName("UnknownTags")
	return tags.IsValid() && tags.Addr().Interface().(*kmsg.Tags).Len() > 0
}

// Check removes from a request what its client may not do. If it refuses the request as a whole, it returns
// the response. Otherwise finish, unless it is nil, completes the response of the handler.
func Check(rights *acl.Rights, img *meta.Image, req kmsg.Request) (refused kmsg.Response, finish func(kmsg.Response)) {
	if rights == nil {
		return nil, nil
	}

	c := check{rights, img}
	switch r := rules[kmsg.Key(req.Key())]; r.kind {
	case Open, InHandler:
		return nil, nil
	case OnCluster:
		return c.needsCluster(req, r.rights[0].Operation), nil
	case ByContent:
		return r.apply(c, req)
	}
	return Refuse(req, apierror.New(kerr.ClusterAuthorizationFailed, "Access control has no rule for this request.")), nil
}

// check has the rights of the client, and the topics that ids stand for.
type check struct {
	*acl.Rights
	img *meta.Image
}

func (c check) cluster(op acl.Operation) bool { return c.May(acl.Cluster, op, acl.ClusterName) }

// quietly is for checks whose denial refuses nothing, and is therefore not audited: they filter a list,
// or another right will do.
func (c check) quietly() check { return check{c.Quiet(), c.img} }

// nameOf returns the name of the topic with an id, "" if there is none.
func (c check) nameOf(id [16]byte) string {
	if t := c.img.TopicByID(id); t != nil {
		return t.Name
	}
	return ""
}

// needs returns the error of a client that lacks a right.
//
// Differs from Kafka, whose message has the broker's internal description of the request.
func needs(kind *kerr.Error, op acl.Operation, what string) error {
	return apierror.New(kind, "This needs the operation %s on %s.", op, what)
}

// take removes the elements that are refused from a list, which stays empty rather than null: null
// often means all.
func take[T any](list *[]T, isRefused func(*T) bool) (refused []T) {
	if *list == nil {
		return nil
	}
	kept := make([]T, 0, len(*list))
	for i := range *list {
		if e := &(*list)[i]; isRefused(e) {
			refused = append(refused, *e)
		} else {
			kept = append(kept, *e)
		}
	}
	*list = kept
	return refused
}
