// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/client/produce"
	"gregor/streams/internal/task"
)

// Survey makes one attempt to read the committed positions of the application, and then the ends of the topics with
// these partition counts. In this order, the ends include all that was sent for the committed input.
func (c *Client) Survey(ctx context.Context, topics map[string]int32) (*task.Survey, error) {
	s := &task.Survey{At: time.Now().UnixMilli(), Sources: map[string][]task.Surveyed{}}
	admin := kadm.NewClient(c.kgo)
	committed, err := admin.FetchOffsets(ctx, c.App)
	if err := errors.Join(err, committed.Error()); err != nil {
		return nil, err
	}

	var names []string
	for name := range topics {
		names = append(names, name)
	}
	ends, err := admin.ListEndOffsets(ctx, names...)
	if err := errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}

	for name, count := range topics {
		for index := range count {
			end, ok := ends.Lookup(name, index)
			if !ok {
				return nil, Partition{name, index}.wrap(produce.ErrMissingPartition)
			}
			at := committed[name][index]
			s.Sources[name] = append(s.Sources[name], task.NewSurveyed(task.Position{Offset: at.At, Metadata: at.Metadata}, end.Offset))
		}
	}
	return s, nil
}
