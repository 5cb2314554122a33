// SPDX-License-Identifier: Apache-2.0

package connectors

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/cli/command"
	"gregor/internal/cli/schemas"
	"gregor/internal/client"
	"gregor/internal/client/topics"
	"gregor/internal/schema/registryclient"
	"gregor/internal/service/connect/rest"
)

// tableCommand creates the connector that keeps a topic's table.
type tableCommand struct {
	worker   workerConnection
	registry schemas.RegistryConnection

	name, period string
	upsert       bool
	pairs        []string
}

// TopicTable returns the subcommand table of topic, whose flags fill c.
func TopicTable(c *command.Connection) *cobra.Command {
	var t tableCommand
	cmd := &cobra.Command{
		Use: "table TOPIC WAREHOUSE", Short: "keep an Apache Iceberg table equal to a topic",
		Args: namesConnectors(cobra.ExactArgs(2)), ValidArgsFunction: c.CompleteTopics,
		Long: "Create an iceberg-sink that keeps a table equal to the topic. WAREHOUSE is a directory of the worker's machine,\n" +
			"s3://bucket/prefix, gs://bucket/prefix or azure://container/prefix. The worker serves the table as a REST catalog.\n\n" +
			"The topic's first record chooses the converters; those of the worker apply if it has none. The table has a row\n" +
			"for each key if the topic is compacted or has change events, and otherwise a row for each record.",
		Example: "  gregor topic table orders s3://lake\n  gregor topic table shop.public.customers /var/lake --upsert\n" +
			"  gregor topic table clicks s3://lake --partition-by day --set table.namespace=web",
		RunE: func(cmd *cobra.Command, args []string) error {
			t.worker.Connection, t.registry.Connection = *c, *c
			settings, err := t.given(args[0], args[1], cmd.Flags().Changed("upsert"))
			if err != nil {
				return err
			}
			if err := t.complete(cmd.Context(), c, args[0], settings); err != nil {
				return err
			}
			return t.create(cmd.Context(), settings)
		},
	}

	f := cmd.Flags()
	f.BoolVar(&t.upsert, "upsert", false, "keep a row for each key; --upsert=false keeps one for each record")
	f.StringVar(&t.period, "partition-by", "", "partition the table by the day or the hour of the records' timestamps")
	f.StringVar(&t.name, "name", "", "name of the connector; by default, TOPIC-table")
	f.StringArrayVar(&t.pairs, "set", nil, "NAME=VALUE of another setting of iceberg-sink; may be repeated")
	f.StringVarP(&t.registry.URL, "registry", "r", "", "URLs of the schema registry, if it does not run beside the worker")
	addURLFlag(cmd, &t.worker.address)
	return cmd
}

// given returns the settings that the command line has.
func (t *tableCommand) given(topic, warehouse string, hasMode bool) (map[string]string, error) {
	if err := client.CheckTopicName(topic); err != nil {
		return nil, command.Usagef("%v", err)
	}
	more, err := command.ParsePairs(t.pairs)
	if err != nil {
		return nil, err
	}
	if !strings.Contains(warehouse, "://") { // The worker has another working directory.
		warehouse, err = filepath.Abs(warehouse)
		if err != nil {
			return nil, err
		}
	}

	settings := map[string]string{
		"name": cmp.Or(t.name, topic+"-table"), "connector.class": "iceberg-sink", "topics": topic, "warehouse": warehouse,
	}
	if hasMode {
		settings["mode"] = modeOf(t.upsert)
	}
	if t.period != "" {
		settings["partition.by"] = t.period
	}
	for _, name := range slices.Sorted(maps.Keys(more)) {
		if _, isGiven := settings[name]; isGiven {
			return nil, command.Usagef("--set cannot change %s, which an argument or a flag gives", name)
		}
		settings[name] = *more[name]
	}
	return settings, nil
}

func modeOf(upserts bool) string {
	if upserts {
		return "upsert"
	}
	return "append"
}

// complete adds the mode and the converters, unless they are given.
func (t *tableCommand) complete(ctx context.Context, c *command.Connection, topic string, settings map[string]string) error {
	var first *kgo.Record
	var policy string
	err := c.WithRequests(ctx, func(ctx context.Context, cl *kgo.Client) (err error) {
		_, err = topics.Describe(ctx, cl, topic, false)
		if errors.Is(err, kerr.UnknownTopicOrPartition) {
			return fmt.Errorf("there is no topic %q (see gregor topic list)", topic)
		}
		if err != nil {
			return err
		}
		policy = topics.Setting(ctx, cl, topic, "cleanup.policy")
		first, err = firstValue(ctx, cl, topic)
		return err
	})
	if err != nil {
		return err
	}

	var value sampleFormat
	if first == nil {
		printWarnings(c.Env, []string{"the topic has no record that shows its format, so the worker's converters apply unless --set names others"})
	} else {
		value, err = t.chooseConverters(ctx, first, settings)
		if err != nil {
			return err
		}
	}

	settings["mode"], err = chooseMode(settings["mode"], policy, value.isEvent && first.Key != nil)
	if err != nil {
		return err
	}
	return checkEvents(value, settings)
}

// chooseMode gets the topic's cleanup.policy, which is empty if it could not be read.
func chooseMode(given, policy string, hasKeyedEvents bool) (string, error) {
	if given == "" && policy == "" && !hasKeyedEvents {
		return "", errors.New("whether the topic is compacted cannot be read, which needs DescribeConfigs on it; add --upsert for a row " +
			"for each key, or --upsert=false for a row for each record")
	}
	return cmp.Or(given, modeOf(strings.Contains(policy, "compact") || hasKeyedEvents)), nil
}

// checkEvents refuses a connector that would stop at its first record.
func checkEvents(value sampleFormat, settings map[string]string) error {
	const setting = "schemaless.events.handling"
	has := func(name, wanted string) bool { return strings.EqualFold(settings[name], wanted) }
	unwraps := has("envelope", "debezium") || (has("mode", modeOf(true)) && !has("envelope", "none"))
	if !value.isEvent || value.hasSchema || !unwraps || has(setting, "accept") {
		return nil
	}
	return errors.New("the topic's change events have no schema, so dates and times would become numbers, and decimals base64; fill a " +
		"new topic with a converter that has schemas, such as AvroConverter, or allow that with --set " + setting + "=accept")
}

var errFound = errors.New("a record with a value is found")

// firstValue returns nil if the topic has no record with a value.
func firstValue(ctx context.Context, cl *kgo.Client, topic string) (first *kgo.Record, _ error) {
	err := topics.ScanStable(ctx, cl, topic, map[int32]int64{}, func(records []*kgo.Record) error {
		if i := slices.IndexFunc(records, func(r *kgo.Record) bool { return r.Value != nil }); i >= 0 {
			first = records[i]
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return first, nil
	}
	return nil, err
}

// chooseConverters returns the format of the value. It fails only for a converter that it must choose.
func (t *tableCommand) chooseConverters(ctx context.Context, r *kgo.Record, settings map[string]string) (value sampleFormat, _ error) {
	registry := func() (*registryclient.Client, error) { return t.registry.ClusterRegistry(ctx) }
	for _, side := range []string{"key", "value"} {
		converter := side + ".converter"
		format, err := detectFormat(ctx, r, side == "key", registry)
		value = format
		if settings[converter] != "" {
			continue
		}
		if err != nil {
			return value, fmt.Errorf("the format of the topic's %ss is unknown, so name it with --set %s=CLASS: %s", side, converter, err.Error())
		}

		settings[converter] = format.class
		for name, setting := range format.settings(t.registry.URL) {
			settings[converter+"."+name] = cmp.Or(settings[converter+"."+name], setting)
		}
	}
	return value, nil
}

func (t *tableCommand) create(ctx context.Context, settings map[string]string) error {
	w := &t.worker
	if err := w.create(ctx, connectorDefinition{Name: settings["name"], Config: settings}); err != nil || w.JSON {
		return err
	}

	rows := "a row for each record"
	if strings.EqualFold(settings["mode"], modeOf(true)) {
		rows = "a row for each key"
	}
	topic := strings.ReplaceAll(settings["topics"], ".", "_")
	table := strings.ReplaceAll(cmp.Or(settings["table.name.format"], "${topic}"), "${topic}", topic)
	name := command.EscapeControls(cmp.Or(settings["table.namespace"], "default") + "." + table)
	return w.withWorker(func(address string, _ *http.Client) error {
		catalog := cmp.Or(settings["catalog.uri"], address+rest.CatalogPath)
		fmt.Fprintf(w.Env.Out, "The table %s of the catalog %s gets %s. gregor connect status shows its progress.\n",
			name, command.EscapeControls(catalog), rows)
		return nil
	})
}
