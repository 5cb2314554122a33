// SPDX-License-Identifier: Apache-2.0

package console

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/schema/registryclient"
	"gregor/internal/service/console/record"
	"gregor/internal/service/console/source"
	"gregor/internal/service/console/view"
)

const (
	maxShownBytes       = 1 << 20
	maxShownHeaders     = 1000
	maxShownHeaderBytes = 4096
)

type recordAddress struct {
	recordSource
	Partition int32
	Offset    view.Int64
}

type recordDetail struct {
	Time                      int64
	AppendTime, Transactional bool
	Producer                  view.Int64
	Client                    string // of the producer, while it is connected
	Key, Value                recordPart
	Headers                   []recordHeader
	HeaderCount               int
	Groups                    int      // with an offset in the partition
	Waiting                   []string // those that have not passed the record
	DeadLetter                *record.DeadLetter
}

type recordPart struct {
	record.Excerpt
	Size            int
	Structured      bool
	Schema, Problem string
}

type recordHeader struct {
	record.Excerpt
	Name      string
	Transient bool
}

func (c *call) fetchRecord(at recordAddress) (*topicReader, *kgo.Record, error) {
	reader, err := c.openRecords(at.recordSource)
	if err != nil {
		return nil, nil, err
	}
	var r *kgo.Record
	if reader.topic.Partition(at.Partition) != nil {
		r, err = record.Get(c.ctx, reader.log, at.Partition, int64(at.Offset))
	}
	if err == nil && r == nil {
		err = notFound("Partition %d has no record at offset %d. Retention or compaction may have removed it.", at.Partition, at.Offset)
	}
	return reader, r, err
}

// fetchRawRecord is for uses of the bytes themselves, which a preview does not allow.
func (c *call) fetchRawRecord(at recordAddress) (*topicReader, *kgo.Record, error) {
	reader, r, err := c.fetchRecord(at)
	if err == nil && reader.mask != "" {
		return nil, nil, kerr.TopicAuthorizationFailed
	}
	return reader, r, err
}

func showRecord(c *call, at recordAddress) (recordDetail, error) {
	reader, r, err := c.fetchRecord(at)
	if err != nil {
		return recordDetail{}, err
	}
	d := recordDetail{
		Time: r.Timestamp.UnixMilli(), AppendTime: r.Attrs.TimestampType() == 1, Transactional: r.Attrs.IsTransactional(), Producer: view.Int64(r.ProducerID),
		Key: reader.part(c.ctx, reader.decoder.Key(r), len(r.Key)), Value: reader.part(c.ctx, reader.decoder.Value(r), len(r.Value)), HeaderCount: len(r.Headers),
	}
	for _, h := range r.Headers[:min(len(r.Headers), maxShownHeaders)] {
		d.Headers = append(d.Headers, recordHeader{reader.decoder.Header(h).Excerpt(maxShownHeaderBytes), fmt.Sprintf("%.512s", h.Key), record.IsTransient(h.Key)})
	}
	if reader.mask == "" {
		d.DeadLetter = record.DeadLetterOf(r)
	}
	if r.ProducerID >= 0 {
		d.Client = c.clientsOf(r.ProducerID)[r.ProducerID]
	}
	visible := c.visible()
	for _, g := range c.seen.Groups {
		if committed := g.Committed(r.Topic, r.Partition); committed >= 0 && visible.Group(g.ID) {
			d.Groups++
			if committed <= r.Offset {
				d.Waiting = append(d.Waiting, g.ID)
			}
		}
	}
	return d, nil
}

func (r *topicReader) part(ctx context.Context, d record.Data, size int) recordPart {
	p := recordPart{Excerpt: d.Excerpt(maxShownBytes), Size: size, Structured: d.IsJSON}
	if r.mask != "" {
		p.Size = source.Unknown // it would tell the length of what is hidden
	}
	if d.Problem != nil {
		p.Problem = fmt.Sprintf("%.500v", d.Problem)
	}
	if d.Schema != nil {
		var uses []struct {
			Subject string
			Version int
		}
		_ = r.registry.Do(ctx, http.MethodGet, fmt.Sprintf("/schemas/ids/%d/versions", d.Schema.ID), nil, &uses) // else the id is shown
		for _, use := range uses {
			if use.Subject == r.topic.Name+"-value" || use.Subject == r.topic.Name+"-key" {
				d.Schema.Subject, d.Schema.Version = use.Subject, use.Version
			}
		}
		p.Schema = recordSchemaTitle(d.Schema)
	}
	return p
}

func recordSchemaTitle(v *registryclient.Value) string {
	format := map[string]string{"PROTOBUF": "Protobuf", "JSON": "JSON Schema"}[string(v.Format)]
	format = cmp.Or(format, "Avro")
	if v.Subject == "" {
		return fmt.Sprintf("%s, schema %d", format, v.ID)
	}
	return fmt.Sprintf("%s, %s v%d", format, v.Subject, v.Version)
}

type recordDownload struct {
	recordAddress
	Key bool
}

func downloadRecord(c *call, in recordDownload, w io.Writer) error {
	_, r, err := c.fetchRawRecord(in.recordAddress)
	switch {
	case err != nil:
	case in.Key:
		_, err = w.Write(r.Key)
	default:
		_, err = w.Write(r.Value)
	}
	return err
}
