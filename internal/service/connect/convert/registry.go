// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/connect/cache"
	"gregor/internal/service/connect/catalog"
	"gregor/internal/service/connect/convert/values"
)

// A codec reads and writes the payloads of one registered schema.
type codec struct {
	decode func(payload []byte) (connect.Data, error)
	append func(dst []byte, d connect.Data) ([]byte, error)
	schema *connect.Schema // of the payloads; nil if Connect cannot express it
}

// forTimesOf returns a codec that converts the times in data of a schema to the units of the payloads.
func (c codec) forTimesOf(s *connect.Schema) codec {
	if !values.Finite(s) {
		return c
	}
	aligned, convert := values.AlignTimes(s, c.schema)
	if convert == nil {
		return c
	}
	write := c.append
	c.append = func(dst []byte, d connect.Data) ([]byte, error) {
		v, err := convert(d.Value)
		if err != nil {
			return nil, err
		}
		return write(dst, connect.Data{Schema: aligned, Value: v})
	}
	return c
}

// A mapping is what differs between the converters that use a registry.
type mapping struct {
	format   schema.Format
	describe func(*connect.Schema) (text, name string, err error)
	compile  func(r registryclient.Registered, indexes []int) (codec, error)
}

func (o Options) registryPlugin(class, doc string, create func(connect.Config) mapping, settings []connect.Setting) connect.Plugin {
	p := catalog.Plugin(class, doc, slices.Concat(o.registrySettings(), settings, []connect.Setting{recursiveSetting()})...)
	p.Validate = checkOtherSpellings
	p.Converter = func(c connect.Config, isKey bool) (_ connect.Converter, err error) {
		r := &registryConverter{mapping: create(c), ctx: cmp.Or(o.Context, context.Background()), config: c, isKey: isKey}
		for _, name := range []string{"schema.registry.ssl.keystore.location", "schema.registry.ssl.truststore.location"} {
			if !c.Has(name) {
				continue
			}
			if err := connect.AccessFrom(r.ctx).CheckCredential(c.String(name)); err != nil {
				return nil, connect.InvalidSetting(name, "%v", err)
			}
		}
		fallback := registryclient.Config{HTTP: o.HTTP, Dial: connect.AccessFrom(r.ctx).DialContext}
		if o.RegistryURL != "" {
			fallback.URLs = []string{o.RegistryURL}
		}
		if r.client, err = registryclient.FromProperties(c, fallback); err != nil {
			return nil, connect.InvalidSetting("schema.registry.url", "%v", err)
		}
		strategy := c.String("value.subject.name.strategy")
		if isKey {
			strategy = c.String("key.subject.name.strategy")
		}
		r.strategy, err = schema.ParseStrategy(strategy)
		return r, err
	}
	return p
}

// usesGivenSchema reports whether records are written with a schema that was not derived from theirs.
func usesGivenSchema(c connect.Config) bool {
	return !c.Bool("auto.register.schemas") && (c.Bool("use.latest.version") || c.Int("use.schema.id") >= 0)
}

type registryConverter struct {
	mapping
	ctx      context.Context
	config   connect.Config
	client   *registryclient.Client
	strategy schema.Strategy
	isKey    bool
	readers  cache.Map[readerKey, codec]
	writers  cache.Map[writerKey, *writer]
	subjects cache.Map[string, string] // by topic
	slab     slab
}

type readerKey struct {
	topic   string
	schema  *schema.Schema
	message string // in a Protobuf file
}

type writerKey struct {
	topic  string
	schema *connect.Schema
}

// A writer is the outcome of asking the registry. A refusal is kept for a moment, so that not every record asks again.
type writer struct {
	codec
	prefix  []byte
	err     error
	expires time.Time // zero: never
}

func classify(err error) error {
	if registryclient.IsRetriable(err) {
		return connect.Retriable(err)
	}
	return err
}

func (r *registryConverter) Decode(topic string, headers []connect.Header, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{}, nil
	}
	var id []byte
	for _, h := range headers {
		if h.Key == schema.HeaderName(r.isKey) {
			id, _ = h.Data.Value.([]byte)
		}
	}
	v, err := r.client.SplitIn(r.ctx, r.subjectOf(topic), b, id)
	if errors.Is(err, schema.ErrNoID) {
		return connect.Data{}, fmt.Errorf("%w; plain JSON needs JsonConverter, and text StringConverter", err)
	}
	if err != nil {
		return connect.Data{}, classify(err)
	}
	key := readerKey{topic: topic, schema: v.Schema}
	if len(v.Indexes) > 0 {
		key.message = v.Name(v.Indexes)
	}
	c, err := r.readers.Get(key, func(readerKey) (codec, error) { return r.newReader(topic, v) })
	if err != nil {
		return connect.Data{}, classify(err)
	}
	return c.decode(v.Payload)
}

// subjectOf returns the subject of a topic, or "" if that depends on the record.
func (r *registryConverter) subjectOf(topic string) string {
	if r.strategy != schema.TopicName {
		return ""
	}
	subject, _ := r.subjects.Get(topic, func(topic string) (string, error) { return r.strategy.Subject(topic, r.isKey, ""), nil })
	return subject
}

// newReader gives the Connect schema the version that it has in the topic's subject, if it is there.
func (r *registryConverter) newReader(topic string, v registryclient.Value) (codec, error) {
	subject := r.strategy.Subject(topic, r.isKey, v.Name(v.Indexes))
	if v.Version > 0 && (v.Subject == subject || strings.HasSuffix(v.Subject, ":"+subject)) {
		return r.newCodec(v.Registered, v.Indexes)
	}
	found, err := r.client.Lookup(r.ctx, subject, v.Source, false)
	if registryclient.IsRetriable(err) {
		return codec{}, err
	}
	v.Version = found.Version
	return r.newCodec(v.Registered, v.Indexes)
}

func (r *registryConverter) newCodec(s registryclient.Registered, indexes []int) (codec, error) {
	if format := cmp.Or(s.Format, schema.Avro); format != r.format {
		return codec{}, fmt.Errorf("schema %d is of type %s, but the converter is for %s", s.ID, format, r.format)
	}

	c, err := r.compile(s, indexes)
	if err != nil {
		return c, err
	}
	return c, checkSumTypes(r.config, c.schema)
}

func (r *registryConverter) Encode(topic string, headers *[]connect.Header, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	if values.HasJSONFields(d.Schema) {
		d = connect.Data{Value: WithoutSchema(d)}
	}
	key := writerKey{topic, d.Schema}
	w, _ := r.writers.Get(key, func(key writerKey) (*writer, error) { return r.newWriter(key), nil })
	if !w.expires.IsZero() && time.Now().After(w.expires) {
		*w = *r.newWriter(key)
	}
	if w.err != nil {
		return nil, classify(w.err)
	}
	// A reader would prefer an id that the record brought along in a header to the one written here.
	stale := func(h connect.Header) bool { return h.Key == schema.HeaderName(r.isKey) }
	if headers != nil && slices.ContainsFunc(*headers, stale) {
		*headers = slices.DeleteFunc(slices.Clone(*headers), stale)
	}
	return r.slab.keep(w.append(append(r.slab.next(), w.prefix...), d))
}

// The times after which the registry is asked again.
const (
	refusalLifetime     = 200 * time.Millisecond
	givenSchemaLifetime = 10 * time.Second
)

func refusedWriter(err error) *writer {
	return &writer{err: err, expires: time.Now().Add(refusalLifetime)}
}

func (r *registryConverter) newWriter(key writerKey) *writer {
	s, err := r.schemaFor(key)
	if err != nil {
		return refusedWriter(err)
	}
	indexes := messageIndexes(s.Schema, key.schema)
	c, err := r.newCodec(s, indexes)
	if err != nil {
		return refusedWriter(err)
	}
	w := &writer{codec: c, prefix: s.AppendPrefix(nil, s.ID, indexes)}
	if usesGivenSchema(r.config) {
		w.codec = c.forTimesOf(key.schema)
		w.expires = time.Now().Add(givenSchemaLifetime)
	}
	return w
}

func (r *registryConverter) schemaFor(key writerKey) (s registryclient.Registered, err error) {
	text, name, err := r.describe(key.schema)
	subject := r.strategy.Subject(key.topic, r.isKey, name)
	given := usesGivenSchema(r.config)
	source := schema.Source{Format: r.format, Text: text}
	normalize := r.config.Bool("normalize.schemas")
	switch {
	case given && r.config.Int("use.schema.id") >= 0:
		return r.client.ByIDIn(r.ctx, r.subjectOf(key.topic), r.config.Int("use.schema.id"))
	case err != nil && !given:
		return s, err
	case name == "" && r.strategy != schema.TopicName:
		return s, errors.New("the subject name strategy needs a struct with a name; SetSchemaMetadata gives it one")
	case given:
		s, err = r.client.Version(r.ctx, subject, registryclient.Latest)
	case r.config.Bool("auto.register.schemas"):
		s, err = r.client.Register(r.ctx, subject, source, normalize)
	default:
		s, err = r.client.Lookup(r.ctx, subject, source, normalize)
	}
	if err != nil {
		err = fmt.Errorf("subject %s: %w", subject, err)
	}
	return s, err
}
