// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/bench/proc"
	"gregor/internal/testing/process"
)

const workerSettings = `listeners=http://127.0.0.1:0
offset.flush.interval.ms=100
key.converter=org.apache.kafka.connect.json.JsonConverter
value.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=false
value.converter.schemas.enable=false
producer.compression.type=none
`

// progress returns the offset that a connector has reached.
type progress func() (int64, error)

// sink takes the group's offset as the sign of progress, because queries would add to the database's time.
func (b *bench) sink(d *database, w workload) (cost, error) {
	topic, err := b.newTopic()
	if err != nil {
		return cost{}, err
	}
	if err := d.reset(b.ctx, w); err != nil {
		return cost{}, err
	}
	if err := b.produce(topic, w, 0, 0); err != nil {
		return cost{}, err
	}

	mode := strings.TrimSuffix(w.kind, "+delete")
	if mode == "delete" {
		mode = "upsert"
	}
	settings := []string{
		"connector.class=sql-sink", "topics=" + topic, "table.name.format=t", "pk.mode=record_key", "delete.enabled=true",
		"insert.mode=" + mode,
	}
	if *schemas {
		settings = append(settings, "value.converter=org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable=true",
			`value.converter.schema.content={"type":"struct","optional":true,"fields":[`+w.each(`{"field":"%[1]s","type":"%[3]s"}`)+"]}")
	}
	committed := func() (int64, error) {
		offsets, err := b.admin.FetchOffsets(b.ctx, "connect-"+topic)
		return offsets[topic][0].At, err
	}

	c, err := b.workOff(d, topic, settings, w.rows, committed, func() error { return b.produce(topic, w, 1, w.rows) })
	if err != nil {
		return c, err
	}
	c.content, err = d.content(b.ctx, w)
	return c, err
}

func (b *bench) produce(topic string, w workload, firstID, lastID int) error {
	var records []*kgo.Record
	for id := firstID; id <= lastID; id++ {
		r := &kgo.Record{Topic: topic, Key: fmt.Appendf(nil, `{"id":%d}`, id)}
		if w.change(id) != "delete" {
			r.Value = w.appendJSON(nil, w.row(id, 1))
		}
		records = append(records, r)
	}
	return b.client.ProduceSync(b.ctx, records...).FirstErr()
}

func (b *bench) source(d *database, w workload) (cost, error) {
	topic, err := b.newTopic()
	if err != nil {
		return cost{}, err
	}
	if err := d.reset(b.ctx, w); err != nil {
		return cost{}, err
	}
	if _, err := d.db.ExecContext(b.ctx, "INSERT INTO t (id) VALUES (0)"); err != nil {
		return cost{}, err
	}

	settings := []string{
		"connector.class=sql-source", "table.whitelist=t", "topic.prefix=" + strings.TrimSuffix(topic, "t"), "mode=incrementing",
		"incrementing.column.name=id", "poll.interval.ms=200", "gregor.late.commit.ms=0",
	}
	return b.workOff(d, topic, settings, w.rows, b.endOffset(topic), func() error { return d.fill(b.ctx, w.columns, w.rows) })
}

func (b *bench) endOffset(topic string) progress {
	return func() (int64, error) {
		ends, err := b.admin.ListEndOffsets(b.ctx, topic)
		return ends[topic][0].Offset, err
	}
}

// workOff starts a connector, and waits for its first row. It suspends the worker while load makes a backlog, and then
// measures until offset has passed that.
func (b *bench) workOff(d *database, name string, settings []string, rows int, offset progress, load func() error) (cost, error) {
	var output process.Output
	worker, err := startWorker(name, append(settings, "name="+name, "connection.url="+d.url), &output)
	if err != nil {
		return cost{}, err
	}
	defer worker.Kill()
	defer func() { signal(proc.WithChildren(worker.Pid()), syscall.SIGKILL) }()
	if err := b.awaitOffset(1, offset); err != nil {
		return cost{}, fmt.Errorf("%w\n%s", err, &output)
	}

	pids := proc.WithChildren(worker.Pid()) // The task runs in a child.
	signal(pids, syscall.SIGSTOP)
	if err := load(); err != nil {
		return cost{}, err
	}
	c, err := d.measure(pids, rows, func() error {
		signal(pids, syscall.SIGCONT)
		return b.awaitOffset(int64(rows)+1, offset)
	})
	if err != nil {
		return c, fmt.Errorf("%w\n%s", err, &output)
	}
	return c, nil
}

func startWorker(name string, settings []string, output *process.Output) (*process.Process, error) {
	files := map[string]string{
		"worker.properties":    workerSettings + "bootstrap.servers=" + *broker + "\noffset.storage.file.filename=" + name + ".offsets\n",
		"connector.properties": strings.Join(settings, "\n"),
	}
	for file, text := range files {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return nil, err
		}
	}

	cmd := exec.Command(*gregor, "connect-standalone", "worker.properties", "connector.properties")
	cmd.Stdout, cmd.Stderr = output, output
	return process.Start(cmd)
}

func signal(pids []int, s syscall.Signal) {
	for _, pid := range pids {
		_ = syscall.Kill(pid, s) // A process that has ended shows in the offset.
	}
}

// awaitOffset passes over errors, which the first requests about a new group get.
func (b *bench) awaitOffset(want int64, offset progress) error {
	var last int64
	var lastErr error
	for grew := time.Now(); time.Since(grew) < time.Minute && b.ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		var now int64
		now, lastErr = offset()
		if now >= want {
			return nil
		}
		if now > last {
			last, grew = now, time.Now()
		}
	}
	if lastErr != nil {
		return lastErr
	}
	return fmt.Errorf("the offset stays at %d of %d", last, want)
}
