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
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/jsontext"
)

// MayLookUpKey tells whether the filter has a key whose bytes follow from its text.
//
// A mask always needs a scan. Match would hide the records of a masked key, but the time, the bytes and the progress of a look-up
// would still tell whether the key exists.
func (f *Filter) MayLookUpKey() bool {
	return len(f.key) > 0 && f.Mask == nil && f.Internal == nil && slices.Contains([]Format{Auto, Text, Hex, Integer}, f.KeyFormat)
}

// TakeKeyLiterally stops the filter from reading a topic's keys as JSON. In a conditional topic, ann and "ann" are two entities, and
// the offset of one is no condition for the other.
func (f *Filter) TakeKeyLiterally(topic string) { f.literalIn = append(f.literalIn, topic) }

// KeyForms returns the bytes that the filter's key may stand for, to look them up in an index: the text itself, the text as a JSON
// string, the bytes of hex digits, and an integer in the chosen format. The result is nil if the topic must be scanned.
//
// The forms are complete if no other bytes can match. JSON and schemas have too many spellings of a key to list them all.
func (f *Filter) KeyForms(topic string) (forms [][]byte, complete bool) {
	if !f.MayLookUpKey() {
		return nil, false
	}
	readsSchemas := f.Split != nil && f.KeyFormat == Auto
	return f.formsOf(f.key, topic), !readsSchemas && !f.readsJSON(topic)
}

func (f *Filter) readsJSON(topic string) bool {
	return f.KeyFormat != Text && f.KeyFormat != Hex && !slices.Contains(f.literalIn, topic)
}

// DescribeForms lists the result of KeyForms for a message.
func DescribeForms(forms [][]byte) string {
	const shownBytes = 60
	var names []string
	for _, form := range forms {
		d := Data{Bytes: form}.textOrHex()
		name, truncated := d.Show(shownBytes)
		if d.Format == Hex {
			name = "hex " + name
		}
		if truncated {
			name += "…"
		}
		names = append(names, name)
	}
	return strings.Join(names, " or ")
}

// FoundByForms tells whether a look-up would find the record by its key as that is displayed. It would not find a key with a
// schema, for example, or JSON with white space around it.
func (f *Filter) FoundByForms(r *kgo.Record) bool {
	if len(r.Key) == 0 {
		return true
	}
	shown := f.convert(r, true, bare)
	if !f.readsJSON(r.Topic) && shown.Schema == nil {
		return true
	}

	shown = shown.detect()
	text := []byte(shown.String())
	if shown.IsJSON && text[0] == '"' {
		text = jsontext.Unquote(text)
	}
	isStored := func(form []byte) bool { return bytes.Equal(form, r.Key) }
	return shown.Problem == nil && slices.ContainsFunc(f.formsOf(text, r.Topic), isStored)
}

func (f *Filter) formsOf(text []byte, topic string) [][]byte {
	forms := [][]byte{text}
	if f.KeyFormat == Text {
		return forms
	}
	if f.readsJSON(topic) {
		forms = append(forms, jsonStrings(string(text))...)
	}
	if f.KeyFormat == Integer {
		forms = append(forms, integers(string(text))...)
	}

	if decoded, err := hex.DecodeString(string(text)); err == nil && (f.KeyFormat == Hex || !isText(decoded)) {
		forms = append(forms, decoded)
	}
	slices.SortFunc(forms[1:], bytes.Compare)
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
