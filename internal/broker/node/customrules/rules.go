// SPDX-License-Identifier: Apache-2.0

// Package customrules calls the rules of a program that embeds the broker, and contains their panics.
package customrules

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/access/custom"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
	"gregor/internal/broker/quota"
	"gregor/internal/config"
	"gregor/internal/protocol/apierror"
	"gregor/internal/protocol/internaltopic"
	"gregor/internal/security/acl"
)

// Rules adapts the rules of a program to the components that ask them.
type Rules struct {
	custom.Rules
	auditTopic string
	log        *slog.Logger
	lastPanic  atomic.Int64 // the second in which one was logged
}

// New adapts rules. auditTopic is the name of the audit topic, which policies see as internal.
func New(rules custom.Rules, auditTopic string, log *slog.Logger) *Rules {
	return &Rules{Rules: rules, auditTopic: auditTopic, log: log}
}

var errRulePanicked = errors.New("a custom rule failed; see the log of the node")

// contain is deferred. It ends the panic of a rule, which a client's input may cause, and leaves the
// results of its caller as they are. The panic's value may have passwords from the rule's arguments, so
// only its type is logged.
func (r *Rules) contain(rule string) {
	p := recover()
	if p == nil {
		return
	}
	what := fmt.Sprintf("a value of type %T", p)
	if err, ok := p.(runtime.Error); ok {
		what = err.Error()
	}
	if now := time.Now().Unix(); r.lastPanic.Swap(now) != now {
		r.log.Error("a custom rule panicked", "rule", rule, "panic", what, "stack", string(debug.Stack()))
	}
}

// maxPrincipal bounds the bytes of a principal that a PrincipalBuilder returns.
const maxPrincipal = 4096

// Principal returns the principal of a connection. The rules must have a PrincipalBuilder.
func (r *Rules) Principal(c custom.Connection) (principal string, err error) {
	err = errRulePanicked //nolint:wastedassign // the result after a panic
	defer r.contain("PrincipalBuilder")
	if principal, err = r.PrincipalBuilder.BuildPrincipal(c); err != nil {
		return "", fmt.Errorf("the principal builder refuses %.100q: %w", c.Principal, err)
	}
	// Above all not the empty one, which the controller takes for a broker's own request.
	if kind, name, _ := strings.Cut(principal, ":"); kind == "" || name == "" || len(principal) > maxPrincipal {
		return "", fmt.Errorf("the principal builder returned %.100q; expected type:name in at most %d bytes", principal, maxPrincipal)
	}
	return principal, nil
}

// ACLOptions returns the options of access control.
func (r *Rules) ACLOptions(s config.Security) acl.Options {
	o := acl.Options{SuperUsers: s.SuperUsers, AllowIfNoACL: s.AllowIfNoACL, BuiltinPrincipals: r.PrincipalBuilder == nil}
	if r.Authorizer != nil {
		o.Custom = func(who acl.Client, t acl.ResourceType, op acl.Operation, name string, byACLs bool) bool {
			defer r.contain("Authorizer")
			return r.Authorizer.Authorize(custom.Action{
				Principal: who.Principal, Groups: who.Groups, Host: who.Host, Operation: op, ResourceType: t, Resource: name,
				AllowedByACLs: byACLs,
			})
		}
	}
	return o
}

var configResourceNames = map[meta.ResourceType]string{
	meta.TopicResource: "topic", meta.BrokerResource: "broker", meta.GroupResource: "group", meta.ClientMetricsResource: "client-metrics",
}

// Policies returns the policies for the controller.
func (r *Rules) Policies() (p plan.Policies) {
	internal := func(topic string) bool { return internaltopic.Is(topic) || topic == r.auditTopic }
	if r.CreateTopicPolicy != nil {
		p.Topic = func(name string, partitions []*meta.Partition, configs map[string]string) error {
			t := custom.NewTopic{
				Name: name, Internal: internal(name), Partitions: len(partitions), ReplicationFactor: len(partitions[0].Replicas),
				Configs: maps.Clone(configs),
			}
			for _, p := range partitions {
				t.Replicas = append(t.Replicas, slices.Clone(p.Replicas))
			}
			return r.violation("CreateTopicPolicy", func() error { return r.CreateTopicPolicy.ValidateTopic(t) })
		}
	}
	if r.AlterConfigPolicy != nil {
		p.Configs = func(of meta.Resource, set map[string]string, deleted []string) error {
			c := custom.ConfigChange{
				ResourceType: configResourceNames[of.Type], Resource: of.Name,
				Internal: of.Type == meta.TopicResource && internal(of.Name), Set: set, Deleted: deleted,
			}
			return r.violation("AlterConfigPolicy", func() error { return r.AlterConfigPolicy.ValidateConfigs(c) })
		}
	}
	return p
}

// violation returns the refusal of a policy as Kafka's error.
func (r *Rules) violation(rule string, validate func() error) (err error) {
	err = apierror.New(kerr.PolicyViolation, "%v", errRulePanicked) //nolint:wastedassign // the result after a panic
	defer r.contain(rule)
	if refusal := validate(); refusal != nil {
		return apierror.New(kerr.PolicyViolation, "%.4000s", refusal.Error())
	}
	return nil
}

// QuotaOverride returns that for a kind of quota; nil if there is none.
func (r *Rules) QuotaOverride(key string) quota.Override {
	if r.QuotaCallback == nil || key == "connection_creation_rate" {
		return nil
	}
	return func(who, configured quota.Client, configuredLimit float64) (counter quota.Client, limit float64) {
		counter, limit = configured, configuredLimit
		defer r.contain("QuotaCallback")
		q := r.QuotaCallback.ClientQuota(custom.QuotaRequest{
			Key: key, User: who.User, ClientID: who.ID, Configured: custom.Quota{Limit: limit, User: counter.User, ClientID: counter.ID},
		})
		if q.Limit >= math.MaxInt64 {
			q.Limit = 0
		}
		return quota.Client{User: q.User, ID: q.ClientID}, q.Limit
	}
}
