// SPDX-License-Identifier: Apache-2.0

package records

import (
	"encoding/hex"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/service/recordtext"
)

const formatFields = `%t topic, %p partition, %o offset, %T time, %d time in milliseconds, %k key, %v or %s value,` + "\n" +
	`%K size of the key, %V or %S size of the value, %h headers, %%, \n, \r, \t and \\`

// recordFormat is a parsed --format.
type recordFormat []formatPart

// formatPart is a field, named by its letter, or else text.
type formatPart struct {
	field byte
	text  string
}

var formatEscapes = map[string]string{`\n`: "\n", `\r`: "\r", `\t`: "\t", `\\`: `\`, "%%": "%"}

// formatNames are meant as the name of a format, and would be printed in the place of each record.
var formatNames = []string{"json", "jsonl", "ndjson", "hex", "base64", "text", "raw", "csv", "yaml", "avro", "protobuf"}

// parseFormat keeps a % or \ that begins no code as text. It warns if a letter follows, which was probably meant as one.
func parseFormat(format string, warnings io.Writer) (recordFormat, error) {
	if slices.Contains(formatNames, strings.ToLower(format)) {
		return nil, fmt.Errorf(`--format %q has no field such as %%v; for JSON use --json or --jsonl, and for hex --value-format`, format)
	}

	var parts recordFormat
	for rest := format; rest != ""; {
		special := strings.IndexAny(rest, `%\`)
		if special < 0 {
			return append(parts, formatPart{text: rest}), nil
		}
		if special > 0 {
			parts = append(parts, formatPart{text: rest[:special]})
		}
		code := rest[special:min(special+2, len(rest))]
		switch {
		case formatEscapes[code] != "":
			parts = append(parts, formatPart{text: formatEscapes[code]})
		case len(code) == 2 && code[0] == '%' && strings.IndexByte("tpoTdkvsKVSh", code[1]) >= 0:
			parts = append(parts, formatPart{field: code[1]})
		default:
			if last := code[len(code)-1]; last < unicode.MaxASCII && unicode.IsLetter(rune(last)) {
				fmt.Fprintf(warnings, "warning: --format has the unknown code %s, which is printed as it is\n", code)
			}
			code = code[:1]
			parts = append(parts, formatPart{text: code})
		}
		rest = rest[special+len(code):]
	}
	return parts, nil
}

// appendRecord decodes only the parts that it prints.
func (f recordFormat) appendRecord(out []byte, r *kgo.Record, d *recordtext.Decoder) []byte {
	for _, part := range f {
		switch part.field {
		case 't':
			out = append(out, r.Topic...)
		case 'p':
			out = strconv.AppendInt(out, int64(r.Partition), 10)
		case 'o':
			out = strconv.AppendInt(out, r.Offset, 10)
		case 'T':
			out = r.Timestamp.UTC().AppendFormat(out, time.RFC3339Nano)
		case 'd':
			out = strconv.AppendInt(out, r.Timestamp.UnixMilli(), 10)
		case 'k':
			out = appendData(out, r, true, d)
		case 'v', 's':
			out = appendData(out, r, false, d)
		case 'K':
			out = appendSize(out, r.Key)
		case 'V', 'S':
			out = appendSize(out, r.Value)
		case 'h':
			out = appendHeaders(out, r.Headers)
		default:
			out = append(out, part.text...)
		}
	}
	return out
}

// appendData spares plain records the decoder, whose large results cost more than printing a short line.
func appendData(out []byte, r *kgo.Record, isKey bool, d *recordtext.Decoder) []byte {
	raw, format := r.Value, d.ValueFormat
	if isKey {
		raw, format = r.Key, d.KeyFormat
	}
	if format == recordtext.Auto && d.Split == nil {
		return append(out, raw...)
	}

	data := d.Convert(r, isKey)
	if data.Format == recordtext.Hex {
		return hex.AppendEncode(out, data.Bytes)
	}
	return append(out, data.Bytes...)
}

// appendSize gives null the size -1, which tells a tombstone from an empty value.
func appendSize(out, data []byte) []byte {
	if data == nil {
		return append(out, "-1"...)
	}
	return strconv.AppendInt(out, int64(len(data)), 10)
}

func appendHeaders(out []byte, headers []kgo.RecordHeader) []byte {
	for i, h := range headers {
		if i > 0 {
			out = append(out, ',')
		}
		out = append(out, h.Key...)
		out = append(out, '=')
		out = append(out, h.Value...)
	}
	return out
}
