// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
	"gregor/internal/client/deadletters"
	"gregor/internal/client/retention"
)

func (t *configsTool) doAlter(ctx context.Context) error {
	add, err := t.toAdd()
	if err != nil {
		return err
	}
	remove := t.toRemove()
	head := t.entities[0]
	switch head.kind {
	case "topics", "brokers", "client-metrics", "groups", "broker-loggers":
		if err := t.alterResource(ctx, head, add, remove); err != nil {
			return err
		}
	default:
		if err := t.alterQuota(ctx, add, remove); err != nil {
			return err
		}
	}
	if head.name != "" {
		t.env.println("Completed updating config for " + strings.TrimSuffix(head.kind, "s") + " " + head.name + ".")
	} else {
		t.env.println("Completed updating default config for " + head.kind + " in the cluster.")
	}
	return nil
}

func (t *configsTool) alterResource(ctx context.Context, x entity, add map[string]string, remove []string) error {
	if x.kind == "broker-loggers" {
		if err := t.checkLoggers(ctx, x, slices.Concat(remove, slices.Collect(maps.Keys(add)))); err != nil {
			return err
		}
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	rr := kmsg.NewIncrementalAlterConfigsRequestResource()
	rr.ResourceType, rr.ResourceName = resources[x.kind].kind, x.name
	for _, k := range remove {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name, c.Op = k, kmsg.IncrementalAlterConfigOpDelete
		rr.Configs = append(rr.Configs, c)
	}
	for _, k := range slices.Sorted(maps.Keys(add)) {
		c := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		c.Name = k
		c.Op = kmsg.IncrementalAlterConfigOpSet
		c.Value = kmsg.StringPtr(add[k])
		rr.Configs = append(rr.Configs, c)
	}
	req.Resources = append(req.Resources, rr)

	change := retention.Change{}
	for _, c := range rr.Configs {
		change[c.Name] = c.Value
	}
	warning := retention.Warning(ctx, t.request, rr.ResourceType, rr.ResourceName, change)

	raw, err := t.request(ctx, req)
	if err != nil {
		return err
	}
	for _, res := range raw.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := client.CodeError(res.ErrorCode, res.ErrorMessage); err != nil {
			return err
		}
	}
	if warning != "" {
		t.env.warnf("WARNING: %s %s", warning, retention.HowToKeep) // Differs from Kafka, whose tool does not warn.
	}
	if t.direct == nil { // The check needs the brokers.
		for _, warning := range deadletters.CopyWarnings(ctx, t.cl, deadletters.ChangeOf(rr.ResourceType, rr.ResourceName, change)) {
			t.env.warnf("WARNING: %s", warning)
		}
	}
	return nil
}

// checkLoggers refuses loggers that the broker does not have.
func (t *configsTool) checkLoggers(ctx context.Context, x entity, names []string) error {
	have, err := t.configsOf(ctx, x, false)
	if err != nil {
		return err
	}
	unknown := slices.DeleteFunc(names, func(name string) bool {
		return slices.ContainsFunc(have, func(c kmsg.DescribeConfigsResponseResourceConfig) bool { return c.Name == name })
	})
	if len(unknown) > 0 {
		return java.Failf("Invalid broker logger(s): %s", strings.Join(unknown, ","))
	}
	return nil
}
