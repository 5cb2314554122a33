// SPDX-License-Identifier: Apache-2.0

package task

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/connect"
	"gregor/internal/service/connect/convert"
	"gregor/internal/service/connect/packed"
)

// allowPacking tells a source that can pack values whether they reach Kafka unchanged.
func (r *reader) allowPacking() {
	kind, verbatim := convert.Verbatim(r.chain.key.Converter, r.chain.value.Converter)
	if source, ok := r.source.(packed.Source); ok && verbatim && len(r.chain.transforms.Steps) == 0 && r.sender.acknowledger == nil {
		source.Pack(kind)
	}
}

// admitPacked checks packed values against their topics. If one is bad, it unpacks the Read,
// so that bad records are handled in one way.
func (r *reader) admitPacked(records []connect.Record) ([]connect.Record, error) {
	for i := range records {
		in := &records[i]
		if values := packed.Of(in); values != nil {
			err := r.admit(&kgo.Record{Topic: in.Topic, Partition: in.Partition, Value: values.Sample()})
			if _, bad := errors.AsType[*stageError](err); bad {
				return packed.Unpack(records), nil
			} else if err != nil {
				return nil, err
			}
		}
	}
	return records, nil
}
