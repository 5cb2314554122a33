// SPDX-License-Identifier: Apache-2.0

package crashtest

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/broker/brokertest"
	"gregor/connect"
	"gregor/connect/connecttest"
	"gregor/connect/file"
	"gregor/connect/scribe"
	"gregor/connect/syslog"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/seeds"
)

const lastLine = "the last line"

// lineSource is a connector whose topic takes records of up to limit bytes.
type lineSource struct {
	*connecttest.Harness
	t         *testing.T
	config    connect.Config
	connector *connecttest.Connector
	limit     int
}

func newLineSource(t *testing.T, broker *brokertest.Broker, settings string) *lineSource {
	random := seeds.Random(t)
	name := fmt.Sprintf("%x", t.Name())
	s := &lineSource{t: t, limit: 3000 + random.IntN(3000), config: connect.Config{
		"name": name, "topic": name, "value.converter": "JsonConverter", "value.converter.schemas.enable": "false",
	}}
	for setting := range strings.FieldsSeq(settings) {
		key, value, _ := strings.Cut(setting, "=")
		s.config[key] = value
	}
	broker.Topic(name, 1, fmt.Sprint("max.message.bytes=", s.limit))
	s.Harness = connecttest.New(t, broker.Addr(), file.Source(), syslog.Source(), scribe.Source())
	return s
}

// lines returns a line that only just fits, lines that do not, and lastLine.
func (s *lineSource) lines() []string {
	return []string{strings.Repeat("a", s.limit-800), strings.Repeat("\x01", s.limit/3), strings.Repeat("ä\x02€😀", s.limit), lastLine}
}

// expect joins the pieces in a field of the values, or the values themselves if field is empty. The
// first line must be in one piece.
func (s *lineSource) expect(field string, want []string) {
	s.t.Helper()
	var records []*kgo.Record
	s.Await("the last line", func() bool {
		assert.NoError(s.t, s.connector.Err())
		records = s.Records(s.config["topic"])
		return len(records) > 0 && bytes.Contains(records[len(records)-1].Value, []byte(want[len(want)-1]))
	})

	got := []string{""}
	for i, r := range records {
		text := string(r.Value)
		if field != "" {
			var fields map[string]any
			assert.NoError(s.t, json.Unmarshal(r.Value, &fields))
			text = fields[field].(string)
		}
		got[len(got)-1] += text
		if !slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == "gregor.continued" }) {
			got = append(got, "")
		} else if i == 0 {
			s.t.Error("the first line was cut, although it fits")
		}
	}
	got = got[:len(got)-1]
	if !slices.Equal(got, want) {
		s.t.Errorf("the joined lines begin with %.30q, and differ from %.30q", got, want)
	}
}

// dial starts a source that listens, and connects to it.
func (s *lineSource) dial(protocol string) (conn net.Conn) {
	addr := assert.Must(freeport.Addr())
	_, s.config[protocol+".port"], _ = net.SplitHostPort(addr)
	s.config["connector.class"] = protocol + "-source"
	s.connector = s.Start(s.config)
	s.Await("the listener", func() bool {
		conn, _ = net.Dial("tcp", addr)
		return conn != nil
	})
	s.t.Cleanup(func() { conn.Close() })
	return conn
}

func (s *lineSource) follow(path, prefix string, lines []string) {
	assert.NoError(s.t, os.WriteFile(path, []byte(prefix+strings.Join(lines, "\n"+prefix)+"\n"), 0o600))
	s.config["connector.class"], s.config["file"] = "file-source", path
	s.connector = s.Start(s.config)
}

func thriftString(s string) string {
	return string(binary.BigEndian.AppendUint32(nil, uint32(len(s)))) + s
}

func TestOddLines(t *testing.T) {
	broker := brokertest.Start(t, brokertest.Override("transaction.state.log.num.partitions=1"))

	for name, c := range map[string]struct{ settings, field, prefix, invalid string }{
		"events":       {"format=event max.line.bytes=20000", "message", "", "\ufffd"},
		"exactly once": {"format=event exactly.once.support=required", "message", "", "\ufffd"},
		"tolerant":     {"format=event errors.tolerance=all", "message", "", "\ufffd"},
		"container":    {"format=event container.logs=true", "message", "2026-12-18T10:00:00Z stdout F ", "\ufffd"},
		"transformed":  {"transforms=h transforms.h.type=HoistField$Value transforms.h.field=line", "line", "", "\ufffd"},
		"packed":       {"value.converter=StringConverter", "", "", "\ufffd"},
		"bytes":        {"format=bytes value.converter=ByteArrayConverter", "", "", "\x80"},
	} {
		t.Run(name, func(t *testing.T) {
			s, path := newLineSource(t, broker, c.settings), t.TempDir()+"/0.log"
			zeros := string(make([]byte, s.limit))
			written := slices.Insert(s.lines(), 1, zeros, strings.Repeat("\x80", s.limit))
			want := slices.Insert(s.lines(), 1, zeros, strings.Repeat(c.invalid, s.limit))
			s.follow(path, c.prefix, written[:5]) // The position is on a record that is cut.
			s.Await("the pieces", func() bool {
				assert.NoError(t, s.connector.Err())
				return strings.Count(strings.Join(s.Values(s.config["topic"]), ""), "😀") == s.limit
			})
			s.connector.Stop()
			s.follow(path, c.prefix, written)
			s.expect(c.field, want)
		})
	}

	t.Run("no piece fits", func(t *testing.T) {
		s := newLineSource(t, broker, "format=event event.app="+strings.Repeat("a", 6000))
		s.follow(t.TempDir()+"/0.log", "", s.lines())
		s.Await("the failure", func() bool { return s.connector.Err() != nil })
		assert.Result(t, "the task", "", s.connector.Err(), "error: max.message.bytes")
	})

	for _, fields := range []string{"event", "java"} {
		t.Run("syslog "+fields, func(t *testing.T) {
			s := newLineSource(t, broker, "gregor.fields="+fields)
			lines := append([]string{"short"}, s.lines()[1:]...)
			var raw []string
			for _, line := range lines {
				raw = append(raw, "<13>1 - web1 shop - - - "+line)
			}
			odd := strings.Repeat("\x01", s.limit)
			oddFields := []string{"<13>1 - " + odd + " shop - - - a", `<13>1 - web1 shop - - [id a="` + odd + `"]`}
			raw = slices.Insert(raw, 1, oddFields...)

			fmt.Fprintln(s.dial("syslog"), strings.Join(raw, "\n"))
			s.expect("message", slices.Insert(lines, 1, oddFields...))
			if fields == "java" {
				s.expect("rawMessage", raw)
			}
		})
	}

	t.Run("scribe", func(t *testing.T) {
		s := newLineSource(t, broker, "format=event scribe.timeout.ms=60000")
		conn := s.dial("scribe")
		for _, line := range s.lines() {
			entry := "\x0b\x00\x01" + thriftString("web") + "\x0b\x00\x02" + thriftString(line) + "\x00"
			header := thriftString("Log") + "\x00\x00\x00\x01"
			fmt.Fprint(conn, thriftString("\x80\x01\x00\x01"+header+"\x0f\x00\x01\x0c\x00\x00\x00\x01"+entry+"\x00"))

			ok := thriftString("\x80\x01\x00\x02" + header + "\x08\x00\x00\x00\x00\x00\x00\x00")
			response, _ := io.ReadAll(io.LimitReader(conn, int64(len(ok))))
			assert.Equal(t, "the response", string(response), ok)
		}
		s.expect("message", s.lines())
	})
}
