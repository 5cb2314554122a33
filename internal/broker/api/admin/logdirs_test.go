// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"fmt"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/api/apitest"
	"gregor/internal/broker/storage"
)

func TestLogDirsOfRealLogs(t *testing.T) {
	t.Parallel()
	s := apitest.ServeLogs(t)
	s.Produce(t, "t", 0, 5, 0, 1, 3)
	l := &LogDirs{Partitions: s, Hosted: s.Table}
	describe := func(topics []kmsg.DescribeLogDirsRequestTopic) (names []string, size int64) {
		t.Helper()
		resp, err := l.describe(context.Background(), &api.Call{Version: 4}, &kmsg.DescribeLogDirsRequest{Topics: topics})
		if err != nil {
			t.Fatal(err)
		}
		dirs := resp.(*kmsg.DescribeLogDirsResponse).Dirs
		if len(dirs) != 2 {
			t.Fatalf("%d directories", len(dirs))
		}
		for _, d := range dirs {
			if d.ErrorCode != 0 || d.TotalBytes <= 0 {
				t.Errorf("%+v", d)
			}
			for _, topic := range d.Topics {
				for _, p := range topic.Partitions {
					names = append(names, topic.Topic+"-"+fmt.Sprint(p.Partition))
					size += p.Size
				}
			}
		}
		slices.Sort(names)
		return names, size
	}
	if names, size := describe(nil); !slices.Equal(names, []string{"compacted-0", "t-0", "t-1"}) || size < 61 {
		t.Errorf("all: %v, %d bytes", names, size)
	}
	someOfT := []kmsg.DescribeLogDirsRequestTopic{{Topic: "t", Partitions: []int32{1, 7}}}
	if names, _ := describe(someOfT); !slices.Equal(names, []string{"t-1"}) {
		t.Errorf("one: %v", names)
	}
	if names, _ := describe([]kmsg.DescribeLogDirsRequestTopic{}); len(names) != 0 {
		t.Errorf("none: %v", names)
	}
	here := s.Table.Named("t", 0).Log().Dir().Path()
	there := map[string]string{"/a": "/b", "/b": "/a"}[here]
	for _, c := range []struct {
		dir, topic string
		code       int16
	}{
		{here, "t", 0}, {there, "t", 0}, {"/c", "t", kerr.LogDirNotFound.Code},
		{here, "u", kerr.UnknownTopicOrPartition.Code}, {here, string(make([]byte, 249)), kerr.InvalidTopicException.Code},
	} {
		resp, err := l.alter(context.Background(), &api.Call{}, &kmsg.AlterReplicaLogDirsRequest{Dirs: []kmsg.AlterReplicaLogDirsRequestDir{
			{Dir: c.dir, Topics: []kmsg.AlterReplicaLogDirsRequestDirTopic{{Topic: c.topic, Partitions: []int32{0}}}}}})
		if err != nil {
			t.Fatal(err)
		}
		if got := resp.(*kmsg.AlterReplicaLogDirsResponse).Topics[0].Partitions[0]; got.ErrorCode != c.code {
			t.Errorf("move %q to %s: code %d, want %d", c.topic, c.dir, got.ErrorCode, c.code)
		}
	}
	s.AwaitMove(t, "t", 0, there)
	l.HomeName = there[1:]
	if err := l.move("/", "t", 0); err != nil {
		t.Errorf("move to the directory around a home: %v", err)
	}
	s.Produce(t, "t", 0, 5, 3, 2, 1)
	// A move that is slow shows both logs, and how far the future one is behind.
	s.Rate.Store(1)
	for i := range int32(3) {
		s.Produce(t, "t", 0, 5, 4+i, 2, 1)
	}
	target := s.Dirs[slices.IndexFunc(s.Dirs, func(d *storage.Dir) bool { return d.Path() == here })]
	if err := s.Table.Move(s.Table.Named("t", 0), target); err != nil {
		t.Fatal(err)
	}
	resp, err := l.describe(context.Background(), &api.Call{Version: 4}, &kmsg.DescribeLogDirsRequest{
		Topics: []kmsg.DescribeLogDirsRequestTopic{{Topic: "t", Partitions: []int32{0}}}})
	if err != nil {
		t.Fatal(err)
	}
	seen := 0
	for _, d := range resp.(*kmsg.DescribeLogDirsResponse).Dirs {
		for _, topic := range d.Topics {
			for _, p := range topic.Partitions {
				seen++
				if p.IsFuture != (d.Dir == here) || p.OffsetLag < 0 || p.OffsetLag > 7 || (!p.IsFuture && (p.OffsetLag != 0 ||
					p.Size == 0)) {
					t.Errorf("in %s: %+v", d.Dir, p)
				}
			}
		}
	}
	if seen != 2 {
		t.Errorf("%d replicas of t-0", seen)
	}
	s.Rate.Store(0)
	s.AwaitMove(t, "t", 0, here)
}
