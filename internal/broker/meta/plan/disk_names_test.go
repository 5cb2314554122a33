// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

func TestNamesThatTheDisksCannotHold(t *testing.T) {
	t.Parallel()
	img := with(t, cluster(t, 1), meta.TopicRecord{Name: "orders", ID: meta.UUID{15: 9}})
	cases := []struct {
		name string
		want *kerr.Error
	}{
		{"Orders", kerr.InvalidTopicException},
		{"Events", nil},
		{"events", kerr.InvalidTopicException},
		{"__Consumer_Offsets", kerr.InvalidTopicException},
		{"__CLUSTER_METADATA", kerr.InvalidTopicException},
		{"__consumer_offsets", nil},
		{"con.orders", kerr.InvalidTopicException},
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	for _, c := range cases {
		req.Topics = append(req.Topics, topic(c.name, 1, 1))
	}

	windows := env()
	windows.Disks = DiskNames{IgnoresCase: true, IsReserved: func(directory string) bool { return directory == "con.orders-0" }}
	_, onWindows := CreateTopics(img, req, windows)
	_, onLinux := CreateTopics(img, req, env())
	for i, c := range cases {
		check(t, c.name+" on Windows", onWindows.Topics[i].ErrorCode, c.want)
		check(t, c.name+" on Linux", onLinux.Topics[i].ErrorCode, nil)
	}
}
