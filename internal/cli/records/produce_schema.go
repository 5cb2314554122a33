// SPDX-License-Identifier: Apache-2.0

package records

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/spf13/cobra"

	"gregor/internal/cli/schemas"
	"gregor/internal/schema"
	"gregor/internal/schema/registryclient"
)

// schemaFlags choose the schemas of gregor produce.
type schemaFlags struct {
	encode     bool
	reencode   bool
	key, value string // SUBJECT[:VERSION] or an id
	message    string
}

func (s *schemaFlags) add(cmd *cobra.Command, subjects cobra.CompletionFunc) {
	f := cmd.Flags()
	f.BoolVar(&s.encode, "encode", false, "encode JSON with the registry's schemas for the topic")
	f.BoolVar(&s.reencode, "reencode", false, "with --jsonl, encode keyDecoded and valueDecoded with the registry's schemas, in place of the bytes")
	f.StringVar(&s.key, "key-schema", "", "encode keys with this schema: SUBJECT, SUBJECT:VERSION or an id")
	f.StringVar(&s.value, "value-schema", "", "encode values with this schema: SUBJECT, SUBJECT:VERSION or an id")
	f.StringVar(&s.message, "message", "", "name of the values' Protobuf message; by default, the one that a value names, or else the first")
	_ = cmd.RegisterFlagCompletionFunc("key-schema", subjects)
	_ = cmd.RegisterFlagCompletionFunc("value-schema", subjects)
}

func (s *schemaFlags) configure(namesRegistry bool) error {
	s.encode = s.encode || s.reencode || (namesRegistry && s.key == "" && s.value == "")
	if s.message != "" && !s.encode && s.value == "" {
		return errors.New("--message needs --encode or --value-schema")
	}
	return nil
}

// findSchemas sets the encoder of the input. All its records use the same versions.
func (p *producer) findSchemas(ctx context.Context, topic string) error {
	s := p.schemas
	if !s.encode && s.key == "" && s.value == "" {
		p.input.useSchemas(nil, nil)
		return nil
	}
	registry, err := p.ClusterRegistry(ctx)
	if err != nil {
		return err
	}
	defer p.Env.NoticeIfSlow("waiting for the schema registry")()
	key, err := s.findKey(ctx, registry, topic)
	if err != nil {
		return schemas.ExplainRegistryError(err)
	}
	value, err := s.findValue(ctx, registry, topic)
	if err != nil {
		return schemas.ExplainRegistryError(err)
	}
	p.input.useSchemas(key, value)
	p.input.encoder.Reencode = s.reencode
	if s.message != "" {
		p.input.encoder.Message = value.Name(value.Indexes)
	}
	return nil
}

// useSchemas takes nil for keys or values without a schema.
func (f *inputFormat) useSchemas(key, value *registryclient.Value) {
	f.encodeValues = value != nil
	f.encoder.Schema = func(isKey bool) (*registryclient.Value, error) {
		if isKey {
			return key, nil
		}
		return value, nil
	}
}

// findKey returns nil if keys have no schema.
func (s schemaFlags) findKey(ctx context.Context, registry *registryclient.Client, topic string) (*registryclient.Value, error) {
	if s.key != "" {
		return findSchema(ctx, registry, s.key)
	}
	if !s.encode {
		return nil, nil
	}
	return findOptionalSchema(ctx, registry, topic+"-key")
}

// findOptionalSchema returns nil if the subject does not exist.
func findOptionalSchema(ctx context.Context, registry *registryclient.Client, subject string) (*registryclient.Value, error) {
	v, err := findSchema(ctx, registry, subject)
	if registryclient.IsNotFound(err) {
		return nil, nil
	}
	return v, err
}

// findValue returns nil if values have no schema.
func (s schemaFlags) findValue(ctx context.Context, registry *registryclient.Client, topic string) (*registryclient.Value, error) {
	name := s.value
	if name == "" && !s.encode {
		return nil, nil
	}
	if name == "" {
		name = topic + "-value"
	}
	v, err := findSchema(ctx, registry, name)
	if err != nil || s.message == "" {
		return v, err
	}

	message, err := v.MessageNamed(s.message)
	if err != nil {
		return nil, fmt.Errorf("--message: %w", err)
	}
	v.Indexes = schema.Indexes(message)
	return v, nil
}

// findSchema takes an id, or a subject with or without a version.
func findSchema(ctx context.Context, registry *registryclient.Client, name string) (v *registryclient.Value, err error) {
	v = &registryclient.Value{}
	if id, notNumber := strconv.Atoi(name); notNumber == nil {
		v.Registered, err = registry.ByID(ctx, id)
	} else {
		subject, version := schemas.SplitVersion(name)
		v.Registered, err = registry.Version(ctx, subject, version)
	}
	if registryclient.IsNotFound(err) {
		return nil, fmt.Errorf("there is no schema %s (%w). See gregor schema list, and gregor schema register SUBJECT FILE", name, err)
	}
	return v, err
}

func (p *producer) reportIgnoredDecoded() {
	if p.input.encoder.IgnoredDecoded {
		fmt.Fprintln(p.Env.Err, "warning: the fields keyDecoded and valueDecoded were ignored, with any edits, and the original bytes were used. "+
			"--reencode encodes those fields with the registry's schemas instead")
	}
}
