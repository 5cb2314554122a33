// SPDX-License-Identifier: Apache-2.0

package link

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/diagnose/linkstatus"
	"gregor/internal/testing/assert"
)

var errDenied = errors.New("it is denied")

func TestRefusedRequests(t *testing.T) {
	t.Parallel()
	type request = linkstatus.Request
	unreachable := func(s *scene) { s.describeErr = errDenied }
	for _, c := range []struct {
		what    string
		request request
		change  func(*scene)
		code    *kerr.Error
		message string
	}{
		{"a name that is a path", request{Action: linkstatus.Create, Link: "../new"}, nil, kerr.InvalidRequest, "The name of a link"},
		{"a long name", request{Action: linkstatus.Create, Link: strings.Repeat("n", 65)}, nil, kerr.InvalidRequest, "The name of a link"},
		{"a change of all links", request{Action: linkstatus.Delete}, nil, kerr.InvalidRequest, "The name of a link"},
		{"an unknown link", request{Action: linkstatus.Status, Link: "new"}, nil, kerr.ResourceNotFound, "There is no link new"},
		{"an unknown action", request{Action: "rewind", Link: "old"}, nil, kerr.InvalidRequest, `does not know the action "rewind"`},
		{"a name that exists", request{Action: linkstatus.Create, Link: "old"}, nil, kerr.DuplicateResource, "exists already"},
		{"an invalid pattern", request{Action: linkstatus.Alter, Link: "old", Topics: []string{"("}}, nil, kerr.InvalidRequest, "("},
		{"too many patterns", request{Action: linkstatus.Create, Link: "new", Groups: make([]string, maxPatterns+1)}, nil, kerr.InvalidRequest, "at most 1000 patterns"},
		{"schemas beside our own", request{Action: linkstatus.Alter, Link: "old", Schemas: true}, nil, kerr.PolicyViolation, "schema ids would differ"},
		{"a promotion without a time-out", request{Action: linkstatus.Promote, Link: "old"}, nil, kerr.InvalidRequest, "must be above 0"},
		{"an endless promotion", request{Action: linkstatus.Promote, Link: "old", TimeoutMillis: 1 << 62}, nil, kerr.InvalidRequest, "must be above 0"},
		{"a deletion with mirrors", request{Action: linkstatus.Delete, Link: "old"}, nil, kerr.PolicyViolation, "still has mirrors: t"},
		{"a creation without the source", request{Action: linkstatus.Create, Link: "new"}, unreachable, kerr.InvalidConfig, "it is denied"},
		{"a check without the source", request{Action: linkstatus.Check, Link: "new"}, unreachable, kerr.InvalidConfig, "it is denied"},
		{"a check of this cluster", request{Action: linkstatus.Check, Link: "new"}, func(s *scene) { s.clusterID = "target" }, kerr.InvalidConfig, "The source is this cluster"},
		{"the ACLs of another cluster", request{Action: linkstatus.ReadAccess, Link: "old"}, func(s *scene) { s.clusterID = "third" }, kerr.InvalidConfig, "now leads to cluster third"},
		{"ACLs that cannot be read", request{Action: linkstatus.ReadAccess, Link: "old"}, nil, kerr.InvalidConfig, "not readable"},
	} {
		simulate(t, func(s *testSite) {
			s.createLink()
			assert.NoError(t, s.commit(func(*meta.Image) ([]meta.Record, error) {
				return []meta.Record{meta.TopicRecord{Name: plan.SchemasTopic, ID: meta.UUID{9}}}, nil
			}))
			if c.change != nil {
				s.change(c.change)
			}

			if _, err := s.service.Do(&c.request); !errors.Is(err, c.code) || !strings.Contains(err.Error(), c.message) {
				t.Errorf("%s: %v, want %s with %q", c.what, err, c.code.Message, c.message)
			}
		})
	}
}

func TestCheckNamesWhatWouldNotBeCopied(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		what   string
		change func(*scene)
		want   string
	}{
		{"records that may not be read", func(s *scene) { s.fetchErr = errDenied }, "it is denied"},
		{"settings that may not be read", func(s *scene) { s.settingsErr = errDenied }, "it is denied"},
		{"groups that may not be read", func(s *scene) { s.groupsErr = errDenied }, "it is denied"},
		{"a partition without a leader", func(s *scene) { s.leaders = []plan.Leader{{Broker: -1}} }, "it has no leader"},
	} {
		simulate(t, func(s *testSite) {
			s.change(c.change)
			before := s.image()
			check := linkstatus.Request{Action: linkstatus.Check, Link: "new", Topics: []string{"t"}, Groups: []string{"g"}}
			resp, err := s.service.Do(&check)
			assert.NoError(t, err)
			wantPart(t, "the problems with "+c.what, fmt.Sprint(resp.Preview.Problems), c.want)
			assert.Equal(t, "whether the metadata is unchanged", s.image() == before, true)
		})
	}
}

func TestPeersAreAnsweredOnlyAfterTheStart(t *testing.T) {
	t.Parallel()
	_, err := New().ServePeer(t.Context(), []byte("{}"))
	assert.Equal(t, "the error before the start", err, error(kerr.BrokerNotAvailable))

	simulate(t, func(s *testSite) {
		s.createLink()
		answer, err := s.service.ServePeer(s.t.Context(), []byte(`{"Status":""}`))
		assert.NoError(t, err)
		wantPart(t, "the answer", string(answer), `"topic":"t"`)

		_, err = s.service.ServePeer(s.t.Context(), []byte("{"))
		assert.Result(t, "a broken request", "", err, "error: unexpected end")
	})
}

func wantPart(t *testing.T, what, got, part string) {
	t.Helper()
	if !strings.Contains(got, part) {
		t.Errorf("%s = %q, want it to have %q", what, got, part)
	}
}
