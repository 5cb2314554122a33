// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/apierror"
)

// behindAfter is for how long uploads may be due without a pause before that is reported.
const behindAfter = 15 * time.Minute

// maxProblems bounds those of a report.
const maxProblems = 200

// Report describes the store, and the problems of the partitions whose topics are visible.
func (s *Service) Report(visible func(topic string) bool) *activity.Tier {
	img, now := s.cfg.Image(), s.cfg.Now()
	t := &activity.Tier{URL: s.store.URL(""), Problems: s.reader.damaged(img)}
	since, err := s.health.failure()
	if err != nil {
		_, message := apierror.Answer(err)
		t.Error, t.Since = *cmp.Or(message, new(err.Error())), since
		t.WrongStore = errors.Is(err, errWrongStore)
	} else {
		t.Problems = append(t.Problems, s.unreadable.problems(img)...)
	}
	for _, l := range s.allLed() {
		if l.leads() {
			r := l.reported()
			t.LagBytes += r.lagBytes
			t.Problems = append(t.Problems, r.problems(l, err == nil, now)...)
		}
	}
	t.Problems = slices.DeleteFunc(t.Problems, func(p activity.TierProblem) bool { return !visible(p.Topic) })
	slices.SortFunc(t.Problems, func(a, b activity.TierProblem) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	t.Problems = t.Problems[:min(len(t.Problems), maxProblems)]
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.fullIn) > 0 {
		t.FullInSeconds = int64(slices.Min(slices.Collect(maps.Values(s.fullIn))).Seconds())
	}
	return t
}

// problems leaves out those that a store that cannot be used explains.
func (r *partitionReport) problems(l *ledPartition, storeWorks bool, now time.Time) (problems []activity.TierProblem) {
	add := func(kind activity.TierProblemKind, message string, since time.Time) {
		problems = append(problems, activity.TierProblem{
			Topic: l.partition.Topic(), Partition: l.id.Index, Kind: kind, Message: message, Since: since,
		})
	}
	if r.retention.err != nil {
		_, message := apierror.Answer(r.retention.err)
		add(activity.TierRetention, *cmp.Or(message, new("")), r.retention.since)
	}
	switch err := r.upkeep.err; {
	case errors.Is(err, plan.ErrMismatch):
		add(activity.TierMismatch, err.Error(), r.upkeep.since)
	case !storeWorks:
	case IsDamage(err):
		add(activity.TierDamaged, err.Error(), r.upkeep.since)
	case err != nil:
		add(activity.TierBehind, err.Error(), r.upkeep.since)
	case !r.dueSince.IsZero() && now.Sub(r.dueSince) > behindAfter:
		add(activity.TierBehind, "uploads do not keep up with the producers. Check the store's speed, "+
			"remote.log.manager.copy.max.bytes.per.second and remote.log.manager.copier.thread.pool.size", r.dueSince)
	}
	return problems
}

// Serve answers a request of gregor tier. The caller has checked the client's rights, of which visible tells those on topics.
func (s *Service) Serve(ctx context.Context, req activity.TierRequest, visible func(topic string) bool) (activity.TierResponse, error) {
	resp, err := s.serve(ctx, req, visible)
	resp.Temporary = isTemporary(err)
	return resp, err
}

var errUnknownOperation = errors.New("this broker does not know the operation")

func (s *Service) serve(
	ctx context.Context, req activity.TierRequest, visible func(topic string) bool,
) (resp activity.TierResponse, err error) {
	img := s.cfg.Image()
	switch req.Operation {
	case activity.TierStatus:
		return s.status(img, req.Topic, visible), nil
	case activity.TierStrays:
		resp.Strays, err = s.strays(ctx)
		return resp, err
	case activity.TierAdoptStore:
		return resp, s.adoptStore(ctx, req.DryRun)
	case activity.TierVerify, activity.TierAdopt:
	default:
		return resp, fmt.Errorf("%w %.40q", errUnknownOperation, req.Operation)
	}
	if !visible(req.Topic) {
		return resp, kerr.TopicAuthorizationFailed
	}
	p := s.cfg.Table().Named(req.Topic, req.Partition)
	if p == nil {
		return resp, kerr.NotLeaderForPartition
	}
	l, err := s.leading(p)
	if err != nil {
		return resp, err
	}
	if err := s.CheckStore(ctx); err != nil {
		return resp, err
	}
	if req.Operation == activity.TierVerify {
		resp.Verified, err = s.verify(ctx, l, req)
	} else {
		resp.Adopted, err = s.adopt(ctx, l, req.DryRun)
	}
	return resp, err
}

func (s *Service) status(img *meta.Image, topic string, visible func(string) bool) activity.TierResponse {
	wanted := func(name string) bool { return (topic == "" || name == topic) && visible(name) }
	resp := activity.TierResponse{Tier: s.Report(wanted)}
	lag := map[*replica.Partition]int64{}
	for _, l := range s.allLed() {
		lag[l.partition] = l.reported().lagBytes
	}
	for _, p := range s.cfg.Table().All() {
		remote, log := p.Remote(), p.Log()
		if (!remote.Tiered && !remote.Backup) || !wanted(p.Topic()) {
			continue
		}
		resp.Topics = append(resp.Topics, p.Topic())
		if _, leads := p.LeaderEpoch(); !leads || log == nil {
			continue
		}

		// The local start comes before the pointer, so that a local deletion in between does not look like a gap.
		localStart := log.Start()
		pointer, _ := img.Pointer(p.ID(), p.Index())
		pointer = *cmp.Or(p.Tiered(), &pointer)
		start := p.LogStart()
		resp.Partitions = append(resp.Partitions, activity.TierPartition{
			Topic: p.Topic(), Partition: p.Index(), Tiered: remote.Tiered,
			Start: start, LocalStart: max(localStart, start), UploadedEnd: max(pointer.End, start), End: p.HighWatermark(),
			LocalBytes: log.Size(), RemoteBytes: pointer.Bytes, Objects: pointer.Objects, LagBytes: lag[p],
		})
	}
	resp.Topics = slices.Compact(slices.Sorted(slices.Values(resp.Topics)))

	for t := range img.DeletedTopics() {
		if wanted(t.Name) {
			resp.Deleting = append(resp.Deleting, t.Name)
		}
	}
	return resp
}

// strays lists the directories of topics that the metadata does not know. They are kept, because it may have been lost.
func (s *Service) strays(ctx context.Context) (urls []string, _ error) {
	if err := s.CheckStore(ctx); err != nil {
		return nil, err
	}
	dir := plan.ClusterDir(s.cfg.Image().ClusterID())
	names, err := s.list(ctx, dir, "")
	if err != nil {
		return nil, err
	}
	if err := s.cfg.Controller.CatchUp(ctx); err != nil {
		return nil, err
	}
	img := s.cfg.Image()
	for _, name := range names {
		id, err := meta.ParseUUID(strings.TrimSuffix(name, "/"))
		if _, deleted := img.DeletedTopic(id); err == nil && !deleted && img.TopicByID(id) == nil {
			urls = append(urls, s.store.URL(dir+name))
		}
	}
	return urls, nil
}
