// SPDX-License-Identifier: Apache-2.0

package route

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/security/acl"
)

func TestPlanIsAppliedOnlyWhenAllowedAndConfirmed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		applied := 0
		b := open(t, nil, areaOf(Change("delete", "nothing", func(c *Call, _ None) (*Plan, error) {
			p := &Plan{Columns: []string{"Number"}, Confirm: "name", Summary: fmt.Sprint("applying: ", c.Applying())}
			for i := range maxPlanRows + 5 {
				p.AddRow(i)
			}
			p.Apply = func() error {
				applied++
				p.Done = fmt.Sprint("done while applying: ", c.Applying())
				return nil
			}
			return p, nil
		})))
		b.expect(200, "delete", `{}`, `["199"],["and 5 more"]],"summary":"applying: false"`)
		b.expect(423, "delete?apply=name", `{}`, "view only")
		b.expect(200, "session/changes", `{"allow":true}`, "")
		b.expect(409, "delete?apply=other", `{}`, "typing name")
		b.expect(200, "delete?apply=name", `{}`, "done while applying: true")

		b.server.config.ChangesNever = true
		b.expect(423, "delete?apply=name", `{}`, "view only")
		b.server.config.ChangesNever = false
		time.Sleep(changesTime)
		b.expect(423, "delete?apply=name", `{}`, "view only")
		if applied != 1 {
			t.Errorf("the plan was applied %d times, want 1", applied)
		}
	})
}

func TestPlanningIsRepeatedOnlyAfterALostConnection(t *testing.T) {
	for err, want := range map[error]int{io.EOF: 1 + planRetries, kerr.TopicAuthorizationFailed: 1, Invalid("Wrong."): 1} {
		synctest.Test(t, func(t *testing.T) {
			attempts := 0
			_, got := planWithRetries(&Call{Ctx: t.Context()}, func() (*Plan, error) {
				attempts++
				return nil, err
			})
			if attempts != want || !errors.Is(got, err) {
				t.Errorf("%v: %d attempts and the error %v, want %d", err, attempts, got, want)
			}
		})
	}
}

func TestOnlyARefusedApplyIsAudited(t *testing.T) {
	node := &fakeNode{}
	b := open(t, node, areaOf(Change("delete", "nothing", func(c *Call, in struct{ Topic string }) (*Plan, error) {
		return nil, c.Require(acl.Topic, acl.Delete, in.Topic)
	})))
	b.expect(200, "login", `{"user":"ann","password":"ann"}`, "")
	b.expect(200, "session/changes", `{"allow":true}`, "")
	b.expect(403, "delete", `{"topic":"planned"}`, "gregor acl why ann delete --topic planned")
	b.expect(403, "delete?apply", `{"topic":"tried"}`, "User:ann needs the permission DELETE on topic tried.")
	if want := []string{"User:ann delete tried"}; !slices.Equal(node.denials, want) {
		t.Errorf("the denials are %q, want %q", node.denials, want)
	}
}
