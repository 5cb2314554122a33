// SPDX-License-Identifier: Apache-2.0

package proxy

import (
	"cmp"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/client"
)

// aclFields are the members of an ACL, and the parameters of a filter. A deletion needs the first four.
var aclFields = []string{"resource_type", "pattern_type", "operation", "permission", "resource_name", "principal", "host"}

func parseACLFilter(values url.Values, required []string) (f client.ACLFilter, err error) {
	for _, name := range required {
		if values.Get(name) == "" {
			return f, errorf(http.StatusBadRequest, "Expected %s.", name)
		}
	}
	for name := range values {
		// Ignoring a misspelled name would widen the filter.
		if !slices.Contains(aclFields, name) {
			return f, errorf(http.StatusBadRequest, "%.40q is none of %v.", name, aclFields)
		}
	}
	enum := func(name string) string { return cmp.Or(values.Get(name), "ANY") }
	text := func(name string) *string {
		if values.Get(name) == "" {
			return nil
		}
		return new(values.Get(name))
	}
	f.Name = text("resource_name")
	f.Principal = text("principal")
	f.Host = text("host")
	var errs [4]error
	f.Type, errs[0] = kmsg.ParseACLResourceType(enum("resource_type"))
	f.Pattern, errs[1] = kmsg.ParseACLResourcePatternType(enum("pattern_type"))
	f.Operation, errs[2] = kmsg.ParseACLOperation(enum("operation"))
	f.Permission, errs[3] = kmsg.ParseACLPermissionType(enum("permission"))
	if err := errors.Join(errs[:]...); err != nil {
		return f, errorf(http.StatusBadRequest, "%v", err)
	}
	return f, nil
}

func aclResources(acls []client.ACL) (list []resource) {
	for _, a := range acls {
		fields, query := object{}, url.Values{}
		values := []string{
			a.Type.String(), a.Pattern.String(), client.ACLOperationName(a.Operation), a.Permission.String(), a.Name, a.Principal, a.Host,
		}
		for i, value := range values {
			fields[aclFields[i]] = value
			query.Set(aclFields[i], value)
		}
		list = append(list, resource{"/acls?" + query.Encode(), fields})
	}
	return list
}

func loadACLs(c *call) ([]resource, error) {
	f, err := parseACLFilter(c.r.URL.Query(), nil)
	if err != nil {
		return nil, err
	}
	acls, err := client.DescribeACLs(c.ctx, c.kafka, f)
	return aclResources(acls), err
}

func createACL(c *call) (any, error) {
	var sent map[string]string
	if err := c.read(&sent); err != nil {
		return nil, err
	}
	values := url.Values{}
	for name, value := range sent {
		values.Set(name, value)
	}
	f, err := parseACLFilter(values, aclFields)
	if err != nil {
		return nil, err
	}
	acls := []client.ACL{{
		ACLResource: client.ACLResource{Type: f.Type, Name: *f.Name, Pattern: f.Pattern},
		Principal:   *f.Principal, Host: *f.Host, Operation: f.Operation, Permission: f.Permission,
	}}
	if err := client.CreateACLs(c.ctx, c.kafka, acls); err != nil {
		return nil, err
	}
	c.status = http.StatusCreated
	return c.render("KafkaAcl", aclResources(acls)[0]), nil
}

func deleteACLs(c *call) (any, error) {
	values, err := url.ParseQuery(c.r.URL.RawQuery)
	if err != nil {
		return nil, errorf(http.StatusBadRequest, "%v", err)
	}
	f, err := parseACLFilter(values, aclFields[:4])
	if err != nil {
		return nil, err
	}
	deleted, err := client.DeleteACLs(c.ctx, c.kafka, []client.ACLFilter{f})
	return object{"data": c.renderAll("KafkaAcl", aclResources(deleted))}, err
}
