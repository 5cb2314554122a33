// SPDX-License-Identifier: Apache-2.0

// Package registry has serdes for Avro, Protobuf and JSON Schema in the wire
// format of a schema registry. They work with Gregor's registry and with
// others that have Confluent's API.
//
//	r, err := registry.New(registry.Config{URLs: []string{"http://localhost:8081"}})
//	streams.Use(t, registry.Avro[Order](r, orderSchema))
//
// A serde registers its schema when it writes the first record of a topic, and
// fetches a writer's schema when it reads the first record that has it.
package registry

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/sr"

	"gregor/internal/base/textfile"
	"gregor/internal/base/wait"
)

// ErrUnavailable is wrapped by the error of a serde whose registry did not
// respond within [Config.Timeout], or refused the login. The record is not at fault.
var ErrUnavailable = errors.New("the schema registry is not available")

// Config holds the settings of a schema registry client, for [New]. Only URLs is required.
type Config struct {
	// URLs are the addresses of the registry's instances, such as http://localhost:8081.
	URLs []string
	// User and Password are the credentials for HTTP basic authentication. Token is a bearer token,
	// which is used only if User is empty.
	User, Password, Token string
	// HTTP replaces the default HTTP client for requests to the registry, for example to configure
	// TLS.
	HTTP *http.Client
	// Subject chooses the subject under which each schema is registered. The default is
	// [TopicName].
	Subject Strategy
	// LookupOnly stops serdes from registering schemas, like auto.register.schemas=false. Writing
	// with a schema that is not registered then fails.
	LookupOnly bool
	// Timeout limits how long a request is retried. The default is 30 seconds.
	Timeout time.Duration
}

// Strategy returns the subject of a topic's keys or values. record is the full
// name of the Avro record or Protobuf message, or the title of the JSON schema.
type Strategy func(topic string, key bool, record string) string

// TopicName is the default [Strategy]. The subject is the topic's name followed by "-key" or
// "-value".
func TopicName(topic string, key bool, _ string) string {
	if key {
		return topic + "-key"
	}
	return topic + "-value"
}

// RecordName is the [Strategy] whose subject is the full name of the record type, whatever the
// topic is.
func RecordName(_ string, _ bool, record string) string { return record }

// TopicRecordName is the [Strategy] whose subject is the topic's name, a hyphen, and the full name
// of the record type.
func TopicRecordName(topic string, _ bool, record string) string { return topic + "-" + record }

// Reference points from a schema to another schema that is already registered.
type Reference struct {
	// Name is the Avro type name or JSON $ref that the referring schema uses. Subject is the
	// subject of the referenced schema.
	Name, Subject string
	// Version is the version of the referenced schema within its subject.
	Version int
}

// Registry is a schema registry client that the serdes of [Avro], [JSON] and [Proto] can share. A
// Registry is safe for concurrent use.
type Registry struct {
	config Config
	client *sr.Client

	// forChecks is the client with which the keys of stores are checked. It is nil in that client itself.
	forChecks *Registry
	// silentUntil is the time in Unix milliseconds before which the client for checks sends no request, after a failure.
	silentUntil atomic.Int64
}

// New returns a schema registry client. The client does not connect until a serde needs the
// registry.
func New(c Config) (*Registry, error) {
	if len(c.URLs) == 0 {
		return nil, errors.New("registry: Config.URLs is empty")
	}
	c.Timeout = cmp.Or(c.Timeout, 30*time.Second)
	if c.Subject == nil {
		c.Subject = TopicName
	}
	options := []sr.ClientOpt{sr.URLs(slices.Clone(c.URLs)...)}
	if c.HTTP != nil {
		options = append(options, sr.HTTPClient(c.HTTP))
	}
	if c.User != "" {
		options = append(options, sr.BasicAuth(c.User, c.Password))
	} else if c.Token != "" {
		options = append(options, sr.BearerToken(c.Token))
	}
	client, err := sr.NewClient(options...)
	if err != nil {
		return nil, err
	}

	forChecks := &Registry{config: c, client: client}
	forChecks.config.LookupOnly = true
	forChecks.config.Timeout = min(c.Timeout, checkTimeout)
	return &Registry{config: c, client: client, forChecks: forChecks}, nil
}

// retry repeats a request until it has a final response.
func retry[T any](r *Registry, request func(context.Context) (T, error)) (none T, _ error) {
	if time.Now().UnixMilli() < r.silentUntil.Load() {
		return none, ErrUnavailable
	}

	ctx, cancel := context.WithTimeout(context.Background(), r.config.Timeout)
	defer cancel()
	backoff := wait.Backoff{First: 20 * time.Millisecond, Longest: time.Second}
	for failures := 1; ; failures++ {
		result, err := request(ctx)
		switch response, responded := errors.AsType[*sr.ResponseError](err); {
		case responded && response.StatusCode == http.StatusUnauthorized:
			cancel()
		case err == nil, responded && response.StatusCode < 500 && response.StatusCode != http.StatusTooManyRequests:
			return result, err
		}
		if wait.Sleep(ctx, backoff.Delay(failures)) != nil {
			if r.forChecks == nil {
				r.silentUntil.Store(time.Now().Add(checkPause).UnixMilli())
			}
			return result, fmt.Errorf("%w: %w", ErrUnavailable, err)
		}
	}
}

// register returns the version of a subject that has a schema. It looks first, which needs fewer permissions.
func (r *Registry) register(subject string, s sr.Schema) (sr.SubjectSchema, error) {
	version, err := retry(r, func(ctx context.Context) (sr.SubjectSchema, error) {
		version, err := r.client.LookupSchema(ctx, subject, s)
		if response, ok := errors.AsType[*sr.ResponseError](err); !ok || response.StatusCode != http.StatusNotFound || r.config.LookupOnly {
			return version, err
		}
		return r.client.CreateSchema(ctx, subject, s)
	})
	if err != nil {
		return version, fmt.Errorf("subject %q: %w", subject, err)
	}
	return version, nil
}

// schemaOf returns the schema of a writer.
func (r *Registry) schemaOf(w writer) (sr.Schema, error) {
	path := "/schemas/ids/" + strconv.Itoa(w.id)
	found, err := retry(r, func(ctx context.Context) (found sr.SubjectSchema, err error) {
		if w.subject != "" {
			err = r.client.Do(sr.WithParams(ctx, sr.Subject(w.subject)), http.MethodGet, path, nil, &found)
			// Some registries take the subject as a condition.
			response, ok := errors.AsType[*sr.ResponseError](err)
			if !ok || response.StatusCode != http.StatusNotFound || contextOf(w.subject) != "" {
				return found, err
			}
		}
		err = r.client.Do(ctx, http.MethodGet, path, nil, &found)
		return found, err
	})
	return inOwnContext(found), err
}

// contextOf returns the prefix ":.CONTEXT:" of a subject, or "".
func contextOf(subject string) string {
	if !strings.HasPrefix(subject, ":.") {
		return ""
	}
	return subject[:strings.Index(subject[1:], ":")+2]
}

// inOwnContext returns a schema whose references name their context, which by default is that of its subject.
func inOwnContext(s sr.SubjectSchema) sr.Schema {
	for i, ref := range s.References {
		if contextOf(ref.Subject) == "" {
			s.References[i].Subject = contextOf(s.Subject) + ref.Subject
		}
	}
	return s.Schema
}

// visitReferences visits all that s references, each schema once and after its own references.
func (r *Registry) visitReferences(s sr.Schema, seen map[sr.SchemaReference]bool, visit func(name, text string) error) error {
	for _, ref := range s.References {
		if seen[ref] {
			continue
		}
		seen[ref] = true
		target, err := retry(r, func(ctx context.Context) (sr.SubjectSchema, error) {
			return r.client.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), ref.Subject, ref.Version)
		})
		if err == nil {
			err = r.visitReferences(inOwnContext(target), seen, visit)
		}
		if err == nil {
			err = visit(ref.Name, target.Schema.Schema)
		}
		if err != nil {
			return fmt.Errorf("reference %q: %w", ref.Name, err)
		}
	}
	return nil
}

func newSchema(format sr.SchemaType, text string, references []Reference) sr.Schema {
	s := sr.Schema{Type: format, Schema: textfile.TrimMark(text)}
	for _, ref := range references {
		s.References = append(s.References, sr.SchemaReference(ref))
	}
	return s
}
