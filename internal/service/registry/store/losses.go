// SPDX-License-Identifier: Apache-2.0

package store

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/client"
	"gregor/internal/client/fetch"
	"gregor/internal/config"
	"gregor/internal/service/registry/subjects"
)

// Records of other topics may still name the ids of schemas that the schemas topic has lost. If another schema got such
// an id, those records would be decoded wrongly. So the registry assigns no id until the operator has put the files back, or
// has accepted the loss. It then leaves out one id for each lost offset, because a record assigns one id at most.

// inexactCopyIDs is the number of ids that are left out after a copy of the topic that may lack the last schemas.
const inexactCopyIDs = 10_000

func (r *Reader) skipIDs(o fetch.Omission) {
	if o.Lost == 0 {
		r.state.SkipIDs(inexactCopyIDs)
		return
	}
	r.state.SkipIDs(int(o.Lost))
	r.lost = append(r.lost, o)
}

// rereadIfRepaired begins again at the start of the topic if the newest of its lost offsets have records again. Files
// that are put back bring a loss of the whole folder to an end, and that loss is the newest one.
func (r *Reader) rereadIfRepaired(ctx context.Context) {
	if len(r.lost) == 0 || r.leader == nil {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	offset := r.lost[len(r.lost)-1].Offset
	response, err := fetch.Request{Offset: offset, MaxBytes: 1}.Send(ctx, *r.leader, r.client.Broker(int(r.leader.ID)))

	// After an error, the fetch of new records reports what has failed.
	if err == nil && len(response.RecordBatches) > 0 && len(response.Omissions(offset+1)) == 0 {
		r.beginAt(0)
	}
}

// lostBeginning returns the loss with which the topic begins, if there is one. A reader that outlives the loss of the
// topic's folder is already past those offsets, and would not notice it.
func (r *Reader) lostBeginning(ctx context.Context) ([]fetch.Omission, error) {
	metadata, err := fetch.Describe(ctx, r.client, r.config.Topic)
	if err != nil {
		return nil, err
	}
	leader, err := fetch.LeaderOf(metadata, 0)
	if err != nil {
		return nil, err
	}

	response, err := fetch.Request{MaxBytes: 1}.Send(ctx, leader, r.client.Broker(int(leader.ID)))
	if errors.Is(err, kerr.OffsetOutOfRange) {
		return nil, nil // The topic was trimmed.
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(response.Omissions(1), func(o fetch.Omission) bool { return o.Lost == 0 }), nil
}

// stateForChanges returns the latest state. It assigns no id while the topic has a loss that is not accepted.
func (r *Reader) stateForChanges(ctx context.Context) (*subjects.State, error) {
	s := r.snapshot.Load()
	attempts, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	var beginning []fetch.Omission
	err := client.Retry(attempts, func() (err error) {
		beginning, err = r.lostBeginning(attempts)
		return err
	})
	if err != nil {
		return s.state.WithoutNewIDs(fmt.Errorf("cannot read topic %s: %w", r.config.Topic, err)), nil
	}
	lost := slices.Concat(s.lost, beginning)
	if len(lost) == 0 {
		return s.state, nil
	}

	setting, err := readSetting(ctx, kadm.NewClient(r.client), r.config.Topic, config.TopicAcceptedLosses)
	if err != nil {
		return nil, fmt.Errorf("topic %s: %w", r.config.Topic, err)
	}
	accepted, _ := config.ParseAcceptedLosses(setting)
	accepted = config.MergeAcceptedLosses(accepted)
	for _, o := range lost {
		first, last := o.Offset, o.Offset+o.Lost-1
		covers := func(a config.AcceptedLoss) bool { return a.Partition == 0 && a.First <= first && last <= a.Last }
		if !slices.ContainsFunc(accepted, covers) {
			return s.state.WithoutNewIDs(subjects.StoreFailed.Errorf(
				"Topic %s has lost the offsets %d to %d, so no new id is assigned. Put its files back, or run gregor topic accept-loss %[1]s",
				r.config.Topic, first, last)), nil
		}
	}
	return s.state, nil
}
