// SPDX-License-Identifier: Apache-2.0

package admin_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	. "gregor/internal/client/admin"
	"gregor/internal/diagnose/linkstatus"
)

func TestAskLinks(t *testing.T) {
	f := start(t)
	if resp, err := AskLinks(t.Context(), f.cl, linkstatus.Request{Action: linkstatus.Status}); err != nil || len(resp.Links) > 0 {
		t.Errorf("status: %+v, %v, want no links", resp, err)
	}
	refusals := map[linkstatus.Action]error{linkstatus.Promote: kerr.ResourceNotFound, linkstatus.Create: kerr.InvalidRequest}
	for action, want := range refusals {
		if _, err := AskLinks(t.Context(), f.cl, linkstatus.Request{Action: action, Link: "old"}); !errors.Is(err, want) {
			t.Errorf("%s at an embedded broker: %v, want %v", action, err, want)
		}
	}
	if _, err := LinkResponse(&kmsg.DescribeLogDirsResponse{}); !errors.Is(err, ErrNoLinks) {
		t.Errorf("Kafka's response: %v, want %v", err, ErrNoLinks)
	}
}

func TestReadAccess(t *testing.T) {
	f := start(t)
	f.check(AlterQuotas(t.Context(), f.cl, []EntityPart{{Type: QuotaUser}}, []QuotaValue{{"producer_byte_rate", 1e6}}, nil))
	access, err := ReadAccess(t.Context(), f.cl)
	f.check(err)
	noACLs := slices.ContainsFunc(access.Unread, func(s string) bool { return strings.HasPrefix(s, "ACLs") })
	if len(access.Quotas) != 1 || access.Quotas[0].Values["producer_byte_rate"] != 1e6 || !noACLs {
		t.Errorf("got %+v, want the quota, and the ACLs unread without access control", access)
	}
}
