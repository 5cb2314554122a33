// SPDX-License-Identifier: Apache-2.0

package console

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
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

// failure is an error as the page shows it.
type failure struct {
	Status  int
	Message string
	Command string // that helps; may be empty
}

func (f *failure) Error() string { return f.Message }

func fail(status int, format string, args ...any) error {
	return &failure{Status: status, Message: fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) error  { return fail(http.StatusBadRequest, format, args...) }
func notFound(format string, args ...any) error { return fail(http.StatusNotFound, format, args...) }

var (
	errNoSession = &failure{Status: http.StatusUnauthorized, Message: "The session has ended. Log in again."}
	errViewOnly  = &failure{Status: http.StatusLocked, Message: "The console is view only. Allow changes first."}
)

// refusal names a missing right, and the command that tells why it is missing.
func (c *call) refusal(r right) *failure {
	who, user := c.person.Principal, strings.TrimPrefix(c.person.Principal, "User:")
	if c.env.Node == nil { // only the brokers know as whom a standalone console has logged in
		who, user = "The console's user", "USER"
	}
	operation, resource := client.ACLOperationName(kmsg.ACLOperation(r.op)), aclWord(kmsg.ACLResourceType(r.on).String())
	args, what := []any{user, operationWord(r.op), r.name}, resource+" "+r.name
	if r.on == acl.Cluster {
		args, what = args[:2], "the cluster"
	}
	return &failure{http.StatusForbidden, fmt.Sprintf("%s needs the right %s on %s.", who, operation, what), diagnose.Command("acl why {} {} --"+resource, args...)}
}

// explain converts any error of a handler.
func (c *call) explain(err error) *failure {
	if f, ok := errors.AsType[*failure](err); ok {
		return f
	}
	if e, ok := errors.AsType[*httpd.Error](err); ok {
		return &failure{Status: e.Status, Message: e.Message}
	}
	if e, ok := errors.AsType[*kadm.ShardErrors](err); ok && len(e.Errs) > 0 {
		err = e.Errs[0].Err
	}
	f := &failure{Status: http.StatusBadGateway, Message: client.ErrorText(err)}
	network, unreachable := errors.AsType[*net.OpError](err)
	switch code, isKafka := errors.AsType[*kerr.Error](err); {
	case errors.Is(err, context.DeadlineExceeded):
		f.Status, f.Message = http.StatusGatewayTimeout, "The cluster did not respond in time."
	case errors.Is(err, io.EOF):
		f.Message = "The other side has closed the connection."
	case unreachable:
		f.Message, f.Command = "The connection failed: "+network.Error(), diagnose.Command("doctor")
	case !isKafka:
	case strings.HasSuffix(code.Message, "_AUTHORIZATION_FAILED"):
		f.Status, f.Message = http.StatusForbidden, "The cluster refuses this. It needs "+c.route.rights+"."
		for _, r := range c.needed {
			if strings.HasPrefix(code.Message, kmsg.ACLResourceType(r.on).String()) {
				return c.refusal(r)
			}
		}
	case errors.Is(err, kerr.UnknownTopicOrPartition), errors.Is(err, kerr.GroupIDNotFound), errors.Is(err, kerr.TransactionalIDNotFound):
		f.Status = http.StatusNotFound
	case !code.Retriable:
		f.Status = http.StatusBadRequest
	}
	return f
}

func (c *call) writeFailure(err error) {
	f := c.explain(err)
	httpd.WriteJSON(c.w, f.Status, view.Tree(f))
}

// withMessage gives the error of a result of kadm the broker's words.
func withMessage(err error, message string) error {
	if err == nil || message == "" {
		return err
	}
	return client.WithMessage(err, &message)
}
