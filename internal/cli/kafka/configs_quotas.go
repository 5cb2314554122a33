// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/base/javahash"
	"gregor/internal/base/lazyregexp"
	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/admin"
)

var scramNames = map[string]int8{"SCRAM-SHA-256": 1, "SCRAM-SHA-512": 2}

var userQuotas = []string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate"}

// quotaTypes has the protocol's names of the entity types that have quotas.
var quotaTypes = map[string]string{"users": admin.QuotaUser, "clients": admin.QuotaClient, "ips": admin.QuotaIP}

// quotaEntity returns the entity that the options name.
func (t *configsTool) quotaEntity() (entity []admin.EntityPart) {
	for _, x := range t.entities {
		part := admin.EntityPart{Type: quotaTypes[x.kind], Any: !x.hasName}
		if x.name != "" {
			part.Name = &x.name
		}
		entity = append(entity, part)
	}
	return entity
}

func (t *configsTool) alterQuota(ctx context.Context, add map[string]string, remove []string) error {
	head := t.entities[0]
	names := append(slices.Sorted(maps.Keys(add)), remove...)
	var quotas, scrams, unknown []string
	for _, n := range names {
		_, isScram := scramNames[n]
		switch {
		case head.kind == "ips" && n == "connection_creation_rate", head.kind != "ips" && slices.Contains(userQuotas, n):
			quotas = append(quotas, n)
		case isScram && head.kind == "users" && len(t.entities) == 1:
			scrams = append(scrams, n)
		default:
			unknown = append(unknown, n)
		}
	}
	if len(unknown) > 0 {
		return java.Failf("Unexpected config names for '%s': %s", head.kind, strings.Join(unknown, ","))
	}
	if len(scrams) > 0 {
		if head.name == "" {
			return java.Failf("The use of --entity-default or --user-defaults is not allowed with User SCRAM Credentials using --bootstrap-server.")
		}
		if len(quotas) > 0 {
			return java.Failf("Cannot alter both quota and SCRAM credential configs simultaneously for 'users' using --bootstrap-server.")
		}
		return t.alterScram(ctx, head.name, add, remove)
	}
	return t.alterLimits(ctx, add, remove)
}

func (t *configsTool) alterLimits(ctx context.Context, add map[string]string, remove []string) error {
	quotas, err := admin.DescribeQuotas(ctx, requestor(t.request), t.quotaEntity())
	if err != nil {
		return err
	}
	have := admin.QuotaKeys(quotas)
	unknown := slices.DeleteFunc(slices.Clone(remove), func(name string) bool { return slices.Contains(have, name) })
	if len(unknown) > 0 {
		return java.Failf("Invalid config(s): %s", strings.Join(unknown, ","))
	}
	var set []admin.QuotaValue
	for _, key := range slices.Sorted(maps.Keys(add)) {
		value, err := strconv.ParseFloat(add[key], 64)
		if err != nil {
			return java.Failf("Cannot parse quota configuration value for %s: %s", key, add[key])
		}
		set = append(set, admin.QuotaValue{Key: key, Value: value})
	}
	return admin.AlterQuotas(ctx, requestor(t.request), t.quotaEntity(), set, remove)
}

var scramValue = lazyregexp.New(`^(?:iterations=(-?[0-9]*),)?password=(.*)$`)

func (t *configsTool) alterScram(ctx context.Context, user string, add map[string]string, remove []string) error {
	req := kmsg.NewPtrAlterUserSCRAMCredentialsRequest()
	for _, n := range remove {
		d := kmsg.NewAlterUserSCRAMCredentialsRequestDeletion()
		d.Name, d.Mechanism = user, scramNames[n]
		req.Deletions = append(req.Deletions, d)
	}
	for n, v := range add {
		m := scramValue().FindStringSubmatch(v)
		if m == nil {
			return java.Failf("Invalid credential property %s=%s", n, v)
		}
		rounds := client.MinScramIterations
		if m[1] != "" && m[1] != "-1" {
			rounds, _ = strconv.Atoi(m[1])
		}
		if rounds < client.MinScramIterations {
			return java.Failf("Iterations %d is less than the minimum %d required for %s", rounds, client.MinScramIterations, n)
		}
		mechanism, _ := client.ScramMechanism(n)
		u := kmsg.AlterUserSCRAMCredentialsRequestUpsertion{
			Name: user, Mechanism: mechanism.Code, Iterations: int32(rounds), Salt: client.NewSalt(),
		}
		var err error
		if u.SaltedPassword, err = mechanism.SaltedPassword(m[2], u.Salt, u.Iterations); err != nil {
			return err
		}
		req.Upsertions = append(req.Upsertions, u)
	}
	return client.AlterScram(ctx, requestor(t.request), req)
}

// requestor is a function as a kmsg.Requestor.
type requestor func(context.Context, kmsg.Request) (kmsg.Response, error)

func (r requestor) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return r(ctx, req)
}

// quotaEntityHash is ClientQuotaEntity.hashCode.
func quotaEntityHash(e admin.Quota) int32 {
	h := int32(31)
	for _, p := range e.Entity {
		name := int32(0)
		if p.Name != nil {
			name = javahash.String(*p.Name)
		}
		h += javahash.String(p.Type) ^ name
	}
	return h
}

// describeQuotas prints quotas in the order of Java's maps, and then the credentials of the users among the entities.
func (t *configsTool) describeQuotas(ctx context.Context) error {
	quotas, err := admin.DescribeQuotas(ctx, requestor(t.request), t.quotaEntity())
	if err != nil {
		return err
	}
	for _, q := range javahash.Order(quotas, len(quotas), quotaEntityHash) {
		var limits []string
		for _, v := range javahash.Order(q.Values, len(q.Values), func(v admin.QuotaValue) int32 { return javahash.String(v.Key) }) {
			limits = append(limits, v.Key+"="+java.Float(v.Value, 64))
		}
		t.env.println("Quota configs for " + quotaEntityText(q.Entity) + " are " + strings.Join(limits, ", "))
	}
	switch x := t.entities[0]; {
	case len(t.entities) > 1, x.kind != "users", x.hasName && x.name == "":
		return nil
	case x.hasName:
		return t.describeCredentials(ctx, x.name)
	}
	return t.describeCredentials(ctx)
}

func quotaEntityText(entity []admin.EntityPart) string {
	var words []string
	for _, kind := range []struct{ name, label string }{
		{admin.QuotaUser, "user-principal"}, {admin.QuotaClient, "client-id"}, {admin.QuotaIP, "ip"},
	} {
		for _, part := range entity {
			switch {
			case part.Type != kind.name:
			case part.Name == nil:
				words = append(words, "the default "+kind.label)
			default:
				words = append(words, kind.label+" '"+*part.Name+"'")
			}
		}
	}
	return strings.Join(words, ", ")
}

// describeCredentials prints those of the named users, or of all.
func (t *configsTool) describeCredentials(ctx context.Context, names ...string) error {
	users, err := admin.DescribeUsers(ctx, requestor(t.request), names...)
	if err != nil {
		return err
	}
	for _, u := range users {
		var words []string
		for _, c := range u.Credentials {
			words = append(words, fmt.Sprintf("%s=iterations=%d", c.Mechanism.Name, c.Iterations))
		}
		t.env.println("SCRAM credential configs for user-principal '" + u.Name + "' are " + strings.Join(words, ", "))
	}
	return nil
}
