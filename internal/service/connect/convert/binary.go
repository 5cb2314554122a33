// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"encoding/binary"
	"fmt"

	"gregor/connect"
)

type byteArray struct{}

func (byteArray) Decode(_ string, _ []connect.Header, b []byte) (connect.Data, error) {
	if b == nil {
		return connect.Data{Schema: optionalBytes}, nil
	}
	return connect.Data{Schema: optionalBytes, Value: b}, nil
}

func (byteArray) Encode(_ string, _ *[]connect.Header, d connect.Data) ([]byte, error) {
	b, ok := d.Value.([]byte)
	if !ok && d.Value != nil {
		return nil, fmt.Errorf("ByteArrayConverter writes only bytes, found %s", connect.TypeName(d.Value))
	}
	return b, nil
}

// fixedSize converts one number or boolean as Kafka's serializer for it does.
type fixedSize[T any] struct {
	name   string
	schema *connect.Schema
}

func fixedSizePlugin[T any](javaType string) connect.Plugin {
	var zero T
	f := fixedSize[T]{javaType + "Converter", &connect.Schema{Kind: connect.KindOf(zero), Optional: true}}
	return local("org.apache.kafka.connect.converters."+f.name, fmt.Sprintf("Reads and writes one %s as Kafka's %sSerializer does.", f.schema.Kind, javaType), stateless(f))
}

func (f fixedSize[T]) Decode(_ string, _ []connect.Header, b []byte) (connect.Data, error) {
	var v T
	switch {
	case b == nil:
		return connect.Data{Schema: f.schema}, nil
	case len(b) != binary.Size(v):
		return connect.Data{}, fmt.Errorf("%s reads %d bytes, found %d", f.name, binary.Size(v), len(b))
	case f.schema.Kind == connect.KindBool && b[0] > 1:
		return connect.Data{}, fmt.Errorf("%s reads the byte 0 or 1, found %d", f.name, b[0])
	}
	_, err := binary.Decode(b, binary.BigEndian, &v)
	return connect.Data{Schema: f.schema, Value: v}, err
}

func (f fixedSize[T]) Encode(_ string, _ *[]connect.Header, d connect.Data) ([]byte, error) {
	switch d.Value.(type) {
	case nil:
		return nil, nil
	case T:
		return binary.Append(nil, binary.BigEndian, d.Value)
	}
	return nil, fmt.Errorf("%s writes only %s, found %s", f.name, f.schema.Kind, connect.TypeName(d.Value))
}
