// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/command"
)

// featureStatus is a feature that a broker supports at a higher level than the finalized one.
type featureStatus struct {
	Name    string `json:"name"`
	Level   int16  `json:"level"`
	Highest int16  `json:"highest"`
	// HeldBack are the unfenced brokers that do not support Highest. Reason is the controller's
	// reason for rejecting it, if there are none.
	HeldBack []int32 `json:"held_back_by"`
	Reason   string  `json:"why"`
}

// featureView holds the levels of one feature.
type featureView struct {
	level int16
	known map[int32]int16 // the highest level by broker
}

// fetchFeatures finds the finalized level of each feature and the levels that brokers support.
func (v *clusterView) fetchFeatures(ctx context.Context, cl *kgo.Client) {
	views := map[string]*featureView{}
	var asked []int32
	var mu sync.Mutex // guards views and asked
	var wg sync.WaitGroup

	for _, b := range v.Brokers {
		if b.Fenced || v.unresponsive[b.ID] != nil {
			continue
		}
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
			defer cancel()
			req := kmsg.NewPtrApiVersionsRequest()
			req.ClientSoftwareName, req.ClientSoftwareVersion = "gregor", "1"
			raw, err := cl.Broker(int(b.ID)).Request(ctx, req)
			if err != nil {
				return // fetchLogDirs reports brokers that do not respond
			}
			resp := raw.(*kmsg.ApiVersionsResponse)
			mu.Lock()
			defer mu.Unlock()
			asked = append(asked, b.ID)
			for _, f := range resp.SupportedFeatures {
				if views[f.Name] == nil {
					views[f.Name] = &featureView{known: map[int32]int16{}}
				}
				views[f.Name].known[b.ID] = f.MaxVersion
			}
			for _, f := range resp.FinalizedFeatures {
				if x := views[f.Name]; x != nil {
					x.level = max(x.level, f.MaxVersionLevel)
				}
			}
		})
	}

	wg.Wait()
	slices.Sort(asked)
	for _, name := range slices.Sorted(maps.Keys(views)) {
		f := views[name]
		s := featureStatus{Name: name, Level: f.level, Highest: slices.Max(slices.Collect(maps.Values(f.known))), HeldBack: []int32{}}
		if s.Highest <= s.Level {
			continue
		}
		for _, id := range asked {
			if f.known[id] < s.Highest {
				s.HeldBack = append(s.HeldBack, id)
			}
		}
		if len(s.HeldBack) == 0 {
			s.Reason = levelRejection(ctx, cl, s)
		}
		v.Features = append(v.Features, s)
	}
}

// levelRejection asks the controller whether a feature can be upgraded, and returns its reason if not.
// Only the controller knows the levels of controllers and of brokers that are down.
func levelRejection(ctx context.Context, cl *kgo.Client, s featureStatus) string {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	req := kmsg.NewPtrUpdateFeaturesRequest()
	req.ValidateOnly = true
	req.TimeoutMillis = int32(brokerTimeout.Milliseconds())
	u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	u.Feature, u.MaxVersionLevel, u.UpgradeType = s.Name, s.Highest, 1
	req.FeatureUpdates = append(req.FeatureUpdates, u)
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || kerr.ErrorForCode(resp.ErrorCode) == nil {
		return ""
	}
	_, why, cut := strings.Cut(command.Deref(resp.ErrorMessage), s.Name+". ")
	if !cut {
		return command.Deref(resp.ErrorMessage)
	}
	return why
}

func (s featureStatus) text() string {
	at := fmt.Sprintf("%s is at level %d", s.Name, s.Level)
	switch {
	case len(s.HeldBack) == 1:
		return fmt.Sprintf("%s; broker %d runs an older version, which does not support level %d", at, s.HeldBack[0], s.Highest)
	case len(s.HeldBack) > 1:
		return fmt.Sprintf("%s; brokers %s run an older version, which does not support level %d", at, command.JoinIDs(s.HeldBack), s.Highest)
	case s.Reason != "":
		return fmt.Sprintf("%s; level %d cannot be finalized: %s", at, s.Highest, s.Reason)
	}
	return fmt.Sprintf("%s; every node supports level %d: kafka-features upgrade --feature %s=%d", at, s.Highest, s.Name, s.Highest)
}
