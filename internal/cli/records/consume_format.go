// SPDX-License-Identifier: Apache-2.0

package records

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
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

func parseFormat(format string) (recordFormat, error) {
	// A word such as json is meant as the name of a format, and would be printed once for each record.
	if !strings.ContainsAny(format, "%\\\n") {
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
		rest = rest[special+len(code):]
		switch {
		case formatEscapes[code] != "":
			parts = append(parts, formatPart{text: formatEscapes[code]})
		case len(code) == 2 && code[0] == '%' && strings.IndexByte("tpoTdkvsKVSh", code[1]) >= 0:
			parts = append(parts, formatPart{field: code[1]})
		default:
			return nil, fmt.Errorf("--format has the unknown code %s. It knows\n%s", command.EscapeControls(code), formatFields)
		}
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
			out = appendData(out, d.Convert(r, true))
		case 'v', 's':
			out = appendData(out, d.Convert(r, false))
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

func appendData(out []byte, d recordtext.Data) []byte {
	if d.Format == recordtext.Hex {
		return hex.AppendEncode(out, d.Bytes)
	}
	return append(out, d.Bytes...)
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
