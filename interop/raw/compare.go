// SPDX-License-Identifier: Apache-2.0

package raw

import (
	"encoding/base64"
	"fmt"
	"net"
	"reflect"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Difference is a field in which the brokers' answers differ.
type Difference struct {
	API     kmsg.Key
	Version int16
	// Path is where it stands, without what tells elements apart: Topics.Partitions.ErrorCode.
	// It is empty where one broker closed the connection.
	Path          string
	Kafka, Gregor string // the values; absent or closed where there is none

	Request string // what was asked

	full string // the path with the names of the elements
}

func (d Difference) String() string {
	return fmt.Sprintf("%s v%d %s: Kafka %s, Gregor %s, asked %s", d.API.Name(), d.Version, d.full, d.Kafka, d.Gregor, d.Request)
}

// Kind tells which differences are alike: the same field, and for short values the same values.
func (d Difference) Kind() string {
	x, y := d.Kafka, d.Gregor
	if len(x) > 12 && d.Path != "" {
		x = "…"
	}
	if len(y) > 12 && d.Path != "" {
		y = "…"
	}
	return d.API.Name() + " " + d.Path + " " + x + " " + y
}

const (
	filled = "an array with elements"
	absent = "absent"
	closed = "closes the connection"
)

// comparison knows which ids of the two brokers mean the same.
type comparison struct {
	same, back map[string]string
}

func newComparison() *comparison {
	return &comparison{same: map[string]string{}, back: map[string]string{}}
}

// leaf is one value of an answer.
type leaf struct {
	path, full, name string
	text             string
}

// answers compares two answers to one request.
func (c *comparison) answers(f frame, kafka, gregor *Broker, a, b answer) []Difference {
	differ := func(path, full, x, y string) Difference {
		return Difference{API: kmsg.Key(f.key), Version: f.version, Path: path, Kafka: x, Gregor: y, Request: f.text, full: full}
	}
	if a.resp == nil || b.resp == nil || reflect.TypeOf(a.resp) != reflect.TypeOf(b.resp) {
		if x, y := a.outcome(), b.outcome(); x != y {
			return []Difference{differ("", "", x, y)}
		}
		return nil
	}
	var out []Difference
	if a.extra != b.extra {
		out = append(out, differ("", "bytes behind the answer", strconv.Itoa(a.extra), strconv.Itoa(b.extra)))
	}
	if x, y := a.resp.GetVersion(), b.resp.GetVersion(); x != y {
		return append(out, differ("", "version", fmt.Sprint(x), fmt.Sprint(y)))
	}
	x, y := leaves(kafka, a.resp), leaves(gregor, b.resp)
	theirs := map[string]leaf{}
	for _, l := range y {
		theirs[l.full] = l
	}
	missing := "" // an element is told once, not each of its fields
	for _, l := range x {
		o, ok := theirs[l.full]
		delete(theirs, l.full)
		switch {
		case within(l.full, missing) || l.text == filled:
		case !ok:
			missing = l.full
			out = append(out, differ(l.path, l.full, l.text, absent))
		case o.text == filled: // its elements are told
		case !c.equal(l, o):
			out = append(out, differ(l.path, l.full, l.text, o.text))
		}
	}
	missing = ""
	for _, l := range y {
		if _, ok := theirs[l.full]; ok && !within(l.full, missing) && l.text != filled {
			missing = l.full
			out = append(out, differ(l.path, l.full, absent, l.text))
		}
	}
	return out
}

// within says whether a value is part of an element.
func within(full, element string) bool {
	rest, ok := strings.CutPrefix(full, element)
	return ok && element != "" && (rest[:min(1, len(rest))] == "." || rest[:min(1, len(rest))] == "[")
}

func (a answer) outcome() string {
	switch {
	case a.closed:
		return closed
	case a.err != nil:
		return a.err.Error()
	case a.resp == nil:
		return "nothing"
	default:
		return "answers"
	}
}

// ids are a UUID as Java prints it, also behind a client's id, or as Kafka does.
var ids = regexp.MustCompile(`(raw-)?[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}|\b[A-Za-z0-9_-]{22}\b`)

// equal says whether two values mean the same. An id that both tell for the
// first time at the same place is the same from then on.
func (c *comparison) equal(a, b leaf) bool {
	if a.text == b.text {
		return true
	}
	switch a.name {
	case "ProducerID", "SessionID", "FetchSession":
		return c.pair(a.name+a.text, b.name+b.text)
	}
	x, y := ids.FindAllString(a.text, -1), ids.FindAllString(b.text, -1)
	if len(x) == 0 || len(x) != len(y) || ids.ReplaceAllString(a.text, "") != ids.ReplaceAllString(b.text, "") {
		return false
	}
	for i := range x {
		if !c.pair(x[i], y[i]) {
			return false
		}
	}
	return true
}

func (c *comparison) pair(a, b string) bool {
	x, known := c.same[a]
	y, taken := c.back[b]
	if known || taken {
		return x == b && y == a
	}
	c.same[a], c.back[b] = b, a
	return true
}

// leaves lists all values of a response.
func leaves(b *Broker, resp kmsg.Response) []leaf {
	var out []leaf
	b.walk(reflect.ValueOf(resp).Elem(), leaf{}, &out)
	return out
}

func (b *Broker) walk(v reflect.Value, at leaf, out *[]leaf) {
	switch v.Kind() {
	case reflect.Pointer:
		if v.IsNil() {
			at.text = "null"
			*out = append(*out, at)
			return
		}
		b.walk(v.Elem(), at, out)
	case reflect.Struct:
		t := v.Type()
		if t == reflect.TypeFor[kmsg.Tags]() {
			at.text = fmt.Sprint(v.Addr().Interface().(*kmsg.Tags).Len())
			*out = append(*out, at)
			return
		}
		for i := range t.NumField() {
			if f := t.Field(i); f.IsExported() && f.Name != "Version" {
				b.walk(v.Field(i), leaf{path: join(at.path, f.Name), full: join(at.full, f.Name), name: f.Name}, out)
			}
		}
	case reflect.Slice:
		if v.Type().Elem().Kind() == reflect.Uint8 {
			at.text = fmt.Sprintf("%x", v.Bytes())
			if v.IsNil() {
				at.text = "null"
			}
			*out = append(*out, at)
			return
		}
		if v.IsNil() {
			at.text = "null"
			*out = append(*out, at)
			return
		}
		at.text = "[]"
		if v.Len() > 0 {
			at.text = filled
		}
		*out = append(*out, at)
		seen := map[string]int{}
		for i := range v.Len() {
			key := b.identity(v.Index(i))
			seen[key]++
			if n := seen[key]; n > 1 {
				key += "#" + strconv.Itoa(n)
			}
			element := leaf{path: at.path, full: at.full + "[" + key + "]", name: at.name, text: "present"}
			if v.Index(i).Kind() == reflect.Struct {
				*out = append(*out, element)
			}
			b.walk(v.Index(i), element, out)
		}
	default:
		at.text = b.text(at.name, v)
		*out = append(*out, at)
	}
}

func join(path, name string) string {
	if path == "" {
		return name
	}
	return path + "." + name
}

// identifying are fields that tell the elements of an array apart. Brokers may
// list elements in any order.
var identifying = []string{
	"Topic", "TopicID", "Name", "Partition", "Group", "GroupID", "TransactionalID", "ApiKey",
	"ResourceType", "ResourceName", "ConfigName", "NodeID", "ReplicaID", "Feature", "Dir", "Key", "Source",
	"ResourcePatternType", "Principal", "Host", "Operation", "PermissionType", "User",
}

func (b *Broker) identity(v reflect.Value) string {
	if v.Kind() != reflect.Struct {
		return ids.ReplaceAllString(b.text("", v), "*")
	}
	var key []string
	for _, name := range identifying {
		if f := v.FieldByName(name); f.IsValid() {
			if f.Kind() == reflect.Pointer {
				if f.IsNil() {
					continue
				}
				f = f.Elem()
			}
			key = append(key, ids.ReplaceAllString(b.text(name, f), "*"))
		}
	}
	return strings.Join(key, ",")
}

// times are numbers in a text that may be times.
var times = regexp.MustCompile(`\b\d{13}\b`)

// earliest is the lowest time that a topic accepts, which is relative to now.
var earliest = regexp.MustCompile(`\[-9223370\d+`)

// recent tells whether a number is a time in ms within two hours.
func recent(ms int64) bool {
	d := time.Since(time.UnixMilli(ms))
	return d > -2*time.Hour && d < 2*time.Hour
}

// text prints a value, with what is the broker's own replaced.
func (b *Broker) text(name string, v reflect.Value) string {
	switch v.Kind() {
	case reflect.Array:
		id := v.Interface().([16]byte)
		if topic := b.topicNames[id]; topic != "" {
			return "id of " + topic
		}
		return base64.RawURLEncoding.EncodeToString(id[:])
	case reflect.String:
		_, port, _ := net.SplitHostPort(b.Addr)
		s := strings.ReplaceAll(v.String(), b.Dir, "$dir")
		s = earliest.ReplaceAllString(s, "[-9223370")
		s = times.ReplaceAllStringFunc(s, func(t string) string {
			if n, err := strconv.ParseInt(t, 10, 64); err == nil && recent(n) {
				return "about now"
			}
			return t
		})
		return strconv.Quote(strings.ReplaceAll(s, port, "$port"))
	case reflect.Int32, reflect.Int64, reflect.Uint16:
		if v.Kind() == reflect.Uint16 {
			v = reflect.ValueOf(int64(v.Uint()))
		}
		if name == "Port" && v.Int() > 10_000 {
			return "$port"
		}
		if v.Kind() == reflect.Int64 && recent(v.Int()) {
			return "about now"
		}
	}
	return fmt.Sprint(v.Interface())
}
