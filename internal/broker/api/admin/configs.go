// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/api"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	settings "gregor/internal/broker/meta/schema"
	"gregor/internal/config"
	"gregor/internal/protocol/apierror"
	"gregor/internal/security/acl"
)

// DescribeConfigs, key 32, versions 1-4.
//
// Behaviours: A null list of keys requests all configs. Synonyms are in order of precedence:
// dynamic, static, default. Sensitive values are null, and so are values of unknown type. Internal
// properties are returned only if they have been set. A broker returns its own configs and, for an
// empty name, the dynamic defaults of the cluster. Unknown keys are omitted.
//
//	v1 synonyms (KIP-226)   v2 same as 1   v3 types and documentation (KIP-569)
//	v4 flexible (KIP-482)
//
// AlterConfigs, key 33, versions 0-2 (deprecated by KIP-339).
//
// Behaviours: The request replaces all configs of a resource. Broker loggers are not supported.
//
//	v1 same as 0   v2 flexible
//
// IncrementalAlterConfigs, key 44, versions 0-1.
//
// Behaviours: The operations are SET, DELETE, APPEND and SUBTRACT. APPEND and SUBTRACT apply only
// to lists. A repeated resource or key is an error. Each resource is changed independently of the
// others. Changes of broker loggers (KIP-412) take effect on this broker at once, and are not
// stored.
//
//	v0 KIP-339   v1 flexible
//
// ListConfigResources, key 74, versions 0-1.
//
//	v0 ListClientMetricsResources (KIP-714, KIP-1000)
//	v1 any type of resource, with its new name (KIP-1142)

// These are the types of resources that a request can name.
const (
	topicResource         = int8(kmsg.ConfigResourceTypeTopic)
	brokerResource        = int8(kmsg.ConfigResourceTypeBroker)
	loggerResource        = int8(kmsg.ConfigResourceTypeBrokerLogger)
	clientMetricsResource = int8(kmsg.ConfigResourceTypeClientMetrics)
	groupResource         = int8(kmsg.ConfigResourceTypeGroupConfig)
)

// maxDescribedByName limits the number of groups and client metrics subscriptions in one
// DescribeConfigs request. The response has a full set of configs for every name, even for a name
// that does not exist, so a small request could cause a response of gigabytes. Tools send only one
// name.
const maxDescribedByName = 10_000

// Loggers reads and changes the levels of this broker's loggers.
type Loggers interface {
	Each(func(name, level string))
	Known(name string) bool
	ValidLevels() []string
	Set(name, level string) bool
	Unset(name string) bool
}

// Configs serves requests for configs.
type Configs struct {
	Live       *config.Live
	Image      func() *meta.Image
	Controller api.Controller
	Loggers    Loggers
	// AwaitCordons waits briefly until the controller knows this broker's cordoned directories. It
	// may be nil.
	AwaitCordons func(context.Context)
}

// Routes returns the routes of the requests that this family serves.
func (f *Configs) Routes() []api.Route {
	return []api.Route{
		api.On(kmsg.DescribeConfigs, 1, 4, f.describe),
		api.On(kmsg.AlterConfigs, 0, 2, f.alter),
		api.On(kmsg.IncrementalAlterConfigs, 0, 1, f.incremental),
		api.On(kmsg.ListConfigResources, 0, 1, f.list),
	}
}

func (f *Configs) describe(_ context.Context, _ *api.Call, req *kmsg.DescribeConfigsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	seen := make(map[string]bool, len(req.Resources))
	byName := 0 // number of groups and client metrics subscriptions
	for i := range req.Resources {
		r := &req.Resources[i]
		// Differs from Kafka: a repeated resource is returned once, which bounds the size of the
		// response.
		id := resourceID(int8(r.ResourceType), r.ResourceName)
		if seen[id] {
			continue
		}
		seen[id] = true

		out := kmsg.NewDescribeConfigsResponseResource()
		out.ResourceType, out.ResourceName = r.ResourceType, r.ResourceName
		described, err := f.described(int8(r.ResourceType), r.ResourceName)
		if kind := int8(r.ResourceType); kind == groupResource || kind == clientMetricsResource {
			byName++
			if byName > maxDescribedByName {
				described, err = nil, apierror.New(kerr.InvalidRequest, "More than %d groups or subscriptions in one request", maxDescribedByName)
			}
		}

		out.ErrorCode, out.ErrorMessage = apierror.Answer(err)
		if out.ErrorMessage == nil {
			out.ErrorMessage = new(string)
		}

		var wanted map[string]bool // A nil map selects all configs.
		if len(r.ConfigNames) > 0 {
			wanted = make(map[string]bool, len(r.ConfigNames))
			for _, n := range r.ConfigNames {
				wanted[n] = true
			}
		}
		for j := range described {
			if d := &described[j]; wanted == nil || wanted[d.Name] {
				out.Configs = append(out.Configs, describedConfig(d, req))
			}
		}

		resp.Resources = append(resp.Resources, out)
	}

	return resp, nil
}

func describedConfig(d *config.Described, req *kmsg.DescribeConfigsRequest) kmsg.DescribeConfigsResponseResourceConfig {
	c := kmsg.NewDescribeConfigsResponseResourceConfig()
	c.Name, c.ReadOnly, c.IsSensitive = d.Name, d.ReadOnly, d.Sensitive
	c.Source, c.IsDefault = kmsg.ConfigSource(d.Source), d.Source == config.SourceDefault
	c.ConfigType = kmsg.ConfigType(d.Type)
	if !d.Null {
		c.Value = &d.Value
	}
	if req.IncludeDocumentation && d.Doc != "" {
		c.Documentation = &d.Doc
	}
	if req.IncludeSynonyms {
		for i := range d.Synonyms {
			y := &d.Synonyms[i]
			s := kmsg.NewDescribeConfigsResponseResourceConfigConfigSynonym()
			s.Name, s.Source = y.Name, kmsg.ConfigSource(y.Source)
			if !y.Null {
				s.Value = &y.Value
			}
			c.ConfigSynonyms = append(c.ConfigSynonyms, s)
		}
	}
	return c
}

// described returns the configs of one resource.
func (f *Configs) described(kind int8, name string) ([]config.Described, error) {
	now, img := f.Live.Settings(), f.Image()
	switch kind {
	case topicResource:
		if err := plan.CheckName(name); err != nil {
			return nil, err
		}
		if img.Topic(name) == nil {
			return nil, kerr.UnknownTopicOrPartition
		}
		own := img.Settings(meta.TopicResource, name).Map()
		if img.EverAllButOne(name) {
			return now.DescribeEverAllButOne(own), nil
		}
		return now.DescribeTopic(own), nil
	case brokerResource:
		if name == "" {
			return withoutLogouts(now.DescribeClusterDefault()), nil
		}
		if err := f.thisNode(name, "broker id, expected"); err != nil {
			return nil, err
		}
		return withoutLogouts(now.DescribeBroker()), nil
	case loggerResource:
		if name == "" {
			return nil, apierror.New(kerr.InvalidRequest, "Broker id must not be empty")
		}
		if err := f.thisNode(name, "broker id, expected"); err != nil {
			return nil, err
		}

		var out []config.Described
		f.Loggers.Each(func(logger, level string) {
			out = append(out, config.Described{Name: logger, Value: level, Source: config.SourceDynamicBrokerLogger})
		})
		return out, nil
	case clientMetricsResource:
		if name == "" {
			return nil, apierror.New(kerr.InvalidRequest, "Client metrics subscription name must not be empty")
		}
		return now.DescribeClientMetrics(img.Settings(meta.ClientMetricsResource, name).Map()), nil
	case groupResource:
		if name == "" {
			return nil, apierror.New(kerr.InvalidRequest, "Group name must not be empty")
		}
		return now.DescribeGroup(img.Settings(meta.GroupResource, name).Map()), nil
	}

	return nil, apierror.New(kerr.InvalidRequest, "Unsupported resource type: %d", kind)
}

func withoutLogouts(all []config.Described) []config.Described {
	return slices.DeleteFunc(all, func(d config.Described) bool {
		return meta.Resource{Type: meta.BrokerResource}.IsLogout(d.Name)
	})
}

// thisNode returns an error unless the name of a resource is this node's id. Kafka words that error
// in two ways, so the argument unexpected supplies the words that differ.
func (f *Configs) thisNode(name, unexpected string) error {
	id, err := strconv.ParseInt(name, 10, 32)
	if err != nil {
		return apierror.New(kerr.InvalidRequest, "Node id must be an integer, but it is: %s", name)
	}
	if self := f.Live.Broker().NodeID; int32(id) != self {
		return apierror.New(kerr.InvalidRequest, "Unexpected %s %d, but received %s", unexpected, self, name)
	}
	return nil
}

// checksHere reports whether this broker validates a change of dynamic broker configs. A broker
// validates changes of its own configs, and the changes of cluster-wide defaults that it receives,
// because no other node knows the broker's properties file. On a controller listener there is no
// such validation, as in Kafka, so that the configs of a stopped broker can be corrected.
func (f *Configs) checksHere(c *api.Call, name string) (bool, error) {
	if c != nil && c.ListenerKinds == api.ControllerListener {
		return false, nil
	}
	if name == "" {
		return true, nil
	}
	return true, f.thisNode(name, "broker id, expected")
}

// checkBroker validates a change of broker configs as the controller does, and also against this
// node's properties file. The function alter tries the change without storing it, and returns the
// resulting error.
func (f *Configs) checkBroker(c *api.Call, name string, alter func(plan.Env) (code int16, words *string)) error {
	if here, err := f.checksHere(c, name); err != nil || !here {
		return err
	}
	return apierror.FromAnswer(alter(plan.Env{Schema: settings.Schema{Live: f.Live, Here: true}}))
}

func (f *Configs) alter(ctx context.Context, c *api.Call, req *kmsg.AlterConfigsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.AlterConfigsResponse)
	seen := map[string]int{}
	for i := range req.Resources {
		seen[resourceID(int8(req.Resources[i].ResourceType), req.Resources[i].ResourceName)]++
	}

	forward := *req
	forward.Resources = nil
	refused := make([]error, len(req.Resources))
	for i := range req.Resources {
		r := &req.Resources[i]
		kind := int8(r.ResourceType)
		invalid := plan.CheckConfigs(r)
		switch {
		case seen[resourceID(kind, r.ResourceName)] > 1:
			refused[i] = errTwice()
		case invalid != nil:
			refused[i] = invalid
		case kind == brokerResource && f.cordonsAtController(c, r.ResourceName, cordonOf(r)):
			refused[i] = errCordonAtController()
		case kind == brokerResource:
			refused[i] = f.checkBroker(c, r.ResourceName, func(env plan.Env) (int16, *string) {
				one := *req
				one.Resources, one.ValidateOnly = req.Resources[i:i+1], true
				_, resp := plan.AlterConfigs(f.Image(), &one, env)
				return resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage
			})
		case kind != topicResource && kind != clientMetricsResource && kind != groupResource:
			refused[i] = apierror.New(kerr.InvalidRequest, "Unknown resource type %d", kind)
		}
		if refused[i] == nil {
			forward.Resources = append(forward.Resources, *r)
		}
	}

	done := map[string]kmsg.AlterConfigsResponseResource{}
	if len(forward.Resources) > 0 {
		answer, err := api.Ask[*kmsg.AlterConfigsResponse](ctx, f.Controller, &forward)
		if err != nil {
			return nil, err
		}
		for _, a := range answer.Resources {
			done[resourceID(int8(a.ResourceType), a.ResourceName)] = a
		}
		resp.ThrottleMillis = answer.ThrottleMillis
		f.awaitCordons(ctx, seen)
	}

	for i := range req.Resources {
		r := &req.Resources[i]
		a, ok := done[resourceID(int8(r.ResourceType), r.ResourceName)]
		if refused[i] == nil && !ok {
			refused[i] = errNoResult()
		}
		if refused[i] != nil {
			a = kmsg.NewAlterConfigsResponseResource()
			a.ResourceType, a.ResourceName = r.ResourceType, r.ResourceName
			a.ErrorCode, a.ErrorMessage = apierror.Answer(refused[i])
		}
		resp.Resources = append(resp.Resources, a)
	}
	return resp, nil
}

func (f *Configs) incremental(ctx context.Context, c *api.Call, req *kmsg.IncrementalAlterConfigsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.IncrementalAlterConfigsResponse)
	seen := map[string]int{}
	for i := range req.Resources {
		seen[resourceID(int8(req.Resources[i].ResourceType), req.Resources[i].ResourceName)]++
	}

	forward := *req
	forward.Resources = nil
	here := make([]bool, len(req.Resources)) // marks the resources that this broker changes without the controller
	refused := make([]error, len(req.Resources))
	for i := range req.Resources {
		r := &req.Resources[i]
		kind := int8(r.ResourceType)
		invalid := plan.CheckChanges(r)
		switch {
		case seen[resourceID(kind, r.ResourceName)] > 1:
			refused[i] = errTwice()
		case invalid != nil:
			refused[i] = invalid
		case kind == loggerResource:
			here[i] = true
			refused[i] = f.alterLoggers(c, r, req.ValidateOnly)
		case kind == brokerResource && f.cordonsAtController(c, r.ResourceName, addedCordon(r)):
			refused[i] = errCordonAtController()
		case kind == brokerResource:
			refused[i] = f.checkBroker(c, r.ResourceName, func(env plan.Env) (int16, *string) {
				if err := checkListChanges(r); err != nil {
					return apierror.Answer(err)
				}
				one := *req
				one.Resources, one.ValidateOnly = req.Resources[i:i+1], true
				_, resp := plan.IncrementalAlterConfigs(f.Image(), &one, env)
				return resp.Resources[0].ErrorCode, resp.Resources[0].ErrorMessage
			})
		case kind != topicResource && kind != clientMetricsResource && kind != groupResource:
			refused[i] = apierror.New(kerr.InvalidRequest, "Unknown resource type %d", kind)
		}
		if refused[i] == nil && !here[i] {
			forward.Resources = append(forward.Resources, *r)
		}
	}

	done := map[string]kmsg.IncrementalAlterConfigsResponseResource{}
	if len(forward.Resources) > 0 {
		answer, err := api.Ask[*kmsg.IncrementalAlterConfigsResponse](ctx, f.Controller, &forward)
		if err != nil {
			return nil, err
		}
		for _, a := range answer.Resources {
			done[resourceID(int8(a.ResourceType), a.ResourceName)] = a
		}
		resp.ThrottleMillis = answer.ThrottleMillis
		f.awaitCordons(ctx, seen)
	}

	for i := range req.Resources {
		r := &req.Resources[i]
		a, ok := done[resourceID(int8(r.ResourceType), r.ResourceName)]
		if refused[i] == nil && !ok && !here[i] {
			refused[i] = errNoResult()
		}
		if refused[i] != nil || here[i] {
			a = kmsg.NewIncrementalAlterConfigsResponseResource()
			a.ResourceType, a.ResourceName = r.ResourceType, r.ResourceName
			a.ErrorCode, a.ErrorMessage = apierror.Answer(refused[i])
		}
		resp.Resources = append(resp.Resources, a)
	}
	return resp, nil
}

// checkListChanges refuses APPEND and SUBTRACT for a broker config that is not a list. The messages
// are those that Kafka's brokers return, which differ from the messages of Kafka's controllers.
func checkListChanges(r *kmsg.IncrementalAlterConfigsRequestResource) error {
	for _, c := range r.Configs {
		if c.Op != kmsg.IncrementalAlterConfigOpAppend && c.Op != kmsg.IncrementalAlterConfigOpSubtract {
			continue
		}
		switch p := config.Brokers.Lookup(c.Name); {
		case p == nil:
			return apierror.New(kerr.InvalidConfig, "Unknown config name: %s", c.Name)
		case p.Type != config.List:
			return apierror.New(kerr.InvalidConfig, "Config value %s is not allowed for config key: %s", strings.ToLower(c.Op.String()), c.Name)
		}
	}
	return nil
}

func resourceID(kind int8, name string) string { return strconv.Itoa(int(kind)) + "/" + name }

func errTwice() error {
	return apierror.New(kerr.InvalidRequest, "Each resource must appear at most once.")
}

func errNoResult() error {
	return apierror.New(kerr.UnknownServerError, "The controller returned no result for this resource.")
}

// alterLoggers applies the changes of one BROKER_LOGGER resource. If one change is invalid, no
// change is applied. plan.CheckChanges must have accepted the resource.
func (f *Configs) alterLoggers(c *api.Call, r *kmsg.IncrementalAlterConfigsRequestResource, validateOnly bool) error {
	needed := acl.AlterConfigs
	if c.ListenerKinds == api.ControllerListener {
		needed = acl.ClusterAction
	}
	if !c.MayOnCluster(needed) {
		return kerr.ClusterAuthorizationFailed
	}
	if err := f.thisNode(r.ResourceName, "node id. Expected"); err != nil {
		return err
	}

	for _, c := range r.Configs {
		switch c.Op {
		case kmsg.IncrementalAlterConfigOpSet:
			if !f.Loggers.Known(c.Name) {
				return apierror.New(kerr.InvalidConfig, "Logger %s does not exist!", c.Name)
			}
			if valid := f.Loggers.ValidLevels(); !slices.Contains(valid, *c.Value) {
				return apierror.New(kerr.InvalidConfig, "Cannot set the log level of %s to %s as it is not a supported log level. Valid log levels are %s",
					c.Name, *c.Value, strings.Join(valid, ", "))
			}
		case kmsg.IncrementalAlterConfigOpDelete:
			if !f.Loggers.Known(c.Name) {
				return apierror.New(kerr.InvalidConfig, "Logger %s does not exist!", c.Name)
			}
			if c.Name == "root" {
				return apierror.New(kerr.InvalidRequest, "Removing the log level of the root logger is not allowed")
			}
		default:
			return apierror.New(kerr.InvalidRequest, "%s operation is not allowed for the BROKER_LOGGER resource", c.Op)
		}
	}

	if validateOnly {
		return nil
	}
	for _, c := range r.Configs {
		if c.Op == kmsg.IncrementalAlterConfigOpSet {
			f.Loggers.Set(c.Name, *c.Value)
		} else {
			f.Loggers.Unset(c.Name)
		}
	}
	return nil
}

func (f *Configs) list(_ context.Context, _ *api.Call, req *kmsg.ListConfigResourcesRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.ListConfigResourcesResponse)
	supported := []int8{clientMetricsResource}
	if req.Version >= 1 {
		supported = []int8{topicResource, brokerResource, loggerResource, clientMetricsResource, groupResource}
	}
	asked := req.ResourceTypes
	if len(asked) == 0 {
		asked = supported
	}
	if slices.ContainsFunc(asked, func(t int8) bool { return !slices.Contains(supported, t) }) {
		resp.ErrorCode = kerr.UnsupportedVersion.Code
		return resp, nil
	}

	img := f.Image()
	add := func(kind int8, name string) {
		r := kmsg.NewListConfigResourcesResponseConfigResource()
		r.Name, r.Type = name, kind
		resp.ConfigResources = append(resp.ConfigResources, r)
	}

	for _, kind := range []int8{groupResource, clientMetricsResource} {
		if slices.Contains(asked, kind) {
			for r := range img.Configs() {
				if int8(r.Type) == kind {
					add(kind, r.Name)
				}
			}
		}
	}
	for _, kind := range []int8{loggerResource, brokerResource} {
		if slices.Contains(asked, kind) {
			for b := range img.Brokers() {
				add(kind, strconv.Itoa(int(b.ID)))
			}
		}
	}
	if slices.Contains(asked, topicResource) {
		for t := range img.Topics() {
			add(topicResource, t.Name)
		}
	}
	return resp, nil
}
