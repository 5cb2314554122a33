// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/diagnose"
	"gregor/internal/schema/registryclient"
	"gregor/internal/security/acl"
	"gregor/internal/service/console/record"
)

const (
	maxSendBytes   = 16 << 20 // of a request, which has a file as base64
	sendBatchBytes = 16 << 10
	sendTimeout    = 20 * time.Second
)

// recordsToSend are a draft, or the lines of a file.
type recordsToSend struct {
	Topic string
	record.Draft
	Original         *recordAddress
	File             []byte
	ValuesOnly, Keep bool // see record.Encoder.Lines
}

func sendRecords(c *call, in recordsToSend) (*plan, error) {
	_, t, err := c.topic(in.Topic)
	if err = cmp.Or(c.require(acl.Topic, acl.Write, in.Topic), err); err != nil {
		return nil, err
	}
	if t.Internal {
		return nil, invalid("Only the cluster writes to %s.", t.Name)
	}
	schemas := &sendSchemas{call: c, topic: t.Name, used: map[bool]*registryclient.Value{}}
	if in.Original != nil {
		if schemas.reader, schemas.original, err = c.fetchRawRecord(*in.Original); err != nil {
			return nil, err
		}
	}
	records, err := in.compose(&record.Encoder{Schema: schemas.find, Original: schemas.original})
	if err == nil {
		err = record.Address(records, t.Name, len(t.Partitions))
	}
	if err != nil {
		return nil, invalid("%s%.1000s.", strings.ToUpper(err.Error()[:1]), err.Error()[1:])
	}
	p := sendPlan(records)
	for i, part := range []string{"Keys", "Values"} {
		if s := schemas.used[i == 0]; s != nil {
			p.Summary += fmt.Sprintf(" %s are written as %s.", part, recordSchemaTitle(s))
		}
	}
	p.apply = func() error {
		err := c.produceRecords(records)
		if len(records) == 1 {
			p.Done = fmt.Sprintf("Sent to partition %d of %s, offset %d.", records[0].Partition, t.Name, records[0].Offset)
		}
		return err
	}
	return p, nil
}

func (in recordsToSend) compose(e *record.Encoder) ([]*kgo.Record, error) {
	if in.File != nil {
		return e.Lines(in.File, in.ValuesOnly, in.Keep)
	}
	r, err := e.Compose(in.Draft)
	return []*kgo.Record{r}, err
}

func sendPlan(records []*kgo.Record) *plan {
	size, tombstones := 0, 0
	for _, r := range records {
		size += len(r.Key) + len(r.Value)
		if r.Value == nil {
			tombstones++
		}
	}
	count := diagnose.Count(len(records), "record")
	p := &plan{Summary: fmt.Sprintf("%s (%s) will be appended to %s.", count, diagnose.Size(int64(size)), records[0].Topic), Done: "Sent " + count + "."}
	if tombstones > 0 {
		p.Warning = "This sends " + diagnose.Count(tombstones, "tombstone") + ". In a compacted topic a tombstone deletes its key."
	}
	return p
}

// sendSchemas finds the schema of the record that is sent again, or else the latest of the topic's subject.
type sendSchemas struct {
	call     *call
	topic    string
	reader   *topicReader
	original *kgo.Record
	used     map[bool]*registryclient.Value // by isKey
}

func (s *sendSchemas) find(isKey bool) (v *registryclient.Value, err error) {
	v, known := s.used[isKey]
	if !known {
		v, err = s.lookUp(isKey)
		s.used[isKey] = v
	}
	return v, err
}

func (s *sendSchemas) lookUp(isKey bool) (*registryclient.Value, error) {
	subject, decode := s.topic+"-value", (*record.Decoder).Value
	if isKey {
		subject, decode = s.topic+"-key", (*record.Decoder).Key
	}
	if s.original != nil {
		if v := decode(s.reader.decoder, s.original).Schema; v != nil {
			return v, nil
		}
	}
	schemas, err := s.call.recordRegistry(s.call.person)
	if schemas == nil {
		return nil, err
	}
	switch latest, err := schemas.Version(s.call.ctx, subject, registryclient.Latest); {
	case registryclient.IsNotFound(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("the subject %s cannot be read: %w", subject, err)
	default:
		return &registryclient.Value{Registered: latest}, nil
	}
}

func (c *call) produceRecords(records []*kgo.Record) error {
	options, err := c.env.ClientOptions(c.person)
	if !c.applying || err != nil {
		return cmp.Or[error](err, errViewOnly)
	}
	options = slices.Concat(options, []kgo.Opt{kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DisableClientMetrics()})
	sender, err := client.NewSender(options, client.Limits{Batch: sendBatchBytes, Delivery: sendTimeout})
	if err != nil {
		return err
	}
	results := make(chan error, len(records))
	for _, r := range records {
		sender.Produce(c.ctx, r, func(_ *kgo.Record, err error) { results <- err })
	}
	timeout := sender.Flush(c.ctx)
	sender.Close() // fails those that still wait
	acknowledged := 0
	for range records {
		if result := <-results; result == nil {
			acknowledged++
		} else {
			err = cmp.Or(timeout, err, result)
		}
	}
	if err != nil && acknowledged > 0 {
		return fail(http.StatusBadGateway, "Only %d of %d records were acknowledged, and sending again repeats them. %s", acknowledged, len(records), c.explain(err).Message)
	}
	return err
}
