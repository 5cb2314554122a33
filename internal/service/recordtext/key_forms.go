// SPDX-License-Identifier: Apache-2.0

package recordtext

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
)

// KeyForms returns the bytes that the filter's key may stand for, to look them up in an index: the text itself, the text as a JSON
// string, the bytes of hex digits, and an integer in the chosen format. The result is nil if the topic must be scanned.
//
// A mask always needs a scan. Match would hide the records of a masked key, but the time, the bytes and the progress of a look-up
// would still tell whether the key exists.
func (f *Filter) KeyForms() [][]byte {
	if len(f.key) == 0 || f.Mask != nil || f.Internal != nil {
		return nil
	}
	return keyForms(f.key, f.KeyFormat)
}

// FoundByForms tells whether a look-up would find the record by its key as that is displayed. It would not find a key with a
// schema, for example, or JSON with white space around it.
func (f *Filter) FoundByForms(r *kgo.Record) bool {
	if len(r.Key) == 0 {
		return true
	}
	shown := f.convert(r, true, bare).detect()
	text := []byte(shown.String())
	if shown.IsJSON && text[0] == '"' {
		text = jsontext.Unquote(text)
	}
	isStored := func(form []byte) bool { return bytes.Equal(form, r.Key) }
	return shown.Problem == nil && slices.ContainsFunc(keyForms(text, f.KeyFormat), isStored)
}

func keyForms(text []byte, format Format) [][]byte {
	forms := [][]byte{text}
	switch format {
	case Text:
		return forms
	case Hex:
	case Auto:
		forms = append(forms, jsonStrings(string(text))...)
	case Integer:
		forms = slices.Concat(forms, jsonStrings(string(text)), integers(string(text)))
	default:
		return nil
	}

	if decoded, err := hex.DecodeString(string(text)); err == nil && (format == Hex || !isText(decoded)) {
		forms = append(forms, decoded)
	}
	slices.SortFunc(forms, bytes.Compare)
	return slices.CompactFunc(forms, bytes.Equal)
}

// jsonStrings returns a text with the escapes of the usual JSON encoders: only the necessary escapes, also those for HTML,
// also those for all characters beyond ASCII, and then also those for slashes.
func jsonStrings(text string) [][]byte {
	var buffer bytes.Buffer
	encoder := json.NewEncoder(&buffer)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // Every string can be encoded.
	plain := bytes.TrimSpace(buffer.Bytes())
	forHTML, _ := json.Marshal(text)

	var ascii []byte
	for _, unit := range utf16.Encode(bytes.Runes(plain)) {
		if unit < utf8.RuneSelf {
			ascii = append(ascii, byte(unit))
		} else {
			ascii = fmt.Appendf(ascii, `\u%04x`, unit)
		}
	}
	return [][]byte{plain, forHTML, ascii, bytes.ReplaceAll(ascii, []byte("/"), []byte(`\/`))}
}

// integers returns a number as Java's serializers of short, int and long write it.
func integers(text string) (forms [][]byte) {
	for _, size := range []int{2, 4, 8} {
		if n, err := strconv.ParseInt(text, 10, 8*size); err == nil {
			forms = append(forms, binary.BigEndian.AppendUint64(nil, uint64(n))[8-size:])
		}
	}
	return forms
}
