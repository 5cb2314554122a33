// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client/aclname"
)

func TestConnectorsAsResources(t *testing.T) {
	flags := aclResources{connectors: []string{"pay", "pay-*", "*"}}
	for i, want := range []string{"USER LITERAL Connector:pay", "USER PREFIXED Connector:pay-", "USER PREFIXED Connector:"} {
		r := flags.list()[i]
		if got := fmt.Sprint(r.Type, " ", r.Pattern, " ", r.Name); got != want {
			t.Errorf("--connector %s is %s, want %s", flags.connectors[i], got, want)
		}
		if aclname.CheckOperation(r, kmsg.ACLOperationAlter) != nil || aclname.CheckOperation(r, kmsg.ACLOperationRead) == nil {
			t.Errorf("--connector %s: want alter to be accepted, and read to be refused", flags.connectors[i])
		}
	}
}
