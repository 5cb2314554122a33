// SPDX-License-Identifier: Apache-2.0

// Package audit records who changed what in the cluster, and who was refused what.
//
// Describe turns an administrative request and its response into Actions. A Log writes them, one
// JSON object each, to a file and to a topic. Kafka has no audit log; its authorizer logs denials.
package audit

import (
	"encoding/json"
	"strings"
	"unicode/utf8"

	"gregor/internal/security/acl"
)

// Outcome is what became of an Action.
type Outcome string

const (
	Succeeded Outcome = "succeeded"
	Partial   Outcome = "partial" // succeeded for some partitions
	Unknown   Outcome = "unknown" // the request timed out or its client left; it may have taken effect
	Failed    Outcome = "failed"  // not for lack of rights
	Denied    Outcome = "denied"
	Dropped   Outcome = "dropped" // stands for records that exceeded a limit
)

// rejected tells whether nothing has changed. Clients without any rights can cause such outcomes.
func (o Outcome) rejected() bool { return o == Failed || o == Denied }

// Login stands in the place of a request's name for failed logins.
const Login = "Login"

// Client is the sender of a request.
type Client struct {
	Principal string `json:"principal,omitempty"`
	Token     bool   `json:"delegation_token,omitempty"`
	Host      string `json:"host,omitempty"`
	Listener  string `json:"listener,omitempty"`
	ID        string `json:"client_id,omitempty"`
}

// Action is what a request did to one resource, or tried to. It never has the value of a setting, a
// credential or the message of a response, which may quote them.
type Action struct {
	Request      string  `json:"request,omitempty"`
	Operation    string  `json:"operation,omitempty"`
	ResourceType string  `json:"resource_type,omitempty"`
	Resource     string  `json:"resource,omitempty"`
	Detail       string  `json:"detail,omitempty"`
	Outcome      Outcome `json:"outcome"`
	Error        string  `json:"error,omitempty"`
}

// Denial returns the Action of a request whose client may not do an operation.
func Denial(request string, t acl.ResourceType, op acl.Operation, name string) Action {
	return Action{Request: request, Operation: op.String(), ResourceType: t.String(), Resource: name, Outcome: Denied}
}

// Event is an Action with its Client. Equal events that changed nothing share a Record.
type Event struct {
	Client
	Action
}

// Record is one line of the file, and the value of one record of the topic.
type Record struct {
	Time string `json:"time"`
	ID   string `json:"id"` // the same in the file and in the topic, which may have a record twice
	Node int32  `json:"node"`
	Event
	Count int `json:"count"`
}

func (r *Record) encode() []byte {
	b, _ := json.Marshal(r) // strings and numbers cannot fail
	return b
}

// The limits of texts that clients choose, in bytes.
const (
	maxName   = 512
	maxDetail = 16 << 10
)

// bounded returns the event with short texts, which refer to no buffer of a request.
func (e Event) bounded() Event {
	limit := maxDetail
	if e.Outcome.rejected() {
		limit = maxName
	}
	e.Principal = cut(e.Principal, maxName)
	e.ID = cut(e.ID, maxName)
	e.Resource = cut(e.Resource, maxName)
	e.Detail = cut(e.Detail, limit)
	return e
}

func cut(s string, limit int) string {
	if len(s) <= limit {
		return strings.Clone(s)
	}
	for least := limit - utf8.UTFMax; limit > least && !utf8.RuneStart(s[limit]); {
		limit--
	}
	return s[:limit] + "…"
}
