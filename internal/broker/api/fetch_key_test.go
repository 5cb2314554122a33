// SPDX-License-Identifier: Apache-2.0

package api

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/protocol/extension"
	"gregor/internal/security/acl"
	"gregor/internal/testing/assert"
)

// pagedLog answers a read by key with the key itself. The first read of some keys is held up.
type pagedLog struct {
	*fakeLog
	reads atomic.Int32
}

type endedDownload struct{}

func (endedDownload) Notify(w replica.Waker) { w.Wake(1) }

func (l *pagedLog) Read(r replica.ReadRequest) (replica.Read, error) {
	if r.Key == nil || string(r.Key.Key) == "plain" {
		return l.fakeLog.Read(r)
	}

	isFirst := l.reads.Add(1) == 1
	switch key := string(r.Key.Key); {
	case key == "absent":
		return replica.Read{Page: &extension.KeyPage{Done: true}}, nil
	case key == "slow":
		time.Sleep(time.Second)
		return replica.Read{Page: &extension.KeyPage{Done: true}}, nil
	case key == "cold" && isFirst:
		return replica.Read{Page: &extension.KeyPage{}, Pending: endedDownload{}}, nil
	case key == "late" && isFirst:
		return replica.Read{}, kerr.OffsetNotAvailable
	default:
		return replica.Read{Page: &extension.KeyPage{Done: true}, Slice: storage.Slice{Bytes: []byte(key), N: len(key)}}, nil
	}
}

type pagedPartitions struct {
	fakePartitions
	log pagedLog
}

func (p *pagedPartitions) GetName(string, int32) (Partition, error) { return &p.log, nil }

func (p *pagedPartitions) GetByID([16]byte, int32) (Partition, error) { return &p.log, nil }

func newPagedPartitions() *pagedPartitions {
	var parts pagedPartitions
	parts.log.fakeLog = parts.add("orders", 1, 1)[0]
	return &parts
}

func TestFetchByKey(t *testing.T) {
	t.Parallel()
	parts := newPagedPartitions()
	_, dial := serve(t, NewFetch(FetchConfig{Partitions: parts}).Routes())
	client := dial()

	const forEver = 1 << 30
	for _, c := range []struct {
		key                string
		wait, sessionEpoch int32
		want               string
	}{
		{"warm", forEver, -1, `code 0, page true, done true, "warm"`},
		{"absent", forEver, -1, `code 0, page true, done true, ""`},
		{"cold", forEver, -1, `code 0, page true, done true, "cold"`},
		{"late", 1, -1, `code 0, page true, done true, "late"`},
		{"plain", 1, -1, `code 0, page false, done false, ""`},
		{"in a session", 1, 0, `code 0, page false, done false, ""`},
		{"malformed", forEver, -1, `code 42, page false, done false, ""`},
	} {
		parts.log.reads.Store(0)
		req := fetchFrom(12, "orders", 1, 0)
		req.MinBytes, req.MaxWaitMillis, req.SessionEpoch = 1000, c.wait, c.sessionEpoch
		tags := &req.Topics[0].Partitions[0].UnknownTags
		extension.KeyQuery{Key: []byte(c.key), Before: extension.ToEnd}.Set(tags)
		if c.key == "malformed" {
			tags.Set(extension.TagKeyQuery, []byte{1})
		}

		got := client.ask(req).(*kmsg.FetchResponse).Topics[0].Partitions[0]
		page, found, err := extension.FindKeyPage(&got.UnknownTags)
		answer := fmt.Sprintf("code %d, page %t, done %t, %q", got.ErrorCode, found, page.Done, got.RecordBatches)
		assert.Result(t, c.key, answer, err, c.want)
		assert.Equal(t, "waiters that are left", parts.log.waiting(), 0)
	}
}

// askForKey serves a read by key without a connection, and describes the response.
func askForKey(t *testing.T, f *Fetch, c *Call, key string) string {
	t.Helper()
	req := fetchFrom(c.Version, "orders", 1, 0)
	req.SessionEpoch, req.MaxWaitMillis = finalEpoch, 1000
	extension.KeyQuery{Key: []byte(key), Before: extension.ToEnd}.Set(&req.Topics[0].Partitions[0].UnknownTags)
	c.watch.start()
	reply, _ := f.serve(t.Context(), c, req.AppendTo(nil))
	defer reply.Owner.Release()

	body := slices.Clone(reply.Body)
	for _, part := range reply.Parts {
		body = append(body, part.Bytes...)
	}
	resp := kmsg.FetchResponse{Version: c.Version}
	assert.NoError(t, resp.ReadFrom(body))
	if resp.ThrottleMillis > 0 {
		return fmt.Sprintf("throttled, %d topics", len(resp.Topics))
	}

	got := resp.Topics[0].Partitions[0]
	_, hasPage := extension.Find(&got.UnknownTags, extension.TagKeyPage)
	return fmt.Sprintf("code %d, page %t, %d bytes", got.ErrorCode, hasPage, len(got.RecordBatches))
}

func TestFetchByKeyNeedsTheRightToRead(t *testing.T) {
	t.Parallel()
	const served, refused = "code 0, page true, 4 bytes", "code 29, page false, 0 bytes"
	for operation, want := range map[acl.Operation]string{acl.Read: served, acl.Write: refused, acl.Describe: refused} {
		rights := acl.NewRules(slices.Values([]acl.Entry{{
			Resource: acl.Topic, Pattern: acl.Literal, Name: "orders", Principal: "User:ann", Host: "*",
			Operation: operation, Permission: acl.Allow,
		}}), acl.Options{}).Of("User:ann", "127.0.0.1")
		assert.Equal(t, fmt.Sprint("conditions with ", operation), producerRights{&Call{rights: rights}}.MayRead("orders"), want != refused)

		for _, version := range []int16{12, 13} { // by name and by id
			parts := newPagedPartitions()
			got := askForKey(t, NewFetch(FetchConfig{Partitions: parts}), &Call{Version: version, rights: rights}, "warm")
			assert.Equal(t, fmt.Sprintf("version %d with %v", version, operation), got, want)
			assert.Equal(t, "the log was searched", parts.log.reads.Load() > 0, want != refused)
		}
	}
}

// A response over the byte quota loses its records. With its page, a client would take them for absent.
func TestFetchByKeyCountsInQuotas(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := NewFetch(FetchConfig{Partitions: newPagedPartitions(), Quotas: limitsOf(0, 100, 0)})
		ask := func(key string) string { return askForKey(t, f, &Call{Version: 12, ClientID: "c"}, key) }
		large := strings.Repeat("k", 600)
		assert.Equal(t, "within the byte quota", ask(large), "code 0, page true, 600 bytes")
		assert.Equal(t, "over the byte quota", ask(large), "throttled, 0 topics")

		f = NewFetch(FetchConfig{Partitions: newPagedPartitions(), Quotas: limitsOf(0, 0, 1)})
		assert.Equal(t, "a second of waiting for a new leader", ask("late"), "code 0, page true, 4 bytes")
		assert.Equal(t, "a second of searching", ask("slow"), "throttled, 1 topics")
	})
}
