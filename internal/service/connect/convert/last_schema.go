// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"errors"

	"gregor/connect"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
)

// KeepsOptional reports whether a converter reads back which fields were optional when it wrote them.
func KeepsOptional(c connect.Converter) bool {
	switch c := c.(type) {
	case *jsonConverter:
		return c.withSchemas && c.schema == nil
	case *registryConverter:
		return c.format != schema.Protobuf
	}
	return false
}

// LastSchema returns the schema of the last key or value of a topic, or without one the latest that is registered for the
// topic. It is nil if neither can be read, or unless [KeepsOptional]. It fails only if a later attempt may know more.
func LastSchema(c connect.Converter, topic string, last []byte) (*connect.Schema, error) {
	if !KeepsOptional(c) {
		return nil, nil
	}

	d, err := c.Decode(topic, nil, last)
	if errors.As(err, new(*connect.RetriableError)) {
		return nil, err
	}

	if r, ok := c.(*registryConverter); ok && d.Schema == nil && r.subjectOf(topic) != "" {
		return r.latestSchema(r.subjectOf(topic))
	}
	return d.Schema, nil
}

func (r *registryConverter) latestSchema(subject string) (*connect.Schema, error) {
	registered, err := r.client.Version(r.ctx, subject, registryclient.Latest)
	if registryclient.IsRetriable(err) {
		return nil, connect.Retriable(err)
	}

	var c codec
	if err == nil {
		c, _ = r.newCodec(registered, nil) // A schema of another format is no evidence.
	}
	return c.schema, nil
}
