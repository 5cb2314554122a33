// SPDX-License-Identifier: Apache-2.0

//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"gregor/internal/service/connect/jvm"
	"gregor/internal/testing/await"
	"gregor/internal/testing/freeport"
	"gregor/internal/testing/process"
)

const commitMillis = "1000"

// side is a standalone worker with one kind of sink.
type side struct {
	*process.Process
	name, id, address string
	settings          func(connector, warehouse string) []string
	// tables counts the connectors so far.
	tables int
}

// workerFile writes the properties that both kinds of worker get, and further ones.
func (c cluster) workerFile(s *side, more ...string) string {
	s.address = must(freeport.Addr())
	lines := append([]string{
		"bootstrap.servers=" + c.broker, "listeners=http://" + s.address, "offset.storage.file.filename=" + path(s.id+".offsets"),
		"key.converter=org.apache.kafka.connect.storage.StringConverter", "value.converter.schema.registry.url=" + c.registry,
		"offset.flush.interval.ms=" + commitMillis, // Without new records, Java's task answers its coordinator only this often.
	}, more...)
	check(os.WriteFile(path(s.id+".properties"), []byte(strings.Join(lines, "\n")), 0o600))
	return path(s.id + ".properties")
}

func (c cluster) gregorSide(mode string) *side {
	s := &side{name: "`iceberg-sink`, " + mode, id: mode, settings: func(_, warehouse string) []string {
		return []string{
			"connector.class=iceberg-sink", "mode=" + mode, "warehouse=" + warehouse, "table.namespace=bench", "table.name.format=events",
			"commit.interval.ms=" + commitMillis,
		}
	}}
	s.Process = start(s.id, *gregor, "connect", "--standalone", c.workerFile(s, "value.converter=AvroConverter"))
	return s
}

func (c cluster) javaSide() *side {
	s := &side{name: "Apache's sink, append", id: "java", settings: func(connector, warehouse string) []string {
		return []string{
			"connector.class=org.apache.iceberg.connect.IcebergSinkConnector", "iceberg.catalog.type=hadoop",
			"iceberg.catalog.warehouse=" + warehouse, "iceberg.tables=bench.events", "iceberg.tables.auto-create-enabled=true",
			"iceberg.control.commit.interval-ms=" + commitMillis, "iceberg.control.topic=control-" + connector,
			"iceberg.control.commit.timeout-ms=5000", "iceberg.kafka.auto.offset.reset=earliest",
		}
	}}
	file := c.workerFile(s, "value.converter=gregor.connect.AvroConverter", "plugin.path="+path("java", "plugins"),
		"plugin.discovery=service_load")
	s.Process = start(s.id, must(jvm.Find(context.Background(), "")).Path, "-Xmx"+*heap, "-cp", path("java", "worker", "*"),
		"org.apache.kafka.connect.cli.ConnectStandalone", file)
	return s
}

func (s *side) manage(args ...string) {
	args = slices.Concat([]string{"connect"}, args, []string{"--url", s.address})
	check(await.Success(await.Limit, func() error {
		output, err := exec.Command(*gregor, args...).CombinedOutput()
		if err != nil {
			return fmt.Errorf("%w: %s", err, output)
		}
		return nil
	}))
}

// rowsIn returns the rows of the newest snapshot, and 0 as long as that cannot be read.
func rowsIn(table string) int {
	version, _ := os.ReadFile(filepath.Join(table, "metadata", "version-hint.text"))
	text, _ := os.ReadFile(filepath.Join(table, "metadata", "v"+strings.TrimSpace(string(version))+".metadata.json"))

	var metadata struct {
		Snapshots []struct {
			Summary struct {
				Rows int `json:"total-records,string"`
			}
		}
	}
	if json.Unmarshal(text, &metadata) != nil || len(metadata.Snapshots) == 0 {
		return 0
	}
	return metadata.Snapshots[len(metadata.Snapshots)-1].Summary.Rows
}

func megabytesIn(dir string) (total float64) {
	check(filepath.Walk(dir, func(_ string, file fs.FileInfo, err error) error {
		if err == nil && !file.IsDir() {
			total += float64(file.Size()) / 1e6
		}
		return err
	}))
	return total
}
