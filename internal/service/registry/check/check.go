// SPDX-License-Identifier: Apache-2.0

// Package check checks the records of a batch against the schemas of a registry.
package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/config"
	"gregor/internal/protocol/batch"
	"gregor/internal/schema"
	"gregor/internal/service/registry/subjects"
)

const (
	syncTimeout     = time.Second
	maxRecordErrors = 100
	maxRecent       = 32 // The schemas of a batch are searched in turn.
)

// Registry is implemented by store.Reader.
type Registry interface {
	State() *subjects.State
	Sync(context.Context) error
}

var errNotRegistered = errors.New("is not registered")

// Unavailable returns an error after which producers send the batch again.
func Unavailable(cause error) error { return unavailable{cause} }

type unavailable struct{ cause error }

func (e unavailable) Error() string { return "the schemas cannot be checked now: " + e.cause.Error() }
func (e unavailable) Unwrap() error { return kerr.NotEnoughReplicas }

// Batch returns *batch.RecordErrors if records fail the checks. Before it calls
// a schema unknown, it waits up to a second for the registry's latest state.
func Batch(r Registry, topic string, checks config.SchemaChecks, v batch.View) error {
	if state := r.State(); state != nil {
		if unknown, err := batchAt(state, topic, checks, v); !unknown {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), syncTimeout)
	defer cancel()
	if err := r.Sync(ctx); err != nil {
		return Unavailable(err)
	}
	_, err := batchAt(r.State(), topic, checks, v)
	return err
}

// batchAt checks a batch against one state. Each check decompresses it, so that it takes no memory while it waits for the registry.
func batchAt(state *subjects.State, topic string, checks config.SchemaChecks, v batch.View) (unknown bool, err error) {
	err = v.WithBody(func(body []byte) (err error) {
		unknown, err = records(state, topic, checks, body, v.Count())
		return err
	})
	return unknown, err
}

// records also reports whether a schema was unknown.
func records(state *subjects.State, topic string, checks config.SchemaChecks, body []byte, count int32) (unknown bool, _ error) {
	keys := part{SchemaCheck: checks.Key, state: state, topic: topic, isKey: true}
	values := part{SchemaCheck: checks.Value, state: state, topic: topic}
	var refused []batch.RecordError
	reader := batch.NewReader(body, count)
	for i := int32(0); len(refused) < maxRecordErrors; i++ {
		record, ok, err := reader.Next()
		if err != nil {
			return false, &batch.RecordErrors{Message: fmt.Sprintf("record %d is malformed", i)}
		}
		if !ok {
			break
		}
		name := "key"
		err = keys.check(&record, record.Key)
		if err == nil {
			name = "value"
			err = values.check(&record, record.Value)
		}
		if err != nil {
			unknown = unknown || errors.Is(err, errNotRegistered)
			refused = append(refused, batch.RecordError{Index: i, Message: fmt.Sprintf("%s: %.1000s", name, err)})
		}
	}
	if refused == nil {
		return false, nil
	}
	return unknown, &batch.RecordErrors{Records: refused, Message: fmt.Sprintf("record %d fails the topic's schema check: %s", refused[0].Index, refused[0].Message)}
}

// part checks the keys or the values of one batch.
type part struct {
	config.SchemaCheck
	state  *subjects.State
	topic  string
	isKey  bool
	recent []*use
}

// use is a schema that a batch uses.
type use struct {
	id       schema.Identifier
	versions []*subjects.Version
	schema   *schema.Schema // nil if the check needs only the id
	strategy schema.Strategy
	approved bool // for the message at indexes
	indexes  []int
}

func (p *part) check(record *batch.Record, data []byte) error {
	if !p.ID || data == nil {
		return nil
	}
	envelope, err := schema.ReadEnvelope(data, p.header(record))
	if err != nil {
		return err
	}
	u, err := p.find(envelope.Identifier)
	if err != nil {
		return err
	}
	if u.schema == nil {
		return nil
	}
	indexes, payload, err := envelope.Open(u.schema)
	if err != nil {
		return err
	}
	if err := p.checkSubject(u, indexes); err != nil {
		return err
	}
	if !p.Payload {
		return nil
	}
	switch err := u.schema.Validate(payload, indexes); {
	case err == nil:
		return nil
	case u.strategy == schema.RecordName:
		// This strategy admits the schemas of all teams, and the reason would name their fields.
		return fmt.Errorf("not valid for schema %v; gregor schema validate tells why", u.id)
	default:
		return fmt.Errorf("not valid for schema %v: %w", u.id, err)
	}
}

// header returns the last header that identifies the schema, as deserializers do.
func (p *part) header(record *batch.Record) (last []byte) {
	if record.HeaderCount() == 0 {
		return nil
	}
	for name, value := range record.Headers() {
		if string(name) == schema.HeaderName(p.isKey) {
			last = value
		}
	}
	return last
}

func (p *part) find(id schema.Identifier) (u *use, err error) {
	for _, u := range p.recent {
		if u.id == id {
			return u, nil
		}
	}
	inOtherContext := func(v *subjects.Version) bool { return v.Name.Context != "" }
	u = &use{id: id, versions: slices.DeleteFunc(p.state.Identified(id), inOtherContext)}
	if len(u.versions) == 0 {
		return nil, fmt.Errorf("schema %v %w", id, errNotRegistered)
	}
	if u.strategy, err = schema.ParseStrategy(p.Strategy); err != nil {
		return nil, err
	}
	if u.strategy == schema.TopicName {
		if err := p.checkSubject(u, nil); err != nil {
			return nil, err
		}
	}
	if p.Payload || u.strategy != schema.TopicName {
		if u.schema, err = p.state.Parse(u.versions[0]); err != nil {
			// The error has the name of a subject and parts of its schema.
			return nil, fmt.Errorf("schema %v cannot be parsed", id)
		}
	}
	if len(p.recent) < maxRecent {
		p.recent = append(p.recent, u)
	}
	return u, nil
}

// checkSubject accepts softly deleted versions: their data stays readable, and running producers still use them.
func (p *part) checkSubject(u *use, indexes []int) error {
	if u.approved && slices.Equal(u.indexes, indexes) {
		return nil
	}
	record := ""
	if u.schema != nil {
		record = u.schema.Name(indexes)
	}
	target := p.state.Resolve(subjects.Name{Subject: u.strategy.Subject(p.topic, p.isKey, record)})
	if !slices.ContainsFunc(u.versions, func(v *subjects.Version) bool { return v.Name == target }) {
		// A writer can send any id, so the error has neither the record's name nor the target of an alias.
		return fmt.Errorf("schema %v %w under subject %q", u.id, errNotRegistered, u.strategy.Subject(p.topic, p.isKey, "<record name>"))
	}
	u.approved, u.indexes = true, indexes
	return nil
}
