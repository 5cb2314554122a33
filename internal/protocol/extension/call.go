// SPDX-License-Identifier: Apache-2.0

package extension

import (
	"context"
	"encoding/json"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrAbsent means that a message lacks the tag of a call. In a response, the broker does not know the call or has refused
// the whole request.
var ErrAbsent = errors.New("the message lacks the tagged field")

// Raw is a response with a format of its own, which is sent as it is.
type Raw []byte

// Call is a request in a tagged field of DescribeLogDirs, with its response in the same tag. Both are JSON, unless the
// response is Raw. The DescribeLogDirs request names no topics, so a broker that ignores the tag has little to do.
//
// A Call checks no rights: the broker does so before it calls Serve, or first in the handler.
//
// The compiler generates these methods again in each package that can reach a Call. They therefore leave the work to plain
// functions, and a Call does not belong into a field of another type.
type Call[Request, Response any] struct {
	Tag uint32
	// MaxRequest is the size of the largest request that a broker decodes, in bytes.
	MaxRequest int
}

// Do sends a request to one broker, and returns the response. The error code of DescribeLogDirs becomes its error.
func (c Call[Request, Response]) Do(ctx context.Context, broker kmsg.Requestor, request Request) (response Response, err error) {
	dirs, err := c.Send(ctx, broker, request)
	if err != nil {
		return response, err
	}
	if err := kerr.ErrorForCode(dirs.ErrorCode); err != nil {
		return response, err
	}
	return c.Response(&dirs.UnknownTags)
}

// Send is Do for a caller that needs the directories, or judges the error code itself. It passes the tags to Response.
func (c Call[Request, Response]) Send(ctx context.Context, broker kmsg.Requestor, request Request) (*kmsg.DescribeLogDirsResponse, error) {
	return send(ctx, broker, c.Tag, request)
}

// Serve passes the request in asked to handle, and puts the response into answer. It does nothing if there is no request.
func (c Call[Request, Response]) Serve(asked, answer *kmsg.Tags, handle func(Request) (Response, error)) error {
	request, err := c.Request(asked)
	if errors.Is(err, ErrAbsent) {
		return nil
	}
	if err != nil {
		return err
	}

	response, err := handle(request)
	if err != nil {
		return err
	}
	return c.SetResponse(answer, response)
}

// SetRequest puts a request into the tags of a message.
func (c Call[Request, Response]) SetRequest(tags *kmsg.Tags, request Request) error {
	return set(tags, c.Tag, request)
}

// Request reads the request. Its error is ErrAbsent, or kerr.InvalidRequest for one that is too large or malformed.
func (c Call[Request, Response]) Request(tags *kmsg.Tags) (request Request, err error) {
	err = readRequest(tags, c.Tag, c.MaxRequest, &request)
	return request, err
}

// SetResponse puts a response into the tags of a message.
func (c Call[Request, Response]) SetResponse(tags *kmsg.Tags, response Response) error {
	return set(tags, c.Tag, response)
}

// Response reads the response. Its error is ErrAbsent, or that of the JSON decoder.
func (c Call[Request, Response]) Response(tags *kmsg.Tags) (response Response, err error) {
	err = readResponse(tags, c.Tag, &response)
	return response, err
}

func send(ctx context.Context, broker kmsg.Requestor, tag uint32, request any) (*kmsg.DescribeLogDirsResponse, error) {
	// The list is empty instead of null, which would mean all topics.
	req := &kmsg.DescribeLogDirsRequest{Topics: []kmsg.DescribeLogDirsRequestTopic{}}
	if err := set(&req.UnknownTags, tag, request); err != nil {
		return nil, err
	}
	return req.RequestWith(ctx, broker)
}

func set(tags *kmsg.Tags, tag uint32, value any) (err error) {
	content, isRaw := value.(Raw)
	if !isRaw {
		content, err = json.Marshal(value)
	}
	tags.Set(tag, content)
	return err
}

func readRequest(tags *kmsg.Tags, tag uint32, limit int, into any) error {
	content, found := Find(tags, tag)
	if !found {
		return ErrAbsent
	}
	if len(content) > limit || json.Unmarshal(content, into) != nil {
		return kerr.InvalidRequest
	}
	return nil
}

func readResponse(tags *kmsg.Tags, tag uint32, into any) error {
	content, found := Find(tags, tag)
	if !found {
		return ErrAbsent
	}
	if raw, isRaw := into.(*Raw); isRaw {
		*raw = content
		return nil
	}
	return json.Unmarshal(content, into)
}
