// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/quantity"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
)

// IncrementalAlterConfigs decides on changes of single settings. Resources are independent of
// each other: an invalid key refuses all changes of its resource only.
func IncrementalAlterConfigs(
	img *meta.Image, req *kmsg.IncrementalAlterConfigsRequest, env Env,
) ([]meta.Record, *kmsg.IncrementalAlterConfigsResponse) {
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	type res = kmsg.IncrementalAlterConfigsRequestResource
	records := alterEach(req.Resources, func(r *res) string { return resourceKey(r.ResourceType, r.ResourceName) },
		func(r *res) ([]meta.Record, error) { return env.Policies.checkConfigs(alterSome(img, r, env.Schema)) },
		func(r *res, err error) {
			a := kmsg.NewIncrementalAlterConfigsResponseResource()
			a.ResourceType, a.ResourceName = r.ResourceType, r.ResourceName
			a.ErrorCode, a.ErrorMessage = answer(err)
			resp.Resources = append(resp.Resources, a)
		})
	if req.ValidateOnly {
		records = nil
	}
	return slices.Concat(records, trimELRs(img, records, env), endTiering(img, records)), resp
}

// alterEach calls alter for each resource that a request names once, as far as the records
// fit one request, and report with the outcome.
func alterEach[R any](
	resources []R, key func(*R) string, alter func(*R) ([]meta.Record, error), report func(*R, error),
) (records []meta.Record) {
	for _, n := range uniqueNames(resources, func(r R) string { return key(&r) }) {
		r := &resources[n.at]
		err := error(fail(kerr.InvalidRequest, "Each resource must appear at most once."))
		if n.count == 1 {
			var made []meta.Record
			made, err = alter(r)
			if len(records)+len(made) > maxRecords {
				made, err = nil, fail(kerr.PolicyViolation, "Unable to perform excessively large batch operation.")
			}
			records = append(records, made...)
		}
		report(r, err)
	}
	return records
}

func resourceKey(t kmsg.ConfigResourceType, name string) string {
	return strconv.Itoa(int(t)) + "/" + name
}

// CheckChanges refuses changes of a resource that name a key twice or lack a value.
func CheckChanges(r *kmsg.IncrementalAlterConfigsRequestResource) error {
	return checkKeys(len(r.Configs), func(i int) (string, bool) {
		c := &r.Configs[i]
		return c.Name, c.Value == nil && c.Op != kmsg.IncrementalAlterConfigOpDelete
	})
}

// CheckConfigs is CheckChanges for the older API.
func CheckConfigs(r *kmsg.AlterConfigsRequestResource) error {
	return checkKeys(len(r.Configs), func(i int) (string, bool) { return r.Configs[i].Name, r.Configs[i].Value == nil })
}

func checkKeys(n int, key func(i int) (name string, null bool)) error {
	var nulls []string
	seen := make(map[string]bool, n)
	for i := range n {
		name, null := key(i)
		if seen[name] {
			return fail(kerr.InvalidRequest, "Error due to duplicate config keys")
		}
		seen[name] = true
		if null {
			nulls = append(nulls, name)
		}
	}
	if len(nulls) > 0 {
		return fail(kerr.InvalidRequest, "Null value not supported for : %s", strings.Join(nulls, ", "))
	}
	return nil
}

func alterSome(img *meta.Image, r *kmsg.IncrementalAlterConfigsRequestResource, schema Schema) ([]meta.Record, error) {
	resource, err := knownResource(int8(r.ResourceType), r.ResourceName)
	if err != nil {
		return nil, err
	}
	if err := CheckChanges(r); err != nil {
		return nil, err
	}
	old := img.Settings(resource.Type, resource.Name)
	next := map[string]*string{}
	for _, c := range r.Configs {
		if next[c.Name], err = alterOne(resource.Type, old, c, schema); err != nil {
			return nil, err
		}
	}
	return alterForClient(img, resource, old, next, schema)
}

// alterOne gives the value that one operation leads to; nil: not set.
func alterOne(t meta.ResourceType, old meta.Settings, c kmsg.IncrementalAlterConfigsRequestResourceConfig, schema Schema) (*string, error) {
	switch c.Op {
	case kmsg.IncrementalAlterConfigOpSet:
		return c.Value, nil
	case kmsg.IncrementalAlterConfigOpDelete:
		return nil, nil
	case kmsg.IncrementalAlterConfigOpAppend, kmsg.IncrementalAlterConfigOpSubtract:
	default:
		return nil, fail(kerr.InvalidRequest, "Unknown operations type %d", c.Op)
	}
	if !schema.IsList(t, c.Name) {
		return nil, fail(kerr.InvalidConfig, "Can't %s to key %s because its type is not LIST.", strings.ToUpper(c.Op.String()), c.Name)
	}
	current, ok := old.Get(c.Name)
	if !ok {
		current, _ = schema.Default(t, c.Name)
	}
	if len(*c.Value) > math.MaxInt16 {
		return nil, tooLong() // before the list is searched for each of its elements
	}
	parts := slices.DeleteFunc(strings.Split(current, ","), func(p string) bool { return p == "" })
	for _, p := range strings.Split(*c.Value, ",") {
		at := slices.Index(parts, p)
		switch {
		case c.Op == kmsg.IncrementalAlterConfigOpAppend && at < 0:
			parts = append(parts, p)
		case c.Op == kmsg.IncrementalAlterConfigOpSubtract && at >= 0:
			parts = slices.Delete(parts, at, at+1)
		}
	}
	v := strings.Join(parts, ",")
	return &v, nil
}

// AlterConfigs decides on the whole settings of resources (the older API): settings that the
// request does not name are removed.
func AlterConfigs(img *meta.Image, req *kmsg.AlterConfigsRequest, env Env) ([]meta.Record, *kmsg.AlterConfigsResponse) {
	resp := req.ResponseKind().(*kmsg.AlterConfigsResponse)
	type res = kmsg.AlterConfigsRequestResource
	records := alterEach(req.Resources, func(r *res) string { return resourceKey(r.ResourceType, r.ResourceName) },
		func(r *res) ([]meta.Record, error) { return env.Policies.checkConfigs(alterAll(img, r, env.Schema)) },
		func(r *res, err error) {
			a := kmsg.NewAlterConfigsResponseResource()
			a.ResourceType, a.ResourceName = r.ResourceType, r.ResourceName
			a.ErrorCode, a.ErrorMessage = answer(err)
			resp.Resources = append(resp.Resources, a)
		})
	if req.ValidateOnly {
		records = nil
	}
	return slices.Concat(records, trimELRs(img, records, env), endTiering(img, records)), resp
}

func alterAll(img *meta.Image, r *kmsg.AlterConfigsRequestResource, schema Schema) ([]meta.Record, error) {
	resource, err := knownResource(int8(r.ResourceType), r.ResourceName)
	if err != nil {
		return nil, err
	}
	if err := CheckConfigs(r); err != nil {
		return nil, err
	}
	next := map[string]*string{}
	for _, c := range r.Configs {
		next[c.Name] = c.Value
	}
	old := img.Settings(resource.Type, resource.Name)
	for _, s := range old {
		if _, ok := next[s.Key]; !ok && !resource.IsLogout(s.Key) {
			next[s.Key] = nil
		}
	}
	return alterForClient(img, resource, old, next, schema)
}

// alterForClient is alter for a change that does not come from a link. It refuses to accept a loss in
// a mirror, because the link would withdraw the acceptance without a word.
func alterForClient(img *meta.Image, r meta.Resource, old meta.Settings, changes map[string]*string, schema Schema) ([]meta.Record, error) {
	before, _ := old.Get(config.TopicAcceptedLosses)
	value, topic := changes[config.TopicAcceptedLosses], img.Topic(r.Name)
	if r.Type == meta.TopicResource && topic != nil && value != nil && *value != before {
		if x := img.Import(topic.ID); x.Copies() && x.Link != "" {
			return nil, fail(kerr.PolicyViolation, "Topic %s is a mirror of link %s, so it has the accepted losses of its source. "+
				"Accept the loss in the source, or after the promotion.", r.Name, x.Link)
		}
	}

	for name, value := range changes {
		if value != nil && r.Type == meta.BrokerResource {
			changes[name] = new(quantity.PlainSetting(name, *value))
		}
	}
	return alter(img, r, old, changes, schema)
}

// alter checks the settings that changes lead to, and that the resource is
// there, and emits what differs. A broker's settings are written even when
// equal: tools rely on that to make a broker read its files again.
func alter(img *meta.Image, r meta.Resource, old meta.Settings, changes map[string]*string, schema Schema) ([]meta.Record, error) {
	changes = keepRetentionLimits(old, changes)
	all := old.Map()
	var records []meta.Record
	for _, k := range sortedKeys(changes) {
		v := changes[k]
		before, had := old.Get(k)
		if v == nil {
			delete(all, k)
		} else {
			all[k] = *v
		}
		same := (v == nil && !had) || (v != nil && had && *v == before)
		if !same || r.Type == meta.BrokerResource {
			records = append(records, meta.ConfigRecord{Resource: r, Key: k, Value: v})
		}
	}
	if err := checkMinISR(r, changes); err != nil {
		return nil, err
	}
	if err := checkSettings(schema, r, all, old.Map()); err != nil {
		return nil, err
	}
	if err := checkKeyMode(img, r, all); err != nil {
		return nil, err
	}
	if err := checkFlushReplicas(img, r, all, schema); err != nil {
		return nil, err
	}
	if err := checkProtection(img, r, all, schema); err != nil {
		return nil, err
	}
	if err := exists(img, r); err != nil {
		return nil, err
	}
	return records, nil
}

func knownResource(t int8, name string) (meta.Resource, error) {
	r := meta.Resource{Type: meta.ResourceType(t), Name: name}
	switch r.Type {
	case meta.TopicResource, meta.BrokerResource, meta.GroupResource, meta.ClientMetricsResource:
		return r, nil
	}
	return r, fail(kerr.InvalidRequest, "Unknown resource type %d", t)
}

// checkResourceName checks the form of the name.
func checkResourceName(r meta.Resource) error {
	switch {
	case r.Type == meta.TopicResource && r.Name != "":
		return CheckName(r.Name)
	case r.Type == meta.TopicResource:
		return fail(kerr.InvalidRequest, "Default topic resources are not allowed.")
	case r.Type == meta.BrokerResource && r.Name != "":
		id, err := strconv.ParseInt(r.Name, 10, 32)
		if err != nil {
			return fail(kerr.InvalidRequest, "Unable to parse broker name as a base 10 number.")
		}
		if id < 0 {
			return fail(kerr.InvalidRequest, "Invalid negative broker ID.")
		}
	case r.Type == meta.GroupResource && r.Name == "":
		return fail(kerr.InvalidRequest, "Default group resources are not allowed.")
	case r.Type == meta.ClientMetricsResource && r.Name == "":
		return fail(kerr.InvalidRequest, "Subscription name can't be empty")
	}
	return nil
}

func exists(img *meta.Image, r meta.Resource) error {
	switch r.Type {
	case meta.TopicResource:
		if img.Topic(r.Name) == nil {
			return fail(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", r.Name)
		}
	case meta.BrokerResource:
		if r.Name == "" {
			return nil
		}
		if id, err := strconv.ParseInt(r.Name, 10, 32); err != nil || (img.Broker(int32(id)) == nil && img.Controller(int32(id)) == nil) {
			return fail(kerr.BrokerIDNotRegistered, "No node with id %s found.", r.Name)
		}
	}
	return nil
}

// tooLong refuses the value of a setting.
func tooLong() error {
	return fail(kerr.InvalidConfig, "The configuration value cannot be added because it exceeds the maximum value size of %d bytes.", math.MaxInt16)
}

// checkSettings checks all settings that a resource would have. As in Kafka, the resource's name is
// checked only here, after the form of the changes.
func checkSettings(schema Schema, r meta.Resource, all, old map[string]string) error {
	for _, k := range sortedKeys(all) {
		if len(all[k]) > math.MaxInt16 {
			return tooLong()
		}
	}
	if err := checkResourceName(r); err != nil {
		return err
	}
	return settingsError(schema.Validate(r, all, old))
}

func sortedKeys[V any](m map[string]V) []string {
	keys := make([]string, 0, len(m))
	for k := range m {
		keys = append(keys, k)
	}
	slices.Sort(keys)
	return keys
}
