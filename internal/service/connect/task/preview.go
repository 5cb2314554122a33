// SPDX-License-Identifier: Apache-2.0

package task

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/base/wait"
	"gregor/internal/client/bounded"
	"gregor/internal/service/connect/convert"
)

// runPreview is a dry run: it shows what a task would write.
func runPreview(a *attempt) error {
	if a.isSink() {
		return previewSink(a)
	}
	store, err := a.rt.workerStore()
	if err != nil {
		return err
	}
	if err := a.loadPositions(store); err != nil {
		return err
	}
	source, err := a.openSource()
	if err != nil {
		return err
	}
	defer a.close(source)
	a.setState(Running)
	for err == nil && wait.Sleep(a.stopping, time.Millisecond) == nil {
		err = a.retry(a.stopping, -1, func() error {
			records, err := source.Read(a.stopping)
			return cmp.Or(a.previewRecords(records), err)
		})
	}
	return err
}

func (a *attempt) previewRecords(records []connect.Record) error {
	for _, in := range records {
		if in.Topic == "" {
			continue
		}
		out := new(kgo.Record)
		if keep, err := a.chain.encode(&in, out); keep {
			out.Offset = -1
			out.Timestamp = cmp.Or(out.Timestamp, time.Now().Truncate(time.Millisecond))
			a.rt.options.Preview(out)
		} else if err := a.tolerate(sourceLetter(&in), err); err != nil {
			return err
		}
	}
	return nil
}

// previewSink reads the topics from their start, outside the group, and shows as JSON what the sink would get.
func previewSink(a *attempt) error {
	if a.handle.spec.Index > 0 {
		return connect.ErrDone // The first task reads all partitions.
	}
	cc := a.clientConfig(roleConsumer, "connector-consumer-"+a.ID())
	cc.properties["group.id"], cc.properties["allow.auto.create.topics"] = "", "false"
	cl, err := cc.open(a.ctx, kgo.ConsumeTopics(a.config.List("topics")...))
	if err != nil {
		return err
	}
	a.followTopics(cl)
	a.setState(Running)
	for err == nil && a.stopping.Err() == nil {
		fetches := bounded.Poll(a.stopping, cl, 0)
		for _, in := range fetches.Records() {
			var r connect.Record
			if keep, err := a.decode(in, &r); err != nil {
				return err
			} else if keep && !a.replayedForAnother(in) {
				a.rt.options.Preview(asJSON(r))
			}
		}
		err = a.fetchError(fetches)
	}
	return err
}

func asJSON(r connect.Record) *kgo.Record {
	text := func(d connect.Data) []byte {
		if d.Value == nil {
			return nil
		}
		if b, err := convert.AppendJSON(nil, d); err == nil {
			return b
		}
		return convert.AppendText(nil, d.Value)
	}
	out := &kgo.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Time, Key: text(r.Key), Value: text(r.Value)}
	for _, h := range r.Headers {
		addHeader(out, h.Key, convert.HeaderText(h.Data))
	}
	return out
}
