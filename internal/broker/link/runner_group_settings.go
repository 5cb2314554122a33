// SPDX-License-Identifier: Apache-2.0

package link

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/diagnose/linkstatus"
)

// copyGroupSettings adds the settings of groups to the round that may also promote mirrors, so that a queue has its order
// from its first record on. copied are the groups whose offsets were stored. Nothing here holds up a promotion.
func (r *runner) copyGroupSettings(
	ctx context.Context, img *meta.Image, link *meta.Link, copies []plan.GroupCopy, copied []string, round *metaplan.LinkRound,
) {
	defer r.reportOmissions()
	r.failedRequests = nil
	unstarted, err := r.unstartedGroups(ctx, img, link, copies)
	if err != nil {
		r.failedRequests = append(r.failedRequests, linkstatus.Skipped{Name: plan.UnstartedSettings, Reason: plan.UnlistedReason(err)})
	}

	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	groups := slices.Concat(copied, unstarted)
	settings, err := r.source.GroupSettings(ctx, groups)
	if err != nil {
		r.failedRequests = append(r.failedRequests, linkstatus.Skipped{Name: "settings of groups", Reason: err.Error()})
		return
	}

	before := r.omissions
	if slices.ContainsFunc(img.Mirrors(r.name), func(x *meta.Import) bool { return !x.Copies() }) {
		// After a promotion, a group may work here, so its settings count as its own. The link stops looking at such groups,
		// and keeps their omissions, which the command that promotes has yet to print.
		clear(r.copiedSettings)
	} else {
		r.omissions = map[string]omission{}
	}
	for i, id := range groups {
		var changes map[string]*string
		var o omission
		switch source, own := settings[id], img.Settings(meta.GroupResource, id); {
		case source.Err != nil:
			o.leftOut = []string{source.Err.Error()}
		case i < len(copied):
			changes, o.leftOut = plan.CopyGroupSettings(source, own)
		default:
			changes, o.leftOut = r.copiedSettings.Copy(id, source, own)
		}

		if len(changes) > 0 {
			round.Settings = append(round.Settings, metaplan.LinkSettings{Group: id, Values: changes})
			o.refusal = before[id].refusal // It stands until the controller has answered this round.
		}
		r.omissions[id] = o
	}
}

// omission says which settings of a group are not copied. The controller refuses all changes of a group together.
type omission struct {
	leftOut []string
	refusal string
}

// noteRefusedSettings takes the controller's answer to a round of copyGroupSettings.
func (r *runner) noteRefusedSettings(sent []metaplan.LinkSettings, refused map[string]string) {
	for _, s := range sent {
		r.omissions[s.Group] = omission{leftOut: r.omissions[s.Group].leftOut, refusal: refused["group "+s.Group]}
	}
	r.reportOmissions()
}

// reportOmissions replaces the end of the findings' list, where copyTopics has put the previous omissions.
func (r *runner) reportOmissions() {
	others := r.found.Skipped[:len(r.found.Skipped)-len(r.skipped)]
	r.skipped = slices.Clone(r.failedRequests)
	for _, id := range slices.Sorted(maps.Keys(r.omissions)) {
		name, o := "settings of group "+id, r.omissions[id]
		for _, reason := range o.leftOut {
			r.skipped = append(r.skipped, linkstatus.Skipped{Name: name, Reason: reason})
		}
		if o.refusal != "" {
			r.skipped = append(r.skipped, linkstatus.Skipped{Name: name, Reason: "This cluster refuses all of them: " + o.refusal})
		}
	}
	r.found.Skipped = slices.Concat(others, r.skipped)
}

// unstartedGroups returns the selected groups that have or had settings in the source, and no offsets that the link copies.
// It returns none once the link copies no topic any more, but still reports a failed listing.
func (r *runner) unstartedGroups(ctx context.Context, img *meta.Image, link *meta.Link, copies []plan.GroupCopy) ([]string, error) {
	selector, err := plan.NewSelector(link, r.s.cfg.Services)
	if err != nil {
		return nil, err
	}
	listed, err := r.groupsWithSettings(ctx, link)
	if err != nil || !slices.ContainsFunc(img.Mirrors(r.name), (*meta.Import).Copies) {
		return nil, err
	}

	ids := map[string]bool{}
	for _, id := range slices.AppendSeq(listed, maps.Keys(r.copiedSettings)) {
		if selector.Group(id) {
			ids[id] = true
		}
	}
	for _, c := range copies {
		delete(ids, c.ID)
		delete(r.copiedSettings, c.ID) // The group has run, and may move here.
	}
	return slices.Sorted(maps.Keys(ids)), nil
}

// refusalPause is how long a refused listing is not repeated, because the source logs each refusal.
const refusalPause = 5 * time.Minute

// groupsWithSettings repeats a refused listing at once only for a sync or a promotion.
func (r *runner) groupsWithSettings(ctx context.Context, link *meta.Link) ([]string, error) {
	isAsked := r.pending.Sync > link.SyncsDone || len(r.pending.Draining) > 0
	if r.listingRefusal != nil && !isAsked && r.s.now()-r.listingRefusedAt < refusalPause.Milliseconds() {
		return nil, r.listingRefusal
	}

	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	listed, err := r.source.GroupsWithSettings(ctx)
	r.listingRefusal = nil
	if errors.Is(err, kerr.ClusterAuthorizationFailed) {
		r.listingRefusal, r.listingRefusedAt = err, r.s.now()
	}
	return listed, err
}
