// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/testing/assert"
)

type note struct {
	Text string `json:"text"`
}

var echo = Call[note, note]{Tag: 10001, MaxRequest: 16}

// broker answers DescribeLogDirs.
type broker func(*kmsg.DescribeLogDirsRequest, *kmsg.DescribeLogDirsResponse) error

func (b broker) Request(_ context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	return resp, b(req.(*kmsg.DescribeLogDirsRequest), resp)
}

func TestBytesOfACall(t *testing.T) {
	got, err := echo.Do(t.Context(), broker(func(req *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) error {
		req.Version = 4
		// The body has an empty list of topics, one tag, the tag's number and its length.
		assert.Equal(t, "request", string(req.AppendTo(nil)), "\x01\x01\x91\x4e\x0c"+`{"text":"a"}`)
		return echo.Serve(&req.UnknownTags, &resp.UnknownTags, func(n note) (note, error) { return note{n.Text + "b"}, nil })
	}), note{"a"})
	assert.Result(t, "response", got.Text, err, "ab")
}

func TestDoReportsWhyThereIsNoResponse(t *testing.T) {
	for _, c := range []struct {
		name, content, want string
		tag                 uint32
		code                int16
		err                 error
	}{
		{name: "a broken connection", err: errors.New("broken"), want: "broken"},
		{name: "a refusal", code: kerr.ClusterAuthorizationFailed.Code, want: "CLUSTER_AUTHORIZATION_FAILED"},
		{name: "only another tag", tag: 10002, content: "{}", want: ErrAbsent.Error()},
		{name: "malformed JSON", tag: 10001, content: "{", want: "JSON"},
	} {
		got, err := echo.Do(t.Context(), broker(func(_ *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) error {
			resp.ErrorCode = c.code
			resp.UnknownTags.Set(c.tag, []byte(c.content))
			return c.err
		}), note{})
		assert.Result(t, c.name, got.Text, err, "error: "+c.want)
	}
}

func TestServe(t *testing.T) {
	errRefused := errors.New("refused")
	for _, c := range []struct {
		name, request, response string
		tag                     uint32
		handled                 bool
		err                     error
	}{
		{name: "another tag", tag: 10002, request: "{}"},
		{name: "at the limit", tag: 10001, request: `{"text":"12345"}`, handled: true, response: `{"text":"12345"}`},
		{name: "above the limit", tag: 10001, request: `{"text":"123456"}`, err: kerr.InvalidRequest},
		{name: "empty", tag: 10001, err: kerr.InvalidRequest},
		{name: "a wrong type", tag: 10001, request: `{"text":1}`, err: kerr.InvalidRequest},
		{name: "the handler's error", tag: 10001, request: `{"text":"no"}`, handled: true, err: errRefused},
	} {
		var asked, answer kmsg.Tags
		asked.Set(c.tag, []byte(c.request))
		handled := false
		err := echo.Serve(&asked, &answer, func(n note) (note, error) {
			handled = true
			if strings.HasPrefix(n.Text, "no") {
				return n, errRefused
			}
			return n, nil
		})

		response, _ := Find(&answer, echo.Tag)
		assert.Equal(t, c.name+": error", err, c.err)
		assert.Equal(t, c.name+": handled", handled, c.handled)
		assert.Equal(t, c.name+": response", string(response), c.response)
		assert.Equal(t, c.name+": tag in the response", Has(&answer, echo.Tag), c.response != "")
	}
}

func TestRawResponseIsNoJSON(t *testing.T) {
	page := Call[note, Raw]{Tag: 10001}
	var tags kmsg.Tags
	assert.NoError(t, page.SetResponse(&tags, Raw("\x00\xff")))
	content, _ := Find(&tags, page.Tag)
	assert.Equal(t, "content of the tag", string(content), "\x00\xff")

	got, err := page.Response(&tags)
	assert.Result(t, "response", string(got), err, "\x00\xff")
}
