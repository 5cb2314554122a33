// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gregor/bench/proc"
	"gregor/internal/testing/process"
)

// worker is a standalone worker with one connector.
type worker struct {
	name    string
	command []string

	process *process.Process
	output  process.Output
	sent    int64
}

type result struct{ rate, cpu, peakMB float64 }

func (r result) String() string {
	return fmt.Sprintf("%7.0f events/s, %5.1f µs of CPU an event, peak RSS %.0f MB", r.rate, r.cpu, r.peakMB)
}

// workers gives Java the options of Kafka's connect-standalone.sh.
func workers() []*worker {
	all := []*worker{{name: "gregor", command: []string{*gregor, "connect-standalone"}}}
	if *debezium == "" {
		return all
	}
	return append(all, &worker{name: "debezium", command: []string{
		"java", "-Xms256M", "-Xmx2G", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
		"-XX:MaxInlineLevel=15",
		"-cp", *debezium, "org.apache.kafka.connect.cli.ConnectStandalone",
	}})
}

// Both get acks=all, no compression and batches of 256 KiB. The short poll interval keeps Debezium from sleeping on a backlog.
const (
	workerSettings = `bootstrap.servers=$BROKER
listeners=http://127.0.0.1:0
plugin.discovery=service_load
offset.storage.file.filename=$NAME.offsets
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=$SCHEMAS
value.converter.schemas.enable=$SCHEMAS
producer.batch.size=262144
producer.compression.type=none
`
	connectorSettings = `name=$NAME
connector.class=io.debezium.connector.postgresql.PostgresConnector
plugin.name=pgoutput
slot.name=$NAME
topic.prefix=$NAME
database.hostname=127.0.0.1
database.port=$PORT
database.user=postgres
database.dbname=postgres
snapshot.mode=no_data
poll.interval.ms=10
`
)

func (w *worker) topic() string { return w.name + ".public.orders" }

// start returns when the worker has sent a first row and is suspended.
func (w *worker) start(b *bench) (err error) {
	values := strings.NewReplacer("$BROKER", *broker, "$NAME", w.name, "$PORT", b.postgres.Port, "$SCHEMAS", strconv.FormatBool(*schemas))
	args := w.command[1:]
	for i, text := range []string{workerSettings, connectorSettings} {
		file := fmt.Sprint(w.name, i, ".properties")
		if err := os.WriteFile(file, []byte(values.Replace(text)), 0o600); err != nil {
			return err
		}
		args = append(args, file)
	}
	if _, err := b.admin.CreateTopic(b.ctx, 1, 1, nil, w.topic()); err != nil {
		return err
	}
	if err := b.sql("SELECT pg_create_logical_replication_slot('" + w.name + "', 'pgoutput')"); err != nil {
		return err
	}
	cmd := exec.Command(w.command[0], args...)
	cmd.Stdout, cmd.Stderr = &w.output, &w.output
	if w.process, err = process.Start(cmd); err != nil {
		return err
	}
	if w.sent, err = w.awaitFirstRow(b); err != nil {
		w.kill()
		return fmt.Errorf("%w\n%s", err, &w.output)
	}
	w.signal(syscall.SIGSTOP)
	return nil
}

func (w *worker) awaitFirstRow(b *bench) (int64, error) {
	if err := b.sql(fmt.Sprintf(`DO $$ BEGIN FOR i IN 1..600 LOOP
		EXIT WHEN (SELECT active FROM pg_replication_slots WHERE slot_name = '%s'); PERFORM pg_sleep(0.1); END LOOP; END $$`, w.name)); err != nil {
		return 0, err
	}
	if err := b.insert(1, 1); err != nil {
		return 0, err
	}
	return b.awaitRecords(w.topic(), 1)
}

// pids returns the worker's process and its children, since Gregor runs this connector's task in one.
func (w *worker) pids() []int { return proc.WithChildren(w.process.Pid()) }

func (w *worker) signal(s syscall.Signal) {
	for _, pid := range w.pids() {
		_ = syscall.Kill(pid, s) // A process that has ended shows in the topic.
	}
}

func (w *worker) kill() {
	w.signal(syscall.SIGKILL)
	w.process.Kill()
}

func (w *worker) usage() (cpu, peakMB float64) {
	for _, pid := range w.pids() {
		seconds, _ := proc.CPU(pid) // A process that has ended shows in the topic.
		cpu += seconds
		peakMB += proc.Status(pid, "VmHWM")
	}
	return cpu, peakMB
}

// workOff does not measure the first tenth of a backlog, a part of which has waited in the buffers of sockets.
func (w *worker) workOff(b *bench, backlog int64) (result, error) {
	w.signal(syscall.SIGCONT)
	defer w.signal(syscall.SIGSTOP)
	first, err := b.awaitRecords(w.topic(), w.sent+backlog/10)
	if err != nil {
		return result{}, err
	}
	began := time.Now()
	before, _ := w.usage()
	w.sent += backlog
	last, err := b.awaitRecords(w.topic(), w.sent)
	seconds := time.Since(began).Seconds()
	after, peakMB := w.usage()
	n := float64(last - first)
	return result{rate: n / seconds, cpu: (after - before) / n * 1e6, peakMB: peakMB}, err
}
