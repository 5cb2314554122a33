// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
)

// collection is a list of resources at path, each of which is at path/id.
type collection struct {
	path, id, kind string
	load           func(*call) ([]resource, error)
}

// resource is an element of a collection.
type resource struct {
	path   string // below the cluster, escaped
	fields object
}

// pathOf joins escaped segments.
func pathOf(segments ...any) (path string) {
	for _, s := range segments {
		path += "/" + url.PathEscape(fmt.Sprint(s))
	}
	return path
}

func (c *call) url(path string) string {
	return c.baseURL() + pathOf("v3", "clusters", c.path("cluster")) + path
}

func (c *call) related(path string) object { return object{"related": c.url(path)} }

// render adds what all resources have.
func (c *call) render(kind string, r resource) object {
	metadata := object{"self": c.url(r.path)}
	if !strings.Contains(r.path, "?") {
		metadata["resource_name"] = resourceName(c.path("cluster"), r.path)
	}
	r.fields["kind"] = kind
	r.fields["metadata"] = metadata
	r.fields["cluster_id"] = c.path("cluster")
	return r.fields
}

// resourceName turns /topics/a/partitions/0 into crn:///kafka=ID/topic=a/partition=0.
func resourceName(cluster, path string) string {
	name := "crn:///kafka=" + cluster
	for i, segment := range strings.Split(path, "/")[1:] {
		if i%2 == 0 {
			name += "/" + strings.TrimSuffix(segment, "s")
		} else {
			name += "=" + segment
		}
	}
	return name
}

func (c *call) renderAll(kind string, resources []resource) []object {
	data := make([]object, len(resources))
	for i, r := range resources {
		data[i] = c.render(kind, r)
	}
	return data
}

func (of collection) list(c *call) (any, error) {
	resources, err := of.load(c)
	if err != nil {
		return nil, err
	}
	return object{
		"kind":     of.kind + "List",
		"metadata": object{"self": c.baseURL() + c.r.URL.RequestURI(), "next": nil},
		"data":     c.renderAll(of.kind, resources),
	}, nil
}

func (of collection) get(c *call) (any, error) {
	resources, err := of.load(c)
	if err != nil {
		return nil, err
	}
	// The path of a resource begins after /v3/clusters/ID.
	wanted := strings.Join(strings.Split(c.r.URL.Path, "/")[4:], "/")
	for _, r := range resources {
		if path, _ := url.PathUnescape(r.path); strings.TrimPrefix(path, "/") == wanted {
			return c.render(of.kind, r), nil
		}
	}
	return nil, errorf(http.StatusNotFound, "%.300s cannot be found.", wanted)
}

func loadClusters(c *call) ([]resource, error) {
	id, err := c.clusterID(c.ctx)
	if err != nil {
		return nil, err
	}
	c.r.SetPathValue("cluster", id)
	m, err := c.brokers(c.ctx)
	if err != nil {
		return nil, err
	}
	return []resource{{"", object{
		"controller": c.related(pathOf("brokers", m.ControllerID)), "acls": c.related("/acls"), "brokers": c.related("/brokers"),
		"broker_configs": c.related("/broker-configs"), "consumer_groups": c.related("/consumer-groups"), "topics": c.related("/topics"),
	}}}, nil
}

func loadBrokers(c *call) (list []resource, err error) {
	m, err := c.brokers(c.ctx)
	if err != nil {
		return nil, err
	}
	for _, b := range m.Brokers {
		path := pathOf("brokers", b.NodeID)
		list = append(list, resource{path, object{
			"broker_id": b.NodeID, "host": b.Host, "port": b.Port, "rack": b.Rack, "configs": c.related(path + "/configs"),
		}})
	}
	return list, nil
}
