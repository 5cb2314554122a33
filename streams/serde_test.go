// SPDX-License-Identifier: Apache-2.0

package streams_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"gregor/streams"
	"gregor/streams/streamstest"
)

func expectEncoding[T any](t *testing.T, v T, want string) {
	t.Helper()
	expectSerde(t, streams.Default[T](), v, want)
}

func expectSerde[T any](t *testing.T, s streams.Serde[T], v T, want string) {
	t.Helper()
	b, appendErr := s.Append([]byte("prefix"), v)
	back, decodeErr := s.Decode([]byte(want))
	expectEqual(t, errors.Join(appendErr, decodeErr), nil)
	expectEqual(t, string(b), "prefix"+want)
	expectEqual(t, back, v)
}

func TestDefaultSerdes(t *testing.T) {
	type id string
	type link struct{ URL string }
	expectEncoding(t, "größe", "größe")
	expectEncoding(t, id("x"), "x")
	expectEncoding(t, new(id("x")), "x")
	expectEncoding(t, []byte{0, 1}, "\x00\x01")
	expectEncoding(t, json.RawMessage("{}"), "{}")
	expectEncoding(t, true, "\x01")
	expectEncoding(t, int16(-2), "\xff\xfe")
	expectEncoding(t, new(int32(258)), "\x00\x00\x01\x02")
	expectEncoding(t, 1, "\x00\x00\x00\x00\x00\x00\x00\x01")
	expectEncoding(t, float32(1), "\x3f\x80\x00\x00")
	expectEncoding(t, -2.0, "\xc0\x00\x00\x00\x00\x00\x00\x00")
	expectEncoding(t, &link{"?a&b"}, `{"URL":"?a&b"}`)
	_, err := streams.Int64().Decode([]byte("42"))
	expectError(t, err, "expected 8 bytes")
}

func TestWindowedSerde(t *testing.T) {
	const one, three = "\x00\x00\x00\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x00\x00\x00\x03"
	key := streams.Windowed[string]{Key: "k", Start: time.UnixMilli(1).UTC(), End: time.UnixMilli(3).UTC()}
	for encoded, window := range map[string]streams.Window{
		"k" + one: streams.Tumbling(2 * time.Millisecond), "k" + three + one: streams.Sessions(time.Hour),
	} {
		s := streams.WindowedSerde(streams.String(), window)
		expectSerde(t, s, key, encoded)
		_, err := s.Decode([]byte(encoded[2:]))
		expectError(t, err, "a windowed key has at least")
	}
}

// labelled writes its topic before each value.
type labelled string

func (labelled) At(topic string, key bool) streams.Serde[string] {
	if key {
		return streams.String()
	}
	return labelled(topic + ":")
}

func (l labelled) Append(dst []byte, v string) ([]byte, error) {
	return append(dst, string(l)+v...), nil
}
func (l labelled) Decode(b []byte) (string, error) {
	return strings.TrimPrefix(string(b), string(l)), nil
}

func TestSerdesAreInheritedAndToldTheirTopics(t *testing.T) {
	topology := streams.New("app")
	streams.Use[string](topology, labelled(""))
	streams.TableFrom[string, *string](topology, "in", "s").ToStream().To("out")
	streams.From[string, int64](topology, "numbers", countAsText).GroupByKey().Reduce("sums", func(a, b int64) int64 { return a + b })
	d := streamstest.New(t, topology)
	streamstest.Topic[string, *string](d, "in").Send("a", new("x"))
	expectText(t, d, "out", "a=out:x")
	expectText(t, d, "app-s-changelog", "a=app-s-changelog:x")
	pipeText(d, "numbers", "a=40 a=2")
	expectText(t, d, "app-sums-changelog", "a=40 a=42")
	streams.Use(topology, streams.Int64())
	expectError(t, topology.Err(), "before the first source")
}
