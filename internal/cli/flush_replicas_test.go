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

	// An existing topic gets the setting and loses it again.
	awaitShown := func(want string) {
		t.Helper()
		for range 3 { // The commands that follow may ask another broker.
			await.Until(t, "topic show says "+want, func() (bool, string) {
				_, errs, _ := typed(t.Context(), strings.NewReader(""), "topic show old -b "+addr)
				return strings.Contains(errs, want), errs
			})
		}
	}
	const plain = "topics: [{name: old, config: {min.insync.replicas: 2}}]"
	turnedOn := strings.Replace(plain, "2}", "2, gregor.flush.replicas: all-but-one}", 1)
	expect(plain, "apply -f -", 0, "")
	awaitShown("groups:")
	expect(turnedOn, "apply -f - --reversible-only", 1, "cannot be undone: the rules for elections stay")
	expect("", "config set old gregor.flush.replicas=all-but-one", 0, "stay for its life, even if you remove the setting")
	awaitShown("elections: the topic has gregor.flush.replicas=all-but-one")
	expect("", "config set old --unset gregor.flush.replicas", 0, "changed old")
	awaitShown("elections: the topic has had gregor.flush.replicas=all-but-one")

	expect(plain, "apply -f - --check", 0, "")
	expect("", "config set old gregor.durable=false", 1, "has had gregor.flush.replicas=all-but-one cannot have gregor.durable=false")
	expect("", "cluster balance --topic old --replicas 2", 0, "has had gregor.flush.replicas=all-but-one, so the controller refuses")
	awaitWarning("config set old min.insync.replicas=1", "until you request an unclean election")
	expect("", "topic create fresh --like old", 0, "")
	expect("", "config set fresh gregor.durable=false", 0, "")
	expect(turnedOn, "apply -f - --reversible-only", 0, "+ gregor.flush.replicas: all-but-one")
}
