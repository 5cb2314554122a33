// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"strings"
	"testing"

	"gregor/internal/testing/await"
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

	// The topic orders has its own minimum now, and inherits the brokers' one again once that is removed.
	expect("", "topic create inherits -r 3 -c gregor.flush.replicas=all-but-one", 0, "")
	expect("", "config set brokers min.insync.replicas=1 --dry-run", 0, "Topic inherits has gregor.flush.replicas=all-but-one, but")
	expect("", "config set brokers min.insync.replicas=3", 0, "with 3 replicas and min.insync.replicas=3")
	await.Until(t, "the removal warns of the new default", func() (bool, string) {
		out, errs, _ := typed(t.Context(), strings.NewReader(""), "config set orders --unset min.insync.replicas --dry-run -b "+addr)
		return strings.Contains(errs, "with 3 replicas and min.insync.replicas=3"), out + errs
	})
	expect(file, "apply -f -", 0, "with 3 replicas and min.insync.replicas=3")
}
