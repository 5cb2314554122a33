// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
	"gregor/internal/client"
)

// logLevelSetting is read only when a broker starts. For a running broker, gregor config takes the name to mean the level of the
// root logger, which Apache Kafka has too.
const (
	logLevelSetting = "gregor.log.level"
	rootLogger      = "root"
)

var logLevels = []string{"debug", "info", "warn", "error"}

// brokerLevel is the level that the root logger of a broker is to get.
type brokerLevel struct {
	broker int32
	level  string
}

// planLogLevels separates a change of the log level from the changes that the cluster stores. Removing the setting returns
// each broker to the level that it has started with.
func (t configTarget) planLogLevels(
	ctx context.Context, cl *kgo.Client, changes []kadm.AlterConfig,
) (stored []kadm.AlterConfig, levels []brokerLevel, _ error) {
	isLevel := func(c kadm.AlterConfig) bool { return c.Name == logLevelSetting }
	at := slices.IndexFunc(changes, isLevel)
	if t.kind != brokerSettings || at < 0 {
		return changes, nil, nil
	}
	brokers := t.broker
	if len(brokers) == 0 {
		listed, err := kadm.NewClient(cl).ListBrokers(ctx)
		if err != nil {
			return nil, nil, err
		}
		brokers = listed.NodeIDs()
	}

	for _, id := range brokers {
		level := strings.ToLower(strings.TrimSpace(command.Deref(changes[at].Value)))
		if changes[at].Op == kadm.DeleteConfig {
			level = command.BrokerSettings(ctx, kadm.NewClient(cl), id)[logLevelSetting]
		}
		if level == "" && changes[at].Op == kadm.DeleteConfig {
			return nil, nil, fmt.Errorf("broker %d does not report the log level that it has started with; set one, such as %s=info", id, logLevelSetting)
		}
		if !slices.Contains(logLevels, level) {
			return nil, nil, fmt.Errorf("%s: expected debug, info, warn or error, not %.100q", logLevelSetting, level)
		}
		levels = append(levels, brokerLevel{id, level})
	}
	return slices.DeleteFunc(slices.Clone(changes), isLevel), levels, nil
}

// setLogLevels stops at the first broker that fails, and names those that it has changed.
func setLogLevels(ctx context.Context, cl *kgo.Client, levels []brokerLevel, dryRun bool) error {
	var changed []int32
	for _, l := range levels {
		err := l.set(ctx, cl, dryRun)
		if err != nil && len(changed) > 0 && !dryRun {
			return fmt.Errorf("the log level is changed only on broker %s, and not on broker %d: %w", command.JoinIDs(changed), l.broker, err)
		} else if err != nil {
			return fmt.Errorf("the log level of broker %d cannot be changed: %w", l.broker, err)
		}
		changed = append(changed, l.broker)
	}
	return nil
}

func (l brokerLevel) set(ctx context.Context, cl *kgo.Client, dryRun bool) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.ValidateOnly = dryRun
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: strconv.Itoa(int(l.broker)),
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: rootLogger, Value: new(strings.ToUpper(l.level))}},
	}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil {
		return err
	}

	for _, r := range resp.Resources {
		if err := client.CodeError(r.ErrorCode, r.ErrorMessage); err != nil {
			return err
		}
	}
	return nil
}

// showLogLevel replaces the level that a broker has started with by the present one, if the two differ.
func (t configTarget) showLogLevel(ctx context.Context, cl *kgo.Client, described kadm.ResourceConfigs) {
	if len(t.broker) != 1 || len(described) != 1 {
		return
	}
	at := slices.IndexFunc(described[0].Configs, func(c kadm.Config) bool { return c.Key == logLevelSetting })
	if at < 0 {
		return
	}

	req := kmsg.NewPtrDescribeConfigsRequest()
	req.Resources = []kmsg.DescribeConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: strconv.Itoa(int(t.broker[0])), ConfigNames: []string{rootLogger},
	}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || len(resp.Resources) != 1 {
		return
	}
	setting := &described[0].Configs[at]
	for _, logger := range resp.Resources[0].Configs {
		if level := strings.ToLower(command.Deref(logger.Value)); logger.Name == rootLogger && level != setting.MaybeValue() {
			*setting = kadm.Config{Key: logLevelSetting, Value: &level, Source: logger.Source}
		}
	}
}
