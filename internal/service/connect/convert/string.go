// SPDX-License-Identifier: Apache-2.0

package convert

import (
	"fmt"
	"strings"
	"unicode/utf8"
	"unsafe"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"

	"gregor/connect"
	"gregor/internal/base/textfile"
	"gregor/internal/service/connect/convert/jsondata"
	"gregor/internal/service/connect/convert/values"
)

var (
	optionalString = &connect.Schema{Kind: connect.KindString, Optional: true}
	optionalBytes  = &connect.Schema{Kind: connect.KindBytes, Optional: true}
)

func stringPlugin() connect.Plugin {
	return local(StringClass, "Reads text, and writes any value as text.", newString,
		connect.Setting{Name: "converter.encoding", Default: "UTF-8", Doc: "The character set: UTF-8, UTF-16, or one with a byte for each character."})
}

type stringConverter struct {
	encoding encoding.Encoding // nil for UTF-8
}

func newString(c connect.Config) (connect.Converter, error) {
	// Stored connectors may have a name such as latin15, which stands for ISO-8859-15.
	name := strings.Replace(strings.ToLower(c.String("converter.encoding")), "latin1", "iso-8859-1", 1)
	if e, found := textfile.Charset(name); found {
		return stringConverter{e}, nil
	}
	return nil, connect.InvalidSetting("converter.encoding", "%q is not UTF-8, UTF-16 or a single-byte character set such as ISO-8859-1 or windows-1252", c.String("converter.encoding"))
}

func (s stringConverter) Decode(_ string, _ []connect.Header, b []byte) (_ connect.Data, err error) {
	switch {
	case b == nil:
		return connect.Data{Schema: optionalString}, nil
	case s.encoding != nil:
		b, err = s.encoding.NewDecoder().Bytes(b)
	case !utf8.Valid(b):
		b, err = unicode.UTF8.NewDecoder().Bytes(b)
	}
	return connect.Data{Schema: optionalString, Value: string(b)}, err
}

// Encode returns a string's own bytes, which must not be modified.
//
// Differs from Kafka: a character that the encoding lacks is an error, not "?".
func (s stringConverter) Encode(_ string, _ *[]connect.Header, d connect.Data) (b []byte, err error) {
	if text, _ := d.Value.(string); text != "" {
		b = unsafe.Slice(unsafe.StringData(text), len(text))
	} else if d.Value != nil {
		b = values.AppendText([]byte{}, d.Value)
	}
	if s.encoding != nil && len(b) > 0 {
		if b, err = s.encoding.NewEncoder().Bytes(b); err != nil {
			return nil, fmt.Errorf("the text cannot be written in %v: %w", s.encoding, err)
		}
	}
	return b, nil
}

type simpleHeader struct{}

// Differs from Kafka: a header that is not UTF-8 is kept as bytes.
func (simpleHeader) Decode(_ string, _ []connect.Header, b []byte) (connect.Data, error) {
	switch {
	case b == nil:
		return connect.Data{}, nil
	case !utf8.Valid(b):
		return connect.Data{Schema: optionalBytes, Value: b}, nil
	}
	return jsondata.Guess(string(b)), nil
}

func (simpleHeader) Encode(_ string, _ *[]connect.Header, d connect.Data) ([]byte, error) {
	if d.Value == nil {
		return nil, nil
	}
	return []byte(values.Literal(d.Value)), nil
}
