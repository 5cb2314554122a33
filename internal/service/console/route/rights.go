// SPDX-License-Identifier: Apache-2.0

package route

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/security/acl"
)

// Rights are nil, which allows everything, in a standalone console: it gets only what the brokers give to its one user.
func (c *Call) Rights() *acl.Rights {
	if c.Env.Node == nil {
		return nil
	}
	return c.Env.Node.Rights(c.Identity.Client())
}

// Visible returns what the caller may describe.
func (c *Call) Visible() diagnose.Visible {
	rights := c.Rights()
	describes := func(t acl.ResourceType) func(string) bool {
		return func(name string) bool { return rights.May(t, acl.Describe, name) }
	}
	return diagnose.Visible{
		Cluster:     rights.May(acl.Cluster, acl.Describe, acl.ClusterName),
		Settings:    rights.Quiet().May(acl.Cluster, acl.DescribeConfigs, acl.ClusterName),
		Topic:       describes(acl.Topic),
		Group:       describes(acl.Group),
		Transaction: describes(acl.TransactionalID),
	}
}

// right is an operation on a resource.
type right struct {
	on   acl.ResourceType
	op   acl.Operation
	name string
}

// missingRight is a refusal that the console has decided by itself.
type missingRight struct {
	*Failure
	right
}

func (m missingRight) Unwrap() error { return m.Failure }

// Require returns a refusal that names the missing right.
func (c *Call) Require(t acl.ResourceType, op acl.Operation, name string) error {
	if c.Rights().May(t, op, name) {
		return nil
	}
	r := right{t, op, name}
	return missingRight{refusal(c, r), r}
}

// Need is Require for a right that the brokers check too. If they refuse a resource of its type, Explain names the
// first such right; a standalone console cannot know it earlier.
func (c *Call) Need(t acl.ResourceType, op acl.Operation, name string) error {
	c.needed = append(c.needed, right{t, op, name})
	return c.Require(t, op, name)
}

// refusal names a missing right, and the command that tells why it is missing.
func refusal(c *Call, r right) *Failure {
	who := c.Identity.Principal
	user := strings.TrimPrefix(who, "User:")
	if c.Env.Node == nil {
		// Only the brokers know as whom a standalone console has logged in.
		who, user = "The console's user", "USER"
	}
	resource := ACLWord(kmsg.ACLResourceType(r.on).String())
	what := "the cluster"
	args := []any{user, OperationWord(r.op)}
	if r.on != acl.Cluster {
		what = resource + " " + r.name
		args = append(args, r.name)
	}
	return &Failure{
		Status:  http.StatusForbidden,
		Message: fmt.Sprintf("%s needs the permission %s on %s.", who, client.ACLOperationName(kmsg.ACLOperation(r.op)), what),
		Command: diagnose.Command("acl why {} {} --"+resource, args...),
	}
}

// ACLWord writes a constant of the protocol as the command line does.
func ACLWord(name string) string { return strings.ToLower(strings.ReplaceAll(name, "_", "-")) }

// OperationWord writes an operation as the command line does.
func OperationWord(op acl.Operation) string {
	return ACLWord(client.ACLOperationName(kmsg.ACLOperation(op)))
}
