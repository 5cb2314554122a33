// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	"gregor/internal/config"
	"gregor/internal/diagnose/linkstatus"
)

// Time-outs of requests to other brokers. A status includes a request for progress.
const (
	progressTimeout = 3 * time.Second
	peerTimeout     = 10 * time.Second
)

// peerRequest has the fields of one of four requests. It and its answer are JSON.
type peerRequest struct {
	Progress []meta.UUID `json:",omitempty"`
	Probes   []int64     `json:",omitempty"` // the times at which to sample the topics of Progress

	Waivers []promotionWaiver `json:",omitempty"`

	Groups        []plan.GroupCopy `json:",omitempty"`
	ReplaceBefore int64            `json:",omitempty"`

	Status *string `json:",omitempty"` // the name of a link, or "" for all
}

type peerAnswer struct {
	Progress []ledPartition    `json:",omitempty"`
	Outcomes []plan.Outcome    `json:",omitempty"` // in the order of the groups
	Links    []linkstatus.Link `json:",omitempty"`
}

// ledPartition is the progress of a partition that the answering broker leads.
type ledPartition struct {
	Topic        int // its place in the request
	Index, Epoch int32
	plan.Progress
}

// ServePeer answers another broker.
func (s *Service) ServePeer(ctx context.Context, request []byte) ([]byte, error) {
	if !s.started.Load() {
		return nil, kerr.BrokerNotAvailable
	}
	var req peerRequest
	if err := json.Unmarshal(request, &req); err != nil {
		return nil, err
	}
	return json.Marshal(s.answer(ctx, &req))
}

func (s *Service) answer(ctx context.Context, req *peerRequest) (a peerAnswer) {
	for _, w := range req.Waivers {
		if r := (*s.links.Load())[w.Link].currentRunner(); r != nil {
			r.waivers.add(w)
		}
	}

	a.Progress = s.ledProgress(req.Progress, req.Probes)
	a.Outcomes = make([]plan.Outcome, len(req.Groups))
	// The commits of many groups share the flushes of their coordinators.
	const atOnce = 64
	slots := make(chan struct{}, atOnce)
	var applying sync.WaitGroup
	for i := range req.Groups {
		slots <- struct{}{}
		applying.Go(func() {
			a.Outcomes[i] = s.cfg.Coordinators.Apply(ctx, &req.Groups[i], req.ReplaceBefore)
			<-slots
		})
	}
	applying.Wait()
	if req.Status != nil {
		a.Links = s.ownStatus(ctx, *req.Status)
	}
	return a
}

func (s *Service) ask(ctx context.Context, broker int32, timeout time.Duration, req *peerRequest) (a peerAnswer, err error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if broker == s.cfg.NodeID {
		return s.answer(ctx, req), nil
	}
	body, err := json.Marshal(req)
	if err != nil {
		return a, err
	}
	if body, err = s.cfg.Ask(ctx, broker, body); err != nil {
		return a, fmt.Errorf("broker %d does not answer: %w", broker, err)
	}
	return a, json.Unmarshal(body, &a)
}

func (s *Service) ledProgress(topics []meta.UUID, probes []int64) (led []ledPartition) {
	img, links := s.cfg.Image(), *s.links.Load()
	for place, id := range topics {
		t := img.TopicByID(id)
		if t == nil {
			continue
		}
		readOnly, _ := img.Settings(meta.TopicResource, t.Name).Get(config.TopicReadOnly)
		for index := range t.Partitions() {
			p := s.cfg.Table.ByID(id, index)
			if p == nil {
				continue
			}
			epoch, leads := p.LeaderEpoch()
			log := p.Log()
			if !leads || log == nil {
				continue
			}
			// The offsets only rise, so in this order none is above the next.
			progress := plan.Progress{
				Known: true, Start: p.LogStart(), Stable: p.LastStable(), Committed: p.HighWatermark(), End: p.LogEnd(),
				ReadOnly: config.IsTrue(readOnly), SourceEnd: -1, SourceEpoch: -1,
			}
			progress.LastEpoch = log.EpochAt(progress.End - 1)
			if x := img.Import(id); x != nil && links[x.Link] != nil {
				if c := links[x.Link].fetcher.copierOf(p); c != nil && c.epoch == epoch {
					c.report(img, &progress)
				}
			}
			if progress.Stable < progress.Committed {
				progress.Open = openTransactions(log, progress.Committed)
			}
			if len(probes) > 0 {
				progress.Timestamps, progress.Known = sampleTimestamps(log, probes)
			}
			led = append(led, ledPartition{Topic: place, Index: index, Epoch: epoch, Progress: progress})
		}
	}
	return led
}

// progress asks the leaders of the topics. The partitions of those that do not answer stay unknown.
func (s *Service) progress(ctx context.Context, img *meta.Image, topics []meta.UUID) plan.Progresses {
	return s.askLeaders(ctx, img, progressTimeout, &peerRequest{Progress: topics})
}

func (s *Service) askLeaders(ctx context.Context, img *meta.Image, timeout time.Duration, req *peerRequest) plan.Progresses {
	topics := req.Progress
	all, leaders := plan.Progresses{}, map[int32]bool{}
	for _, id := range topics {
		t := img.TopicByID(id)
		all[id] = make([]plan.Progress, t.Len())
		for _, p := range t.Partitions() {
			leaders[p.Leader] = true
		}
	}
	delete(leaders, meta.NoLeader)
	brokers := slices.Collect(maps.Keys(leaders))
	answers := make([]peerAnswer, len(brokers))
	var asking sync.WaitGroup
	for i, broker := range brokers {
		asking.Go(func() { answers[i], _ = s.ask(ctx, broker, timeout, req) })
	}
	asking.Wait()
	for _, a := range answers {
		for _, led := range a.Progress {
			id := topics[led.Topic]
			if p := img.TopicByID(id).Partition(led.Index); p != nil && led.Epoch >= p.LeaderEpoch {
				all[id][led.Index] = led.Progress
			}
		}
	}
	return all
}

// mirrorProgress is progress for the mirrors of a link that are being copied.
func (s *Service) mirrorProgress(ctx context.Context, img *meta.Image, link string) plan.Progresses {
	var topics []meta.UUID
	for x := range img.Imports() {
		if x.Link == link && x.Copies() {
			topics = append(topics, x.Topic)
		}
	}
	return s.progress(ctx, img, topics)
}

var errNoCoordinator = errors.New("the group has no coordinator yet")

// applyOffsets gives each group's offsets to its coordinator, and returns the outcomes in the same order.
func (s *Service) applyOffsets(ctx context.Context, copies []plan.GroupCopy, replaceBefore int64) []plan.Outcome {
	outcomes := make([]plan.Outcome, len(copies))
	places := map[int32][]int{}
	for i, c := range copies {
		if len(c.Offsets) == 0 {
			continue
		}
		broker, ok := s.cfg.Coordinators.Find(c.ID)
		if !ok {
			outcomes[i].Err = errNoCoordinator.Error()
			continue
		}
		places[broker] = append(places[broker], i)
	}
	const groupsAtOnce = 500
	var asking sync.WaitGroup
	for broker, all := range places {
		asking.Go(func() {
			for some := range slices.Chunk(all, groupsAtOnce) {
				req := &peerRequest{ReplaceBefore: replaceBefore}
				for _, i := range some {
					req.Groups = append(req.Groups, copies[i])
				}
				a, err := s.ask(ctx, broker, peerTimeout, req)
				for k, i := range some {
					if err != nil {
						outcomes[i].Err = err.Error()
						continue
					}
					outcomes[i] = a.Outcomes[k]
				}
			}
		})
	}
	asking.Wait()
	return outcomes
}
