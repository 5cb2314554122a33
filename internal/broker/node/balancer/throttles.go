// SPDX-License-Identifier: Apache-2.0

package balancer

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
	"gregor/internal/broker/meta/plan"
)

// expiryInterval is the time between two searches for throttles that were left behind.
const expiryInterval = plan.ThrottleGrace / 3

// expireThrottles runs whether or not gregor.balance.enable is set, because the throttles are those of commands.
func (b *Balancer) expireThrottles(ctx context.Context) {
	ticker := time.NewTicker(expiryInterval)
	defer ticker.Stop()
	var expiry plan.ThrottleExpiry
	failing := false
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		if !b.cfg.Active() {
			expiry = plan.ThrottleExpiry{}
			continue
		}

		removals := expiry.Due(b.cfg.Image(), time.Now())
		if len(removals) == 0 {
			continue
		}
		err := b.removeSettings(ctx, removals)
		if err == nil {
			b.cfg.Log.Info("the throttles of finished moves are removed", "settings", len(removals))
		} else if !failing {
			b.cfg.Log.Warn("the throttles of finished moves cannot be removed", "error", err)
		}
		failing = err != nil
	}
}

// removeSettings needs the settings of a resource to stand together.
func (b *Balancer) removeSettings(ctx context.Context, removals []meta.ConfigRecord) error {
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	for i, r := range removals {
		if i == 0 || removals[i-1].Resource != r.Resource {
			req.Resources = append(req.Resources, kmsg.IncrementalAlterConfigsRequestResource{
				ResourceType: kmsg.ConfigResourceType(r.Type), ResourceName: r.Name,
			})
		}
		last := &req.Resources[len(req.Resources)-1]
		removal := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: r.Key, Op: kmsg.IncrementalAlterConfigOpDelete}
		last.Configs = append(last.Configs, removal)
	}

	ctx, cancel := context.WithTimeout(ctx, b.cfg.Settings().RequestTimeout)
	defer cancel()
	resp, err := b.cfg.Do(ctx, req)
	if err != nil {
		return err
	}
	for _, r := range resp.(*kmsg.IncrementalAlterConfigsResponse).Resources {
		if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
			return err
		}
	}
	return nil
}
