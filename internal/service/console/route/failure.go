// SPDX-License-Identifier: Apache-2.0

package route

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/view"
	"gregor/internal/service/httpd"
)

// Failure is an error as the page shows it.
type Failure struct {
	Status  int
	Message string
	Command string // that helps; may be empty
}

func (f *Failure) Error() string { return f.Message }

// Write sends the failure as the response.
func (f *Failure) Write(w http.ResponseWriter) { httpd.WriteJSON(w, f.Status, view.Tree(f)) }

// Fail returns a Failure. Its message consists of whole sentences.
func Fail(status int, format string, args ...any) error {
	return &Failure{Status: status, Message: fmt.Sprintf(format, args...)}
}

// Invalid returns a Failure for wrong input.
func Invalid(format string, args ...any) error { return Fail(http.StatusBadRequest, format, args...) }

// NotFound returns a Failure for a name that does not exist.
func NotFound(format string, args ...any) error { return Fail(http.StatusNotFound, format, args...) }

// ErrViewOnly refuses a change outside of a plan's Apply, or in a session that allows none.
var ErrViewOnly = &Failure{Status: http.StatusLocked, Message: "The console is view only. Allow changes first."}

var errNoSession = &Failure{Status: http.StatusUnauthorized, Message: "The session has ended. Log in again."}

// Explain converts any error of a handler.
func (c *Call) Explain(err error) *Failure {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*httpd.Error](err); ok {
		return &Failure{Status: e.Status, Message: e.Message}
	}
	if e, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(e.Errs) > 0 {
		err = e.Errs[0].Err
	}
	if f := connectionFailure(err); f != nil {
		return f
	}
	status := http.StatusBadGateway
	switch code, isKafka := errors.AsType[*kerr.Error](err); {
	case !isKafka:
	case strings.HasSuffix(code.Message, "_AUTHORIZATION_FAILED"):
		return refusalOfBroker(c, code)
	case errors.Is(err, kerr.UnknownTopicOrPartition):
		return unknownTopic(c)
	case errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.TransactionalIDNotFound):
		status = http.StatusNotFound
	case !code.Retriable:
		status = http.StatusBadRequest
	}
	return &Failure{Status: status, Message: client.ErrorText(err)}
}

// unknownTopic replaces the protocol's text, which speaks of what "this server" hosts.
func unknownTopic(c *Call) *Failure {
	message := "The topic or the partition does not exist."
	if i := slices.IndexFunc(c.needed, func(r right) bool { return r.on == acl.Topic }); i >= 0 {
		message = fmt.Sprintf("There is no topic %.300s.", c.needed[i].name)
	}
	return &Failure{Status: http.StatusNotFound, Message: message}
}

// connectionFailure returns nil if the other side has responded.
func connectionFailure(err error) *Failure {
	switch network, unreachable := errors.AsType[*net.OpError](err); {
	case errors.Is(err, context.DeadlineExceeded):
		return &Failure{Status: http.StatusGatewayTimeout, Message: "The cluster did not respond in time."}
	case errors.Is(err, io.EOF):
		return &Failure{Status: http.StatusBadGateway, Message: "The other side has closed the connection."}
	case unreachable:
		message := "The connection failed: " + network.Error()
		return &Failure{Status: http.StatusBadGateway, Message: message, Command: diagnose.Command("doctor")}
	}
	return nil
}

// refusalOfBroker relies on the names of the protocol's codes, which begin with the type of the resource.
func refusalOfBroker(c *Call, code *kerr.Error) *Failure {
	for _, r := range c.needed {
		if strings.HasPrefix(code.Message, kmsg.ACLResourceType(r.on).String()) {
			return refusal(c, r)
		}
	}
	return &Failure{Status: http.StatusForbidden, Message: "The cluster refuses this. It needs " + c.route.Rights + "."}
}

// WithMessage gives the error of a result of kadm the broker's words.
func WithMessage(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	return client.WithMessage(err, &message)
}
