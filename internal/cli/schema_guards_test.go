// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"gregor/internal/service/registry/registrytest"
)

func TestSchemaCommandsSayWhatTheyHaveNotDone(t *testing.T) {
	t.Parallel()
	address := registrytest.Start(t)
	// A pattern has the status, standard output and standard error, with a slash between them.
	for _, c := range []struct{ line, in, want string }{
		{"register orders-value -", `"int"`, "0/"},
		{"check orders-value - --must-compare", `"long"`, "0/compatible/$"},
		{"check orders-value - --must-compare", `"string"`, "1/not compatible"},
		{"check orders -", `"string"`, "0/compatible/warning: nothing was compared.* Did you mean orders-value"},
		{"check order-value - --must-compare", `"string"`, "1//.*nothing was compared.* Did you mean orders-value"},
		{"check payments -", `"string"`, "0/compatible/.*gregor schema list"},
		{"compatibility --set none", "", "0/"},
		{"check orders-value -", `"string"`, "0/compatible/warning: nothing was compared.* NONE"},
		{"check orders-value - --must-compare", `"string"`, "1//.* NONE"},

		{"register p -", `import "money.proto"; message M {}`, "1//.*money.proto.* --reference"},
		{"check a -", `["null","Money"]`, "1//.*Money.* --reference"},

		{"register orders-value -", `"long"`, "0/"},
		{"delete orders-value --dry-run", "", `0/would delete 2 versions of orders-value: \[1 2\]/$`},
		{"delete orders-value --version latest --execute=false", "", `0/would delete 1 version of orders-value: \[2\]`},
		{"delete orders-value --version 3 --dry-run", "", "1//"},
		{"delete orders --dry-run", "", "1//"},
		{"delete orders-value --permanent --dry-run", "", "1//.* without --permanent"},
		{"delete orders-value --permanent", "", "1//.* without --permanent"},
		{"delete orders-value --execute", "", "0/deleted 2 versions"},
		{"delete orders-value", "", "1//.* add --permanent"},
		{"delete orders-value --permanent --dry-run", "", "0/would delete 2 versions"},
		{"check orders-value - --must-compare", `"string"`, "1//.* has no versions"},
		{"list orders-value", "", "1//.* --deleted"},
		{"get orders-value --version 1 --deleted", "", `0/"int"/$`},
	} {
		out, errs, status := typed(t.Context(), strings.NewReader(c.in), "schema -r "+address+" "+c.line)
		got := fmt.Sprintf("%d/%s/%s", status, strings.TrimSpace(out), errs)
		if !regexp.MustCompile("(?s)^" + c.want).MatchString(got) {
			t.Errorf("%s: got %q, want %q", c.line, got, c.want)
		}
	}
}
