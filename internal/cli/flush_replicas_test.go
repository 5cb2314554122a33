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
	// A broker learns of a change a moment after the controller has answered.
	awaitWarning := func(line, want string) {
		t.Helper()
		await.Until(t, line+" warns", func() (bool, string) {
			out, errs, _ := typed(t.Context(), strings.NewReader(""), line+" --dry-run -b "+addr)
			return strings.Contains(errs, want), out + errs
		})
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
	awaitWarning("config set brokers min.insync.replicas=1", "Topic inherits has gregor.flush.replicas=all-but-one, but")
	expect("", "config set brokers min.insync.replicas=3", 0, "with 3 replicas and min.insync.replicas=3")
	awaitWarning("config set orders --unset min.insync.replicas", "with 3 replicas and min.insync.replicas=3")
	expect(file, "apply -f -", 0, "with 3 replicas and min.insync.replicas=3")
}
