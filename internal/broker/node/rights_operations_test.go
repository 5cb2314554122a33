// SPDX-License-Identifier: Apache-2.0

package node

import (
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
	"gregor/interop/rights"
)

// checkOtherOperations completes the rows of rights.txt to all operations. Each request is answered as
// without entries if every operation is both allowed and denied, and if all those are allowed that no row
// of its API names.
func checkOtherOperations(t *testing.T, n *Node, rows []rights.Row, requests map[string]func() kmsg.Request) {
	t.Helper()
	type right struct {
		key      int16
		resource acl.ResourceType
		op       acl.Operation
	}
	related := map[acl.Operation][]acl.Operation{ // by implication
		acl.Describe: {acl.Read, acl.Write, acl.Delete, acl.Alter}, acl.DescribeConfigs: {acl.AlterConfigs},
	}
	named := map[right]bool{}
	for _, row := range rows {
		for _, e := range row.Entries {
			op := acl.Operation(e.Operation)
			for _, op := range append([]acl.Operation{op}, related[op]...) {
				named[right{requests[row.Request]().Key(), acl.ResourceType(e.Resource), op}] = true
			}
		}
	}
	done := map[string]bool{}
	for _, row := range rows {
		name := fmt.Sprintf("%s v%d", row.Request, row.Version)
		if done[name] {
			continue
		}
		done[name] = true
		req := requests[row.Request]()
		req.SetVersion(row.Version)
		with := func(entries []acl.Entry) string {
			n.access.Rules.Store(acl.NewRules(slices.Values(entries), acl.Options{SuperUsers: []string{"User:ANONYMOUS", "User:admin"}}))
			return rights.Summary(ask(t, n, "User:ann", req))
		}
		var denied, others []acl.Entry
		for resource := acl.Topic; resource <= acl.User; resource++ {
			for op := acl.Read; op <= acl.TwoPhaseCommit; op++ {
				allow := acl.Entry{
					Resource: resource, Pattern: acl.Literal, Name: "*", Principal: "User:ann", Host: "*", Operation: op,
					Permission: acl.Allow,
				}
				deny := allow
				deny.Permission = acl.Deny
				denied = append(denied, allow, deny)
				if !named[right{req.Key(), resource, op}] {
					others = append(others, allow)
				}
			}
		}
		if nothing, denied, others := with(nil), with(denied), with(others); denied != nothing || others != nothing {
			t.Errorf("%s: %q without entries, %q with all operations denied, %q with those that no row names", name, nothing, denied, others)
		}
	}
}
