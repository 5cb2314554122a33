// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

func TestIncrementalAlterConfigs(t *testing.T) {
	t.Parallel()
	const (
		set = kmsg.IncrementalAlterConfigOpSet
		del = kmsg.IncrementalAlterConfigOpDelete
		app = kmsg.IncrementalAlterConfigOpAppend
		sub = kmsg.IncrementalAlterConfigOpSubtract
	)
	type op struct {
		key   string
		op    kmsg.IncrementalAlterConfigOp
		value string
	}
	res := meta.Resource{Type: meta.TopicResource, Name: "old"}
	five, list := "5", "a,b"
	for _, c := range []struct {
		what string
		typ  kmsg.ConfigResourceType
		name string
		ops  []op
		want *kerr.Error
		left string // the settings of the resource afterwards
		n    int    // records
	}{
		{"set", 2, "old", []op{{"text", set, "x"}}, nil, "[{list a,b} {number 5} {text x}]", 1},
		{"set the same", 2, "old", []op{{"number", set, "5"}}, nil, "[{list a,b} {number 5}]", 0},
		{"delete", 2, "old", []op{{"number", del, "null"}}, nil, "[{list a,b}]", 1},
		{"delete what is not set", 2, "old", []op{{"text", del, "null"}}, nil, "[{list a,b} {number 5}]", 0},
		{"append", 2, "old", []op{{"list", app, "b,c"}}, nil, "[{list a,b,c} {number 5}]", 1},
		{"subtract", 2, "old", []op{{"list", sub, "a,z"}}, nil, "[{list b} {number 5}]", 1},
		{"append to a default", 2, "wide", []op{{"list", app, "c"}}, nil, "[{list delete,c}]", 1},
		{"append to a number", 2, "old", []op{{"number", app, "1"}}, kerr.InvalidConfig, "", 0},
		{"one bad key", 2, "old", []op{{"text", set, "x"}, {"colour", set, "x"}}, kerr.InvalidConfig, "", 0},
		{"a key twice", 2, "old", []op{{"text", set, "x"}, {"text", del, "null"}}, kerr.InvalidRequest, "", 0},
		{"a null value", 2, "old", []op{{"text", set, "null"}}, kerr.InvalidRequest, "", 0},
		{"unknown operation", 2, "old", []op{{"text", 9, "x"}}, kerr.InvalidRequest, "", 0},
		{"unknown topic", 2, "none", []op{{"text", set, "x"}}, kerr.UnknownTopicOrPartition, "", 0},
		{"illegal topic", 2, "a/b", []op{{"text", set, "x"}}, kerr.InvalidTopicException, "", 0},
		{"illegal topic, a null value", 2, "a/b", []op{{"text", set, "null"}}, kerr.InvalidRequest, "", 0},
		{"illegal topic, append to a number", 2, "a/b", []op{{"number", app, "1"}}, kerr.InvalidConfig, "", 0},
		{"no topic", 2, "", []op{{"text", set, "x"}}, kerr.InvalidRequest, "", 0},
		{"a broker", 4, "1", []op{{"any", set, "x"}}, nil, "[{any x}]", 1},
		{"all brokers", 4, "", []op{{"any", set, "x"}}, nil, "[{any x}]", 1},
		{"a broker, deleting what is not set", 4, "1", []op{{"any", del, "null"}}, nil, "[]", 1},
		{"an unknown broker", 4, "9", []op{{"any", set, "x"}}, kerr.BrokerIDNotRegistered, "", 0},
		{"no broker's name", 4, "x", []op{{"any", set, "x"}}, kerr.InvalidRequest, "", 0},
		{"a code of the schema's", 4, "1", []op{{"closed", set, "x"}}, kerr.ClusterAuthorizationFailed, "", 0},
		{"a group", 32, "g", []op{{"any", set, "x"}}, nil, "[{any x}]", 1},
		{"no group", 32, "", []op{{"any", set, "x"}}, kerr.InvalidRequest, "", 0},
		{"client metrics", 16, "m", []op{{"any", set, "x"}}, nil, "[{any x}]", 1},
		{"an unknown type", 77, "m", []op{{"any", set, "x"}}, kerr.InvalidRequest, "", 0},
	} {
		img := with(t,
			cluster(t, 2),
			meta.ConfigRecord{Resource: res, Key: "number", Value: &five},
			meta.ConfigRecord{Resource: res, Key: "list", Value: &list},
		)
		req := kmsg.NewPtrIncrementalAlterConfigsRequest()
		r := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: c.typ, ResourceName: c.name}
		for _, o := range c.ops {
			k := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: o.key, Op: o.op}
			if o.value != "null" {
				k.Value = &o.value
			}
			r.Configs = append(r.Configs, k)
		}
		req.Resources = append(req.Resources, r)
		records, resp := IncrementalAlterConfigs(img, req, env())
		check(t, c.what, resp.Resources[0].ErrorCode, c.want)
		next := with(t, img, records...)
		if got := fmt.Sprint(next.Settings(meta.ResourceType(c.typ), c.name)); len(records) != c.n || (c.want == nil && got != c.left) {
			t.Errorf("%s: %d records, %s", c.what, len(records), got)
		}
	}
}

func TestAlterConfigs(t *testing.T) {
	t.Parallel()
	res := meta.Resource{Type: meta.TopicResource, Name: "old"}
	five, list, x := "5", "a,b", "x"
	img := with(t,
		cluster(t, 1),
		meta.ConfigRecord{Resource: res, Key: "number", Value: &five},
		meta.ConfigRecord{Resource: res, Key: "list", Value: &list},
	)
	req := kmsg.NewPtrAlterConfigsRequest()
	r := kmsg.AlterConfigsRequestResource{
		ResourceType: 2,
		ResourceName: "old",
		Configs:      []kmsg.AlterConfigsRequestResourceConfig{{Name: "text", Value: &x}, {Name: "number", Value: &five}},
	}
	req.Resources = append(req.Resources, r)
	records, resp := AlterConfigs(img, req, env())
	check(t, "replace", resp.Resources[0].ErrorCode, nil)
	if got := fmt.Sprint(with(t, img, records...).Settings(meta.TopicResource, "old")); got != "[{number 5} {text x}]" {
		t.Error(got)
	}
	illegal := kmsg.NewPtrAlterConfigsRequest()
	illegal.Resources = []kmsg.AlterConfigsRequestResource{
		{ResourceType: 2, ResourceName: "a/b", Configs: []kmsg.AlterConfigsRequestResourceConfig{{Name: "text"}}},
		{ResourceType: 2, ResourceName: "c/d"},
	}
	_, resp = AlterConfigs(img, illegal, env())
	check(t, "illegal topic, a null value", resp.Resources[0].ErrorCode, kerr.InvalidRequest)
	check(t, "illegal topic", resp.Resources[1].ErrorCode, kerr.InvalidTopicException)
	req.Resources = append(req.Resources, r)
	if records, resp := AlterConfigs(img, req, env()); len(records) > 0 ||
		len(resp.Resources) != 1 || resp.Resources[0].ErrorCode != kerr.InvalidRequest.Code {
		t.Errorf("a resource twice: %+v", resp.Resources)
	}
}
