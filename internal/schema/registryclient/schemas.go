// SPDX-License-Identifier: Apache-2.0

package registryclient

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"uuid"

	"gregor/internal/schema"
)

// Latest is the version number of a subject's newest version.
const Latest = -1

const codeSchemaNotFound = 40403

const (
	latestLifetime  = 10 * time.Second
	missingLifetime = time.Second // of an unknown id, so that bad records do not cost a request each
	maxCacheSize    = 32 << 20    // bytes of schema text
)

// Registered is a schema of the registry. Subject and Version may be empty if it was found by its id.
type Registered struct {
	*schema.Schema
	ID      int
	Subject string
	Version int
}

// Encode converts JSON to the wire format.
func (r Registered) Encode(text []byte, indexes []int) ([]byte, error) {
	return r.EncodeDocument(schema.Document{JSON: text}, indexes)
}

// EncodeDocument is Encode that follows hints. The indexes apply unless the document names a message.
func (r Registered) EncodeDocument(d schema.Document, indexes []int) ([]byte, error) {
	payload, indexes, err := r.FromDocument(d, indexes)
	if err != nil {
		return nil, err
	}
	return append(r.AppendPrefix(make([]byte, 0, len(payload)+8), r.ID, indexes), payload...), nil
}

// Value is a record's key or value with its schema.
type Value struct {
	Registered
	Indexes []int
	Payload []byte
}

// JSON converts the payload.
func (v Value) JSON(style schema.Style) ([]byte, error) { return v.ToJSON(v.Payload, v.Indexes, style) }

// Document is JSON with what [schema.Schema.Render] tells about it.
func (v Value) Document(style schema.Style) (schema.Document, error) {
	return v.Render(v.Payload, v.Indexes, style, schema.MaxJSONSize)
}

// Split is [Client.SplitIn] without a subject.
func (c *Client) Split(ctx context.Context, data, header []byte) (Value, error) {
	return c.SplitIn(ctx, "", data, header)
}

// SplitIn finds the schema of data in the wire format, as [Client.ByIDIn] does. header is the value of the
// record's header [schema.HeaderName], or nil.
func (c *Client) SplitIn(ctx context.Context, subject string, data, header []byte) (v Value, err error) {
	envelope, err := schema.ReadEnvelope(data, header)
	if err != nil {
		return v, err
	}
	if v.Registered, err = c.byIdentifier(ctx, subject, envelope.Identifier); err != nil {
		return v, err
	}
	v.Indexes, v.Payload, err = envelope.Open(v.Schema)
	return v, err
}

// ByID returns the schema with an id in the default context, or in that of the registry's URL.
func (c *Client) ByID(ctx context.Context, id int) (Registered, error) { return c.ByIDIn(ctx, "", id) }

// ByIDIn returns the schema with an id. Each context has its own ids, so the registry is told the subject,
// and answers from the context in which that has the id. The subject may be empty, or lack the id.
func (c *Client) ByIDIn(ctx context.Context, subject string, id int) (Registered, error) {
	return c.byIdentifier(ctx, subject, schema.Identifier{ID: id})
}

func (c *Client) byIdentifier(ctx context.Context, subject string, id schema.Identifier) (Registered, error) {
	return c.cached(query{id: id, subject: subject}, func() (Registered, error) {
		get := func(path string) (Registered, error) {
			return c.fetch(ctx, http.MethodGet, path, nil, Entry{ID: id.ID})
		}
		if id.GUID != uuid.Nil() {
			return get("/schemas/guids/" + id.String())
		}
		path := "/schemas/ids/" + id.String()
		if subject == "" {
			return get(path)
		}
		found, err := get(path + "?subject=" + url.QueryEscape(subject))
		// Some registries take the subject as a condition.
		if refusal, ok := errors.AsType[*Error](err); ok && refusal.Code == codeSchemaNotFound && contextOf(subject) == "" {
			return get(path)
		}
		return found, err
	})
}

// contextOf returns the prefix ":.CONTEXT:" of a subject, or "".
func contextOf(subject string) string {
	if rest, ok := strings.CutPrefix(subject, ":."); ok {
		name, _, _ := strings.Cut(rest, ":")
		return ":." + name + ":"
	}
	return ""
}

// inContextOf returns the schema of a subject with references that name their context, which is that of
// the subject unless they have their own.
func inContextOf(subject string, src schema.Source) schema.Source {
	src.References = slices.Clone(src.References)
	for i, ref := range src.References {
		if contextOf(ref.Subject) == "" {
			src.References[i].Subject = contextOf(subject) + ref.Subject
		}
	}
	return src
}

// Version returns a version of a subject. [Latest] is cached for ten seconds.
func (c *Client) Version(ctx context.Context, subject string, version int) (Registered, error) {
	path := VersionPath(subject, version)
	return c.cached(query{path: path}, func() (Registered, error) { return c.fetch(ctx, http.MethodGet, path, nil, Entry{}) })
}

// Register adds a schema to a subject, unless it is there already.
func (c *Client) Register(ctx context.Context, subject string, src schema.Source, normalize bool) (Registered, error) {
	return c.post(ctx, subject, "/versions", src, normalize)
}

// Lookup finds a schema among the versions of a subject.
func (c *Client) Lookup(ctx context.Context, subject string, src schema.Source, normalize bool) (Registered, error) {
	return c.post(ctx, subject, "", src, normalize)
}

func (c *Client) post(ctx context.Context, subject, route string, src schema.Source, normalize bool) (Registered, error) {
	q := query{path: SubjectPath(subject) + route + "?normalize=" + strconv.FormatBool(normalize), format: src.Format, text: src.Text}
	if len(src.References) > 0 {
		q.references = fmt.Sprintf("%#v", src.References)
	}
	return c.cached(q, func() (Registered, error) {
		// Older registries respond only with the id.
		known := Entry{Subject: subject, Source: src}
		known.References = slices.Clone(src.References)
		return c.fetch(ctx, http.MethodPost, q.path, src, known)
	})
}

// SubjectPath returns the route of a subject.
func SubjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// VersionPath returns the route of a version.
func VersionPath(subject string, version int) string {
	if version == Latest {
		return SubjectPath(subject) + "/versions/latest"
	}
	return SubjectPath(subject) + "/versions/" + strconv.Itoa(version)
}

// Entry is a version of a subject in the REST API.
type Entry struct {
	Subject string `json:"subject,omitempty"`
	Version int    `json:"version,omitempty"`
	ID      int    `json:"id"`
	schema.Source
}

// fetch completes e with a response, and parses it.
func (c *Client) fetch(ctx context.Context, method, path string, in any, e Entry) (Registered, error) {
	if err := c.Do(ctx, method, path, in, &e); err != nil {
		return Registered{}, err
	}
	parsed, err := schema.Parse(inContextOf(e.Subject, e.Source), func(ref schema.Reference) (target schema.Source, err error) {
		err = c.Do(ctx, http.MethodGet, VersionPath(ref.Subject, ref.Version)+"?deleted=true", nil, &target)
		if IsNotFound(err) { // The caller must not conclude that the schema itself does not exist.
			return target, errors.New("the registry does not have it")
		}
		return inContextOf(ref.Subject, target), err
	})
	if err != nil {
		return Registered{}, fmt.Errorf("schema %d: %w", e.ID, err)
	}
	parsed.References = e.References
	return Registered{Schema: parsed, ID: e.ID, Subject: e.Subject, Version: e.Version}, nil
}

type query struct {
	id                     schema.Identifier
	format                 schema.Format
	path, text, references string
	subject                string // that goes with id
}

type answer struct {
	Registered
	err     error
	expires time.Time // zero: never
}

func (c *Client) cached(q query, fetch func() (Registered, error)) (Registered, error) {
	c.mu.RLock()
	a, ok := c.cache[q]
	c.mu.RUnlock()
	if ok && (a.expires.IsZero() || time.Now().Before(a.expires)) {
		return a.Registered, a.err
	}
	found, err := fetch()
	a = answer{Registered: found, err: err}
	switch {
	case q.path == "" && IsNotFound(err):
		a.expires = time.Now().Add(missingLifetime)
	case err != nil:
		return found, err
	case strings.HasSuffix(q.path, "/latest"):
		a.expires = time.Now().Add(latestLifetime)
	}
	c.remember(q, a)
	return found, err
}

// remember empties the cache when it is full; the schemas in use return with one request each.
func (c *Client) remember(q query, a answer) {
	size := 1024
	if a.err == nil {
		size += len(a.Text)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, replaces := c.cache[q]; !replaces {
		c.cacheSize += size
	}
	if c.cacheSize > maxCacheSize {
		c.cache, c.cacheSize = map[query]answer{}, size
	}
	c.cache[q] = a
}
