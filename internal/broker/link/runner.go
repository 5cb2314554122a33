// SPDX-License-Identifier: Apache-2.0

package link

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/link/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/config"
	"gregor/internal/diagnose/linkstatus"
)

// The pauses between rounds: as a rule, and while an operator waits.
const (
	roundPause  = 5 * time.Second
	urgentPause = 250 * time.Millisecond
)

// runner runs the rounds of a link. A round reads the source's groups, then its topics and settings, then its ends.
// It creates and changes mirrors, waits until they have reached those ends, applies the groups' offsets, and promotes.
//
// Its goroutine owns the fields from found on.
type runner struct {
	s       *Service
	name    string
	source  Source
	wake    chan struct{}
	stop    context.CancelFunc
	asked   requests // as last noticed; it belongs to the Service's loop
	latest  atomic.Pointer[plan.Findings]
	summary atomic.Pointer[linkstatus.Link] // of the last round; nil before the first
	waivers waivers

	found    plan.Findings
	absences plan.Absences
	// pending is kept until the mirrors have reached it. A newer one would keep a link with a steady lag from ever
	// applying offsets.
	pending     *plan.Snapshot
	lastEnds    map[meta.UUID][]plan.Offset   // of the snapshot before
	shareStart  map[string][]plan.GroupOffset // as last applied
	skipped     []linkstatus.Skipped          // of groups
	workPending bool                          // the next round has something to finish

	topicWatches map[meta.UUID]*plan.TopicWatch
	groupWatches map[string]*plan.GroupWatch
	// shareStarts outlasts promotions, unlike shareStart.
	shareStarts plan.ShareStarts
	// copiedSettings is for the groups that have not run yet.
	copiedSettings plan.CopiedSettings
	// omissions, which are by group, and failedRequests are what skipped reports.
	omissions      map[string]omission
	failedRequests []linkstatus.Skipped
	// listingRefusal is set while the source refuses to list its groups with settings, and listingRefusedAt is when it last did.
	listingRefusal   error
	listingRefusedAt int64
	// transactionsOpen reports that a transaction has outlasted the last round. Only then is the source asked for their states.
	transactionsOpen bool

	releaseAsked         bool
	oldRelease           bool   // the source is a Gregor without read-only topics, and is treated like Kafka
	versionUnknownReason string // why that is not known, as an addition to an obstacle
}

// requests is what operators have asked of a link.
type requests struct {
	syncs    int64
	paused   bool
	draining int64 // changes with each promotion that begins
}

func newRunner(s *Service, link *meta.Link, source Source, stop context.CancelFunc) *runner {
	r := &runner{
		s: s, name: link.Name, source: source, wake: make(chan struct{}, 1), stop: stop,
		absences: plan.Absences{}, shareStart: map[string][]plan.GroupOffset{}, shareStarts: plan.ShareStarts{},
		copiedSettings: plan.CopiedSettings{}, omissions: map[string]omission{}, found: plan.Findings{Services: s.cfg.Services},
	}
	r.publish()
	return r
}

// notice begins the next round at once if an operator has asked for something.
func (r *runner) notice(img *meta.Image, link *meta.Link) {
	asked := requests{syncs: link.SyncsAsked, paused: link.Paused}
	for x := range img.Imports() {
		if x.Link == link.Name && x.Phase == meta.ImportDraining {
			asked.draining += x.Since
		}
	}
	if asked != r.asked {
		r.asked = asked
		wait.Wake(r.wake)
	}
}

func (r *runner) publish() { r.latest.Store(new(r.found)) }

// round runs one round, and returns the pause before the next.
func (r *runner) round(ctx context.Context) time.Duration {
	img := r.s.cfg.Image()
	link := img.Link(r.name)
	if link == nil {
		return untilWoken
	}
	r.workPending = false
	if !link.Paused {
		r.expirePromotions(ctx, img, link)
		r.copy(ctx, img, link)
	}
	r.publish()
	img = r.s.cfg.Image()
	link = img.Link(r.name)
	if link == nil {
		return untilWoken
	}
	progress := r.s.mirrorProgress(ctx, img, r.name)
	r.restartFirstCopies(ctx, img, link, progress)
	status := plan.Status(img, link, &r.found, progress, r.s.now())
	r.summary.Store(&status)
	promoting := slices.ContainsFunc(status.Mirrors, func(m linkstatus.Mirror) bool { return m.State == linkstatus.Promoting })
	switch {
	case link.Paused || (!r.workPending && !promoting && link.SyncsDone >= link.SyncsAsked):
		return roundPause
	case r.found.Unreachable != "":
		return time.Second
	}
	return urgentPause
}

func (r *runner) copy(ctx context.Context, img *meta.Image, link *meta.Link) {
	selector, err := plan.NewSelector(link, r.s.cfg.Services)
	if err != nil {
		r.found.Unreachable = err.Error()
		return
	}
	next := plan.NewSnapshot(img, link, r.s.now())
	if r.pending != nil && r.pending.Sync == next.Sync && maps.Equal(r.pending.Draining, next.Draining) {
		next = nil
	}
	var groupsErr error
	if next != nil {
		r.pending = nil
		next.EndsBefore, next.ShareStarts = r.lastEnds, r.shareStarts
		groupsErr = r.readGroups(ctx, selector, next)
	}
	cluster, err := r.describe(ctx, img, link)
	if err == nil {
		err = r.copyTopics(ctx, link, selector, cluster)
	}
	r.noteContact(ctx, err)
	switch {
	case err != nil:
		return
	case groupsErr != nil:
		r.found.OffsetsWait = "The source's groups cannot be read. " + groupsErr.Error()
		return
	case next != nil:
		r.readEnds(ctx, cluster, next)
		r.pending = next
	}
	r.publish()
	r.finishSnapshot(ctx, link)
}

func (r *runner) noteContact(ctx context.Context, err error) {
	switch log := r.s.cfg.Log; {
	case err == nil:
		if r.found.Unreachable != "" {
			log.Info("a link reaches its source again", "link", r.name)
		}
		r.found.LastContact, r.found.Unreachable = r.s.now(), ""
		r.found.WaitingSince = cmp.Or(r.found.WaitingSince, r.found.LastContact)
	case ctx.Err() == nil:
		if r.found.Unreachable == "" {
			log.Warn("a link cannot reach its source", "link", r.name, "error", err)
		}
		r.found.Unreachable = err.Error()
	}
}

// describe returns all topics of the source. Those of mirrors that it does not list are asked for by name, which tells
// a deleted topic from one that the link may no longer describe.
func (r *runner) describe(ctx context.Context, img *meta.Image, link *meta.Link) (*plan.Cluster, error) {
	cluster, err := describe(ctx, r.source, link.Cluster, nil)
	if err != nil {
		return nil, err
	}
	var missing []string
	for _, x := range img.Mirrors(r.name) {
		if name := img.TopicByID(x.Topic).Name; cluster.Topics[name] == nil && x.Copies() && x.Stopped == "" {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return cluster, nil
	}
	named, err := describe(ctx, r.source, link.Cluster, missing)
	if err != nil {
		return nil, err
	}
	maps.Copy(cluster.Topics, named.Topics)
	return cluster, nil
}

func (r *runner) change(ctx context.Context, link *meta.Link, round metaplan.LinkRound) (map[string]string, error) {
	parts := len(round.New) + len(round.InPlace) + len(round.Grow) + len(round.Settings) + len(round.Stops) +
		len(round.Copied) + len(round.Emptied) + len(round.Promote) + len(round.Expire)
	if parts == 0 && round.Synced <= link.SyncsDone {
		return nil, nil
	}
	round.Link, round.Created = link.Name, link.Created
	refused, err := r.s.cfg.Controller.RunLinkRound(ctx, round)
	if err != nil && ctx.Err() == nil {
		r.s.cfg.Log.Warn("the controller has not recorded a round of a link; the next one tries again", "link", r.name, "error", err)
	}
	return refused, err
}

// restartFirstCopies records which mirrors were emptied, because a later leader would take a partial copy for a complete one.
func (r *runner) restartFirstCopies(ctx context.Context, img *meta.Image, link *meta.Link, progress plan.Progresses) {
	var round metaplan.LinkRound
	for _, x := range img.Mirrors(r.name) {
		if x.Copies() && x.Copied && plan.WasEmptied(progress[x.Topic]) {
			round.Emptied = append(round.Emptied, x.Topic)
		}
	}
	_, _ = r.change(ctx, link, round) // It has logged the error.
}

func (r *runner) expirePromotions(ctx context.Context, img *meta.Image, link *meta.Link) {
	var round metaplan.LinkRound
	for _, x := range img.Mirrors(r.name) {
		if x.Phase == meta.ImportDraining && r.s.now() > x.Deadline {
			round.Expire = append(round.Expire, x.Topic)
		}
	}
	_, _ = r.change(ctx, link, round) // It has logged the error.
}

// maxNewPartitions bounds the partitions that one round creates.
const maxNewPartitions = 10_000

// copyTopics creates mirrors, and copies the partitions and settings of the others. An error is one of the source.
func (r *runner) copyTopics(ctx context.Context, link *meta.Link, selector *plan.Selector, cluster *plan.Cluster) error {
	img := r.s.cfg.Image()
	topics := plan.SortTopics(img, selector, cluster)
	var round metaplan.LinkRound
	present := r.absences.Follow(img, r.name, cluster, &round)
	asking, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	settings, err := r.source.TopicSettings(asking, slices.Concat(topics.New, present))
	if err != nil {
		return err
	}
	f := &r.found
	f.Skipped = topics.Skipped
	f.Problems, f.Unknown, f.TakesWrites = map[string]string{}, map[string][]string{}, map[string]bool{}
	partitions := 0
	for _, name := range topics.New {
		if partitions >= maxNewPartitions {
			r.workPending = true
			f.Skipped = append(f.Skipped, linkstatus.Skipped{Name: name, Reason: "A later round creates it.", Pending: true})
			continue
		}
		if err := settings[name].Err; err != nil {
			f.Skipped = append(f.Skipped, linkstatus.Skipped{Name: name, Reason: err.Error()})
			continue
		}
		round.New = append(round.New, r.newMirror(name, cluster.Topics[name], settings[name]))
		partitions += len(cluster.Topics[name].Leaders)
	}
	for _, name := range present {
		if err := settings[name].Err; err != nil {
			f.Problems[name] = err.Error()
			continue
		}
		if changes := r.settingsOf(name, settings[name], img.Settings(meta.TopicResource, name)); len(changes) > 0 {
			round.Settings = append(round.Settings, metaplan.LinkSettings{Topic: img.Topic(name).ID, Values: changes})
		}
	}
	r.checkRelease(ctx, img)
	f.Skipped = append(f.Skipped, r.existingTopics(ctx, img, link, topics.Existing, cluster, &round)...)
	r.submitTopics(ctx, link, round, present)

	plan.MarkMissing(img, selector.In(cluster), f.Skipped, r.sourceLinksOnce(ctx))
	f.Skipped = append(f.Skipped, r.skipped...)
	return nil
}

// checkRelease corrects the findings for a source that cannot make topics read-only. Settings do not show that, because
// an unset gregor.read.only is hidden. The source is asked once, and again while a promotion waits for the setting.
func (r *runner) checkRelease(ctx context.Context, img *meta.Image) {
	waits := slices.ContainsFunc(img.Mirrors(r.name), func(x *meta.Import) bool {
		return x.Phase == meta.ImportDraining && r.found.TakesWrites[img.TopicByID(x.Topic).Name]
	})
	if (r.found.IsGregor && !r.releaseAsked) || waits {
		asking, cancel := context.WithTimeout(ctx, sourceTimeout)
		defer cancel()
		_, err := r.source.Links(asking)
		r.releaseAsked = true
		r.oldRelease = errors.Is(err, ErrNoLinks)
		r.versionUnknownReason = ""
		if err != nil && !r.oldRelease {
			r.versionUnknownReason = " (A source without links needs no such setting, but this one does not tell whether it has them. " + err.Error() + ")"
		}
	}
	if r.oldRelease {
		r.found.IsGregor = false
		clear(r.found.TakesWrites)
	}
}

func (r *runner) newMirror(name string, t *plan.SourceTopic, settings plan.SourceSettings) metaplan.NewMirror {
	m := metaplan.NewMirror{Name: name, Source: t.ID, Partitions: int32(len(t.Leaders)), Replicas: t.Replicas}
	m.Settings = map[string]string{}
	for key, value := range r.settingsOf(name, settings, nil) {
		m.Settings[key] = *value
	}
	maps.Copy(m.Settings, settings.FlushSettings())
	return m
}

// settingsOf returns the changes of a mirror's settings, and notes what they tell of the source.
func (r *runner) settingsOf(name string, source plan.SourceSettings, own meta.Settings) map[string]*string {
	changes, unknown := plan.CopySettings(config.Topics, source, own)
	if r.s.cfg.Image().Topic(name) != nil && source.HasLostAllButOne(own) {
		unknown = append(unknown, config.TopicFlushReplicas)
	}
	if len(unknown) > 0 {
		r.found.Unknown[name] = unknown
	}
	r.found.IsGregor, r.found.TakesWrites[name] = source.IsGregor(), source.TakesWrites()
	return changes
}

func (r *runner) submitTopics(ctx context.Context, link *meta.Link, round metaplan.LinkRound, present []string) {
	refused, err := r.change(ctx, link, round)
	if err != nil {
		problem := "The controller does not record changes: " + err.Error()
		for _, name := range present {
			r.found.Problems[name] = problem
		}
		for _, m := range round.New {
			r.found.Skipped = append(r.found.Skipped, linkstatus.Skipped{Name: m.Name, Reason: problem, Pending: true})
		}
		for _, m := range round.InPlace {
			if t := r.s.cfg.Image().TopicByID(m.Topic); t != nil {
				r.found.Skipped = append(r.found.Skipped, linkstatus.Skipped{Name: t.Name, Reason: problem, Pending: true})
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(refused)) {
		if slices.Contains(present, name) {
			r.found.Problems[name] = "The source's partitions or settings are refused here: " + refused[name]
			continue
		}
		r.found.Skipped = append(r.found.Skipped, linkstatus.Skipped{Name: name, Reason: "It cannot be created here: " + refused[name]})
	}
	for _, stop := range round.Stops {
		r.s.cfg.Log.Error("a mirror stops", "link", r.name, "topic_id", meta.FormatUUID(stop.Topic), "reason", stop.Reason)
	}
	// The next round finds whether the new mirrors are complete.
	r.workPending = r.workPending || (err == nil && len(round.New)+len(round.InPlace) > len(refused))
}

// existingTopics returns why topics that exist here are not mirrored. For a reverse link it adds the steps by which those
// that were promoted in the source become mirrors in place: they are made read-only, and compared in a later round.
func (r *runner) existingTopics(
	ctx context.Context, img *meta.Image, link *meta.Link, names []string, cluster *plan.Cluster, round *metaplan.LinkRound,
) (skipped []linkstatus.Skipped) {
	var theirs []linkstatus.Link
	reason := plan.NameExists
	if link.Reverse && len(names) > 0 {
		var err error
		if theirs, err = r.sourceLinks(ctx); err != nil {
			reason = "It exists here, and the source does not tell whether it has promoted a copy of it. " + err.Error()
		}
	}

	promoted := map[meta.UUID]*linkstatus.Mirror{}
	for _, name := range names {
		t := img.Topic(name)
		switch m := plan.CopyOf(img, t, theirs); {
		case m == nil || img.Importing(name) || !m.State.Writable():
			skipped = append(skipped, linkstatus.Skipped{Name: name, Reason: reason})
		default:
			promoted[t.ID] = m
		}
	}

	progress := r.s.progress(ctx, img, slices.Collect(maps.Keys(promoted)))
	for _, name := range names {
		t := img.Topic(name)
		m := promoted[t.ID]
		if m == nil {
			continue
		}

		if value, _ := img.Settings(meta.TopicResource, name).Get(config.TopicReadOnly); !config.IsTrue(value) {
			readOnly := map[string]*string{config.TopicReadOnly: new("true")}
			round.Settings = append(round.Settings, metaplan.LinkSettings{Topic: t.ID, Values: readOnly})
		}

		if why := plan.CompareWithPromotion(t, m, progress[t.ID]); why != nil {
			skipped, r.workPending = append(skipped, *why), r.workPending || why.Pending
			continue
		}
		round.InPlace = append(round.InPlace, metaplan.InPlaceMirror{
			Topic: t.ID, Source: cluster.Topics[name].ID, Promoted: m.Since.UnixMilli(), ReadOnlyKey: config.TopicReadOnly,
		})
	}
	return skipped
}

func (r *runner) sourceLinks(ctx context.Context) ([]linkstatus.Link, error) {
	ctx, cancel := context.WithTimeout(ctx, sourceTimeout)
	defer cancel()
	links, err := r.source.Links(ctx)
	if errors.Is(err, ErrNoLinks) {
		return nil, nil
	}
	return links, err
}

// sourceLinksOnce asks the source at most once. If it does not tell, its topics count as its own, and are reported.
func (r *runner) sourceLinksOnce(ctx context.Context) plan.SourceLinks {
	return sync.OnceValue(func() []linkstatus.Link {
		links, _ := r.sourceLinks(ctx)
		return links
	})
}
