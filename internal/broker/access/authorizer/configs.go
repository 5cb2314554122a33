// SPDX-License-Identifier: Apache-2.0

package authorizer

import (
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
)

// ofCluster tells whether the rights to the settings of a resource are those to the cluster.
//
// Differs from Kafka, which refuses an unknown type as invalid for everybody: here a type that is added needs the
// rights to the cluster until it is given others.
func ofCluster(kind kmsg.ConfigResourceType) bool {
	return kind != kmsg.ConfigResourceTypeTopic && kind != kmsg.ConfigResourceTypeGroupConfig
}

// config returns the error of a client that may not do the operation on the settings of a resource.
func (c check) config(op acl.Operation, kind kmsg.ConfigResourceType, name string) *kerr.Error {
	switch {
	case ofCluster(kind) && !c.cluster(op):
		return kerr.ClusterAuthorizationFailed
	case kind == kmsg.ConfigResourceTypeTopic && !c.May(acl.Topic, op, name):
		return kerr.TopicAuthorizationFailed
	case kind == kmsg.ConfigResourceTypeGroupConfig && !c.May(acl.Group, op, name):
		return kerr.GroupAuthorizationFailed
	}
	return nil
}

func (c check) describeConfigs(q *kmsg.DescribeConfigsRequest) (kmsg.Response, func(kmsg.Response)) {
	var out []kmsg.DescribeConfigsResponseResource
	take(&q.Resources, func(r *kmsg.DescribeConfigsRequestResource) bool {
		err := c.config(acl.DescribeConfigs, r.ResourceType, r.ResourceName)
		if err != nil {
			o := kmsg.NewDescribeConfigsResponseResource()
			o.ResourceType, o.ResourceName, o.ErrorCode, o.ErrorMessage = r.ResourceType, r.ResourceName, err.Code, &err.Description
			out = append(out, o)
		}
		return err != nil
	})
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.DescribeConfigsResponse)
		r.Resources = append(r.Resources, out...)
	}
}

func (c check) alterConfigs(q *kmsg.AlterConfigsRequest) (kmsg.Response, func(kmsg.Response)) {
	var out []kmsg.AlterConfigsResponseResource
	take(&q.Resources, func(r *kmsg.AlterConfigsRequestResource) bool {
		err := c.config(acl.AlterConfigs, r.ResourceType, r.ResourceName)
		if err != nil {
			out = append(out, kmsg.AlterConfigsResponseResource{
				ResourceType: r.ResourceType,
				ResourceName: r.ResourceName,
				ErrorCode:    err.Code,
				ErrorMessage: &err.Description,
			})
		}
		return err != nil
	})
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.AlterConfigsResponse)
		r.Resources = append(r.Resources, out...)
	}
}

func (c check) incrementalAlterConfigs(q *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, func(kmsg.Response)) {
	var out []kmsg.IncrementalAlterConfigsResponseResource
	take(&q.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) bool {
		if r.ResourceType == kmsg.ConfigResourceTypeBrokerLogger && c.quietly().cluster(acl.ClusterAction) {
			return false // This suffices on a controller's listener, and the handler knows the listener.
		}
		err := c.config(acl.AlterConfigs, r.ResourceType, r.ResourceName)
		if err != nil {
			out = append(out, kmsg.IncrementalAlterConfigsResponseResource{
				ResourceType: r.ResourceType,
				ResourceName: r.ResourceName,
				ErrorCode:    err.Code,
				ErrorMessage: &err.Description,
			})
		}
		return err != nil
	})
	return nil, func(resp kmsg.Response) {
		r := resp.(*kmsg.IncrementalAlterConfigsResponse)
		r.Resources = append(r.Resources, out...)
	}
}
