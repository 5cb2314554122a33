// SPDX-License-Identifier: Apache-2.0

package store

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/testing/assert"
)

var (
	testNaming = Naming{Delimiter: "+", Extension: ".json", Width: 4}
	orders     = connect.TopicPartition{Topic: "orders", Partition: 1}
)

func object(first, last int64) Object {
	return Object{TopicPartition: orders, Dir: "day=1", First: first, Last: last}
}

func contentOf(text string) *io.SectionReader {
	return io.NewSectionReader(strings.NewReader(text), 0, int64(len(text)))
}

func wantError(t *testing.T, action string, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("%s: error %v, want one with %q", action, err, part)
	}
}

// reachingOnly returns a context whose connections go to the given servers. Any other address is refused without a dial.
func reachingOnly(t *testing.T, servers ...*httptest.Server) context.Context {
	return connect.WithAccess(t.Context(), connect.Access{Dial: func(ctx context.Context, network, address string) (net.Conn, error) {
		if !slices.ContainsFunc(servers, func(s *httptest.Server) bool { return s.Listener.Addr().String() == address }) {
			return nil, fmt.Errorf("%s is unreachable", address)
		}
		return new(net.Dialer).DialContext(ctx, network, address)
	}})
}

// offsetsOf returns "FIRST..LAST" of each object, in order.
func offsetsOf(objects []Object) string {
	slices.SortFunc(objects, func(a, b Object) int { return cmp.Compare(a.First, b.First) })
	var ranges []string
	for _, o := range objects {
		ranges = append(ranges, fmt.Sprintf("%d..%d", o.First, o.Last))
	}
	return strings.Join(ranges, " ")
}

func wantListing(t *testing.T, s Store, want string) []Object {
	t.Helper()
	listing, err := s.List(t.Context(), orders, "day=1", 0)
	objects := listing.Objects
	if got := offsetsOf(objects); err != nil || got != want {
		t.Fatalf("listed %q (%v), want %q", got, err, want)
	}
	return objects
}

func wantContent(t *testing.T, s Store, o Object, want string) {
	t.Helper()
	var got strings.Builder
	if err := s.Get(t.Context(), o, &got); err != nil || got.String() != want {
		t.Errorf("read %q (%v), want %q", got.String(), err, want)
	}
}

func wantMarks(t *testing.T, s Store, dir string, want ...string) {
	t.Helper()
	got, err := s.Marks(t.Context(), dir)
	slices.Sort(got)
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("marks in %s = %q (%v), want %q", dir, got, err, want)
	}
}

// checkRenamingStore writes two objects and a mark, and then lets a second store of the same target take the partition over.
func checkRenamingStore(t *testing.T, earlier, later Store) {
	t.Helper()
	ctx := t.Context()
	assert.NoError(t, earlier.Claim(ctx, orders))
	wantListing(t, earlier, "")
	wantMarks(t, earlier, "marks")
	assert.NoError(t, earlier.Put(ctx, object(0, 4), contentOf("first")))
	assert.NoError(t, earlier.Mark(ctx, "marks", "a"))
	assert.NoError(t, earlier.Mark(ctx, "marks", "a"))
	wantMarks(t, later, "marks", "a")

	assert.NoError(t, later.Claim(ctx, orders))
	wantError(t, "put of the earlier owner", earlier.Put(ctx, object(5, 6), contentOf("late")), "another task has taken over")
	assert.NoError(t, later.Put(ctx, object(5, 9), contentOf("second")))
	listed := wantListing(t, later, "0..4 5..9")
	wantContent(t, later, listed[1], "second")
	if last, err := later.LastOffset(ctx, listed[1]); err != nil || last != 9 {
		t.Errorf("last offset = %d (%v), want 9", last, err)
	}
}

func TestNames(t *testing.T) {
	t.Parallel()
	for want, n := range map[string]Naming{
		"orders+1+0007.json":       testNaming,
		"orders-1-7.avro":          {Delimiter: "-", Extension: ".avro"},
		"orders+1+0007+12345.json": {Delimiter: "+", Extension: ".json", Width: 4, withLast: true},
	} {
		if got := n.name(object(7, 12345)); got != want {
			t.Errorf("name by %+v = %s, want %s", n, got, want)
		}
	}
}

func TestParseNames(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		file     string
		withLast bool
		want     string
	}{
		{"orders+1+0007.json", false, "7..-1"},
		{"orders+1+123456.json", false, "123456..-1"},
		{"orders+1+0007+0009.json", true, "7..9"},
		{"orders+1+0007+0009.json", false, ""},
		{"orders+1+0007.json", true, ""},
		{"orders+11+0007.json", false, ""},
		{"orders2+1+0007.json", false, ""},
		{"orders+1+0007.json.tmp", false, ""},
		{"orders+1+abcd.json", false, ""},
		{"0007.json", false, ""},
	} {
		n := testNaming
		n.withLast = c.withLast
		if got := offsetsOf(n.parse(orders, "day=1", []fileInfo{{name: c.file}})); got != c.want {
			t.Errorf("offsets of %s (with the last offset: %t) = %q, want %q", c.file, c.withLast, got, c.want)
		}
	}
}
