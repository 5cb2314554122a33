// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/base/javaregexp"
	"gregor/internal/client"
)

// lineReader turns lines into records as Kafka's LineMessageReader:
//
//	[headers <headers.delimiter>] [key <key.separator>] value
//
// Differs from Kafka: bytes that are no UTF-8 pass unchanged, where Java would
// put a replacement character.
type lineReader struct {
	topic                           string
	parseKey, parseHeaders, lenient bool
	keySep, headersDelim            string
	headersSep                      *javaregexp.Pattern
	headerKeySep                    string
	null                            string
	hasNull                         bool
	line                            int
}

var commas = javaregexp.MustCompile(",")

func newLineReader(topic string) *lineReader {
	return &lineReader{topic: topic, keySep: "\t", headersDelim: "\t", headersSep: commas, headerKeySep: ":"}
}

func (l *lineReader) configure(p client.Properties) error {
	yes := func(name string) bool { return strings.EqualFold(strings.TrimSpace(p[name]), "true") }
	set := func(to *string, name string) {
		if v, ok := p[name]; ok {
			*to = v
		}
	}

	l.parseKey = yes("parse.key")
	l.parseHeaders = yes("parse.headers")
	l.lenient = yes("ignore.error")
	sep := ","
	set(&l.keySep, "key.separator")
	set(&l.headersDelim, "headers.delimiter")
	set(&sep, "headers.separator")
	set(&l.headerKeySep, "headers.key.separator")
	l.null, l.hasNull = p["null.marker"]

	re, err := javaregexp.Compile(sep)
	if err != nil {
		return fmt.Errorf("headers.separator %q is not a regular expression: %w", sep, err)
	}
	l.headersSep = re

	type clash struct{ a, b, an, bn string }
	clashes := []clash{
		{l.headersDelim, sep, "headers.delimiter", "headers.separator"},
		{l.headersDelim, l.headerKeySep, "headers.delimiter", "headers.key.separator"},
		{sep, l.headerKeySep, "headers.separator", "headers.key.separator"},
	}
	if l.hasNull {
		clashes = append(clashes,
			clash{a: l.null, b: l.keySep, an: "null.marker", bn: "key.separator"},
			clash{a: l.null, b: sep, an: "null.marker", bn: "headers.separator"},
			clash{a: l.null, b: l.headersDelim, an: "null.marker", bn: "headers.delimiter"},
			clash{a: l.null, b: l.headerKeySep, an: "null.marker", bn: "headers.key.separator"})
	}
	for _, c := range clashes {
		if c.a == c.b {
			return fmt.Errorf("%s and %s may not be equal", c.an, c.bn)
		}
	}
	return nil
}

// readLine ends lines at \n, \r or \r\n, as Java's BufferedReader.
func readLine(r *bufio.Reader) ([]byte, error) {
	var line []byte
	for {
		b, err := r.ReadByte()
		switch {
		case err == io.EOF && len(line) > 0:
			return line, nil
		case err != nil:
			return nil, err
		case b == '\n':
			return line, nil
		case b == '\r':
			if next, err := r.Peek(1); err == nil && next[0] == '\n' {
				_, _ = r.Discard(1)
			}
			return line, nil
		}
		line = append(line, b)
		if r.Buffered() > 0 {
			// Take what is there up to the next end of line at once.
			rest, _ := r.Peek(r.Buffered())
			n := bytes.IndexAny(rest, "\r\n")
			if n < 0 {
				n = len(rest)
			}
			line = append(line, rest[:n]...)
			_, _ = r.Discard(n)
		}
	}
}

func (l *lineReader) next(r *bufio.Reader) (*kgo.Record, error) {
	l.line++
	raw, err := readLine(r)
	if err != nil {
		return nil, err
	}
	line := string(raw)
	rec := &kgo.Record{Topic: l.topic}
	headers, rest, has, err := l.cut(l.parseHeaders, line, line, l.headersDelim, "headers delimiter")
	if err != nil {
		return nil, err
	}
	withHeaders := has && !l.isNull(headers)
	key, rest, has, err := l.cut(l.parseKey, line, rest, l.keySep, "key separator")
	if err != nil {
		return nil, err
	}
	if withHeaders {
		if rec.Headers, err = l.headers(headers); err != nil {
			return nil, err
		}
	}
	if has && !l.isNull(key) {
		rec.Key = []byte(key)
	}
	if !l.isNull(rest) {
		rec.Value = []byte(rest)
	}
	return rec, nil
}

func (l *lineReader) isNull(s string) bool { return l.hasNull && s == l.null }

func (l *lineReader) cut(on bool, line, s, sep, what string) (head, rest string, has bool, err error) {
	if !on {
		return "", s, false, nil
	}
	head, rest, has = strings.Cut(s, sep)
	if !has && !l.lenient {
		return "", "", false, fmt.Errorf("No %s found on line number %d: '%s'", what, l.line, line)
	}
	if !has {
		return "", s, false, nil
	}
	return head, rest, true, nil
}

func (l *lineReader) headers(s string) ([]kgo.RecordHeader, error) {
	var out []kgo.RecordHeader
	pairs, err := l.headersSep.Split(s)
	if err != nil {
		return nil, err
	}
	for _, pair := range pairs {
		k, v, has := strings.Cut(pair, l.headerKeySep)
		switch {
		case !has && l.lenient:
			out = append(out, kgo.RecordHeader{Key: pair})
			continue
		case !has:
			return nil, fmt.Errorf("No header key separator found in pair '%s' on line number %d", pair, l.line)
		case l.isNull(k):
			return nil, fmt.Errorf("Header keys should not be equal to the null marker '%s' as they can't be null", l.null)
		}
		h := kgo.RecordHeader{Key: k}
		if !l.isNull(v) {
			h.Value = []byte(v)
		}
		out = append(out, h)
	}
	return out, nil
}
