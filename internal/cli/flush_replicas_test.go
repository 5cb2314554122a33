// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"
)

func TestCommandsKnowAllButOne(t *testing.T) {
	t.Parallel()
	addr := threeNodes(t)
	expect := func(input, line string, wantStatus int, want string) {
		t.Helper()
		out, errs, status := typed(t.Context(), strings.NewReader(input), line+" -b "+addr)
		if status != wantStatus || !strings.Contains(out+errs, want) {
			t.Fatalf("%s: status %d, want %d and %q in:\n%s%s", line, status, wantStatus, want, out, errs)
		}
	}
	const file = "topics: [{name: orders, config: {gregor.flush.replicas: all-but-one}}]"

	expect("", "topic create small -r 2 -c gregor.flush.replicas=all-but-one", 1, "at least 3 replicas")
	expect(file, "apply -f -", 0, "gregor.flush.replicas: all-but-one")
	expect(file, "apply -f - --check", 0, "")
	expect("", "export", 0, "gregor.flush.replicas: all-but-one")
	expect("", "config set orders --unset gregor.flush.replicas", 1, "cannot be changed or removed")

	expect("", "topic copy orders same", 0, "")
	expect("", "config set same gregor.durable=false", 1, "cannot have gregor.durable=false")
	expect("", "topic copy orders single -r 1", 0, "note: Topic single gets gregor.flush.replicas=all")

	expect("", "cluster balance --topic orders --replicas 2", 0, "refuses to reduce it to fewer than 3 replicas")
	expect("", "config set orders min.insync.replicas=1", 0, "until you request an unclean election")
}
