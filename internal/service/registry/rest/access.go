// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"net/http"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/security/acl"
	"gregor/internal/service/httpd"
	"gregor/internal/service/registry/subjects"
)

// resourceOf returns the resource whose ACLs apply to a subject or context.
func resourceOf(name subjects.Name) (acl.ResourceType, string) {
	if name.Subject == "" {
		return acl.Cluster, acl.ClusterName
	}
	if topic, ok := strings.CutSuffix(name.Subject, "-key"); ok {
		return acl.Topic, topic
	}
	return acl.Topic, strings.TrimSuffix(name.Subject, "-value")
}

func (c *call) authorize(op acl.Operation, name subjects.Name) error {
	if op == filtered {
		return nil
	}
	kind, resource := resourceOf(name)
	switch allowed, err := c.May(c.ctx, kind, op, resource); {
	case err != nil:
		return httpd.Errorf(http.StatusServiceUnavailable, "The permissions cannot be checked: %v", err)
	case !allowed:
		return subjects.Forbidden.Errorf("The request needs %v on %v %s", kmsg.ACLOperation(op), kmsg.ACLResourceType(kind), resource)
	}
	return nil
}

// visible returns the versions of the subjects that the identity may describe.
func (c *call) visible(versions []*subjects.Version) (allowed []*subjects.Version, _ error) {
	var refusal error
	for i, v := range versions {
		if i == 0 || v.Name != versions[i-1].Name {
			refusal = c.authorize(acl.Describe, v.Name)
		}
		if refusal == nil {
			allowed = append(allowed, v)
		} else if apiError(refusal).Code != subjects.Forbidden {
			return nil, refusal
		}
	}
	return allowed, nil
}
