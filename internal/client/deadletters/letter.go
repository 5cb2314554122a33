// SPDX-License-Identifier: Apache-2.0

package deadletters

import (
	"errors"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/client"
	"gregor/internal/client/bykey"
	"gregor/internal/protocol/shareheader"
)

// deadLetter is a record of a dead-letter topic (KIP-1191).
type deadLetter struct{ *kgo.Record }

// GroupOf returns the share group whose dead letter a record is, or "" for any other record.
func GroupOf(r *kgo.Record) string { return deadLetter{r}.header(shareheader.Group) }

// header returns the last header of that name.
func (l deadLetter) header(name string) (value string) {
	for _, h := range l.Headers {
		if h.Key == name {
			value = string(h.Value)
		}
	}
	return value
}

// source returns where the original record is.
func (l deadLetter) source() (client.TopicPartition, int64, error) {
	partition, badPartition := strconv.ParseUint(l.header(shareheader.Partition), 10, 31)
	offset, badOffset := strconv.ParseUint(l.header(shareheader.Offset), 10, 63)
	if badPartition != nil || badOffset != nil {
		return client.TopicPartition{}, 0, errors.New("its headers do not name a partition and an offset")
	}
	return client.TopicPartition{Topic: l.header(shareheader.Topic), Partition: int32(partition)}, int64(offset), nil
}

// resent returns a new record with the content of r, without the headers of a dead letter or a condition, and
// without a time of expiry, which would make it one again.
func resent(r *kgo.Record, to client.TopicPartition) *kgo.Record {
	out := &kgo.Record{Topic: to.Topic, Partition: to.Partition, Key: r.Key, Value: r.Value}
	for _, h := range r.Headers {
		ofDeadLetter := strings.HasPrefix(h.Key, shareheader.KafkaPrefix) || strings.HasPrefix(h.Key, shareheader.GregorPrefix)
		if !ofDeadLetter && h.Key != shareheader.ExpiresAt && !bykey.IsCondition(h) {
			out.Headers = append(out.Headers, h)
		}
	}
	return out
}
