// SPDX-License-Identifier: Apache-2.0

// Package iceberg has the connector iceberg-sink, which keeps a table of Apache Iceberg equal to each of its topics.
// See docs/architecture/iceberg.md.
package iceberg

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"gregor/connect"
	"gregor/connect/iceberg/internal/catalog"
	"gregor/connect/iceberg/internal/table"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/tablesink"
)

// Plugins returns the plugin iceberg-sink, which writes topics to Apache Iceberg tables. No Java
// class name selects this plugin, because Apache's own sink has different settings and writes
// different tables.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{
		Name:     "iceberg-sink",
		Doc:      "Keeps an Apache Iceberg table equal to each topic, with appends, updates and deletes, exactly once.",
		Settings: slices.Concat(tableSettings(), valueSettings(), storeSettings(), catalogSettings()),
		Validate: func(c connect.Config) error {
			return errors.Join(validateTables(c), validateStore(c), validateCatalog(c))
		},
		ChainDefaults: func(connect.Config) connect.Config {
			return connect.KeepNull().With(convert.KeepHugeNumbers, "true").With(convert.RecursiveSetting, convert.RecursiveAuto)
		},
		Sink: func() connect.Sink { return sink{} },
	}}
}

type sink struct{}

var (
	_ tablesink.Sink          = sink{}
	_ connect.OffsetValidator = sink{}
)

// Plan gives each upserting task whole topics, because a table has one index of its keys.
func (sink) Plan(_ context.Context, c connect.Config, maxTasks int) ([]connect.Config, error) {
	if c.String(modeSetting) != modeUpsert {
		return c.Repeat(maxTasks), nil
	}

	if c.Has("topics.regex") {
		tasks := c.Repeat(maxTasks)
		for i := range tasks {
			tasks[i][shareSetting] = fmt.Sprintf("%d/%d", i, maxTasks)
		}
		return tasks, nil
	}

	topics := slices.Compact(slices.Sorted(slices.Values(c.List("topics"))))
	shares := make([][]string, min(maxTasks, len(topics)))
	for i, topic := range topics {
		shares[i%len(shares)] = append(shares[i%len(shares)], topic)
	}
	tasks := c.Repeat(len(shares))
	for i, share := range shares {
		tasks[i]["topics"] = strings.Join(share, ",")
	}
	return tasks, nil
}

// Reads implements tablesink.Sink.
func (sink) Reads(c connect.Config, topic string) bool {
	var index, count uint32
	_, err := fmt.Sscanf(c.String(shareSetting), "%d/%d", &index, &count)
	if err != nil || count == 0 || c.String(modeSetting) != modeUpsert {
		return true
	}

	hash := fnv.New32a()
	hash.Write([]byte(topic))
	return hash.Sum32()%count == index
}

// ValidateOffsets refuses a change that would have no effect. The group's offsets may be deleted, as when a connector is removed.
func (sink) ValidateOffsets(_ connect.Config, positions []connect.Position) error {
	if slices.ContainsFunc(positions, func(p connect.Position) bool { return p.Offset != nil }) {
		return errors.New("the offsets of iceberg-sink are in its tables; to read a topic again, fill a new table (" + nameSetting + ")")
	}
	return nil
}

// ServedName implements tablesink.Sink.
func (sink) ServedName(c connect.Config, topic string) (tablesink.Name, bool) {
	return tablesink.Name{Namespace: c.String(namespaceSetting), Table: tableName(c, topic).Table}, !c.Has(catalogSetting)
}

// LoadTable implements tablesink.Sink.
func (sink) LoadTable(ctx context.Context, c connect.Config, topic string) (tablesink.Metadata, error) {
	l, err := openLake(c, connect.AccessFrom(ctx))
	if err != nil {
		return tablesink.Metadata{}, err
	}
	defer l.close()

	loaded, err := l.catalog.Load(ctx, tableName(c, topic))
	if errors.Is(err, catalog.ErrNoTable) {
		err = tablesink.ErrNoTable
	}
	if err != nil {
		return tablesink.Metadata{}, err
	}

	// The reader's permission is for this topic, so a table of another one must not be shown.
	progress, err := table.ProgressOf(loaded.Metadata)
	if err != nil {
		return tablesink.Metadata{}, err
	}
	if progress.Topic != topic {
		return tablesink.Metadata{}, tablesink.ErrNoTable
	}
	content, err := loaded.Metadata.Encode()
	return tablesink.Metadata{Location: loaded.MetadataLocation, Content: content}, err
}

// tableName replaces dots, at which query engines split a name. Kafka allows no two topics that differ only in dots and underscores.
func tableName(c connect.Config, topic string) catalog.Name {
	return catalog.Name{
		Namespace: strings.Split(c.String(namespaceSetting), "."),
		Table:     strings.ReplaceAll(c.String(nameSetting), topicPlaceholder, strings.ReplaceAll(topic, ".", "_")),
	}
}
