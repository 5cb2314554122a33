// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"bufio"
	"io"
	"strings"
	"testing"

	"gregor/internal/client"
)

// headers.separator is a pattern, and Java's split leaves nothing of a text
// that is separators alone. What Kafka's console producer sent for these lines.
func TestHeadersSeparatorIsPattern(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		separator, line string
		headers         int
	}{
		{".", "a:1.b:2\tv", 0},
		{`\.`, "a:1.b:2\tv", 2},
		{",", "a:1,b:2,,\tv", 2},
	} {
		l := newLineReader("t")
		if err := l.configure(client.Properties{"parse.headers": "true", "headers.separator": c.separator}); err != nil {
			t.Fatal(err)
		}
		r, err := l.next(bufio.NewReader(strings.NewReader(c.line)))
		if err != nil || len(r.Headers) != c.headers || string(r.Value) != "v" {
			t.Errorf("%s: %+v, %v", c.separator, r, err)
		}
	}
}

func TestLineReader(t *testing.T) {
	t.Parallel()
	l := newLineReader("t")
	if err := l.configure(client.Properties{"parse.key": "true", "parse.headers": "true", "null.marker": "NULL"}); err != nil {
		t.Fatal(err)
	}
	in := bufio.NewReader(strings.NewReader("h1:v1,h2:\tk\tv\r\nNULL\tNULL\tNULL\rx\ty"))
	r, err := l.next(in)
	if err != nil || string(r.Key) != "k" || string(r.Value) != "v" || len(r.Headers) != 2 || r.Headers[0].Key != "h1" ||
		string(r.Headers[0].Value) != "v1" || r.Headers[1].Value == nil {
		t.Fatalf("%+v, %v", r, err)
	}
	if r, err = l.next(in); err != nil || r.Key != nil || r.Value != nil || r.Headers != nil {
		t.Fatalf("%+v, %v", r, err)
	}
	if _, err = l.next(in); err == nil || !strings.Contains(err.Error(), "on line number 3: 'x\ty'") {
		t.Fatal(err)
	}
	if _, err = l.next(in); err != io.EOF {
		t.Fatal(err)
	}
	if err := newLineReader("t").configure(client.Properties{"headers.separator": ":"}); err == nil {
		t.Error("equal separators are taken")
	}
}
