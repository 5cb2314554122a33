// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"context"
	"errors"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/base/wait"
	"gregor/internal/broker/backup/plan"
	"gregor/internal/broker/meta"
	metaplan "gregor/internal/broker/meta/plan"
	"gregor/internal/broker/tier"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/config"
	"gregor/internal/config/servicetopic"
	"gregor/internal/protocol/backupapi"
	"gregor/internal/protocol/wire/peer"
)

const (
	// attempts is how often a point is tried before it is recorded as partial.
	attempts = 6
	// stepTimeout is how long the driver waits for a leader or coordinator that is not ready.
	stepTimeout = 2 * time.Second
	// retryDelay is the pause before it asks such a one again.
	retryDelay = 10 * time.Millisecond
	// sweepInterval is how often the points in the store are compared with the metadata at least.
	sweepInterval = time.Hour
)

var (
	// The pauses between attempts add up to more than the election of a new leader takes.
	attemptBackoff = wait.Backoff{First: 250 * time.Millisecond, Longest: 4 * time.Second}
	failureBackoff = wait.Backoff{First: time.Second, Longest: time.Minute}
)

var errNotDriver = errors.New("another broker takes the points now")

// pointKeeper takes and expires points. It belongs to one goroutine.
type pointKeeper struct {
	*Service
	peers    *peer.Pool
	failures int       // in a row
	retryAt  time.Time // after a failure
	sweepAt  time.Time
	checked  checkedPoint
}

// runDue does what is due.
func (k *pointKeeper) runDue(ctx context.Context) {
	img, b := k.cfg.Image(), k.cfg.Broker()
	if !k.drives(img) {
		k.sweepAt = time.Time{}
		k.checked = checkedPoint{}
		k.note(func(d *driverStatus) {
			d.requested, d.failure = false, ""
			d.upkeep, d.readFailure = backupapi.Upkeep{Repaired: d.upkeep.Repaired}, ""
		})
		return
	}
	requested := k.driverStatus().requested
	if !requested && time.Now().Before(k.retryAt) {
		return
	}
	if requested {
		k.checked = checkedPoint{} // An operator who asks for a point is about to rely on it.
	}
	var err error
	if requested || (b.Tier.Backup && plan.Due(img, k.stamp(), b.Backup.Interval)) {
		err = k.takeAndReport(ctx)
	}
	// Points expire after a failure too, or a full store would never get space again.
	if ctx.Err() == nil && k.drives(k.cfg.Image()) {
		err = errors.Join(err, k.expireAndReport(ctx))
	}
	if err == nil {
		k.failures = 0
		return
	}
	k.failures++
	k.retryAt = time.Now().Add(failureBackoff.Delay(k.failures))
}

func (k *pointKeeper) expireAndReport(ctx context.Context) error {
	err := k.expire(ctx)
	if err != nil && ctx.Err() == nil {
		k.cfg.Log.Warn("backup points cannot be expired", "error", err)
	}
	return err
}

func (k *pointKeeper) takeAndReport(ctx context.Context) error {
	k.note(func(d *driverStatus) { d.requested, d.taking = false, &backupapi.Progress{} })
	suspected := k.suspects.keys()
	point, err := k.take(ctx)
	if !slices.Equal(suspected, k.suspects.keys()) {
		k.requestRecheck() // The point may need an object that became a suspect after its check.
	}
	k.note(func(d *driverStatus) {
		d.taking, d.failure = nil, ""
		// A command that finds neither a point nor a failure asks again.
		if err != nil && (!isFailover(err) || k.failures >= attempts) {
			d.failures++
			d.failure = errorText(err)
		}
	})
	switch {
	case ctx.Err() != nil:
	case err != nil:
		k.cfg.Log.Warn("no backup point could be taken", "error", err)
	case point.Damaged():
		k.cfg.Log.Error("a new backup point is damaged", "point", point.Number, "problem", point.Problem)
	case point.State == meta.PointPartial:
		k.cfg.Log.Warn("a backup point is partial", "point", point.Number, "problem", point.Problem)
	default:
		k.cfg.Log.Info("backup point taken", "point", point.Number, "partitions", point.Partitions, "bytes", point.Bytes)
	}
	return err
}

// isFailover tells whether a change of the controller or of the driver explains an error.
func isFailover(err error) bool {
	causes := []error{errNotDriver, errNoLeader, kerr.NotController, kerr.RequestTimedOut, kerr.StaleBrokerEpoch, kerr.InvalidUpdateVersion}
	return slices.ContainsFunc(causes, func(cause error) bool { return errors.Is(err, cause) })
}

// take takes a point. After an error, expire or the next point removes what has begun.
func (k *pointKeeper) take(ctx context.Context) (meta.Point, error) {
	if err := k.sweep(ctx); err != nil && !errors.Is(err, errObjectsStay) {
		return meta.Point{}, err
	}
	begun := meta.Point{Number: k.cfg.Image().LastPoint() + 1, Time: k.stamp().UnixMilli()}
	if err := k.cfg.Change(ctx, metaplan.BackupChange{Begin: &begun}); err != nil {
		return meta.Point{}, err
	}
	point, err := k.cutUntilWhole(ctx, begun.Number)
	if err == nil {
		err = k.save(ctx, point)
	}
	if err != nil {
		// An unfinished point keeps objects, and delays new copies of compacted topics. If this fails, expire repeats it.
		_ = k.giveUp(ctx, begun.Number)
		return meta.Point{}, err
	}
	return point.Summary, k.cfg.Change(ctx, metaplan.BackupChange{Advance: &point.Summary})
}

// giveUp removes a point, unless it was finished meanwhile.
func (k *pointKeeper) giveUp(ctx context.Context, number int64) error {
	return k.cfg.Change(ctx, metaplan.BackupChange{Remove: &metaplan.PointRemoval{Numbers: []int64{number}, Unfinished: true}})
}

func (k *pointKeeper) cutUntilWhole(ctx context.Context, number int64) (*plan.Point, error) {
	// A new manifest may bring damaged data to light. Any further upload of whole logs would not help either.
	copiesLeft := 2
	for n := 1; ; n++ {
		a := &attempt{pointKeeper: k, number: number, tolerant: n == attempts, cut: plan.NewCut(rand.Int64(), k.cfg.Image(), k.scope)}
		point, err := a.run(ctx)
		if err != nil {
			return nil, err
		}
		if point != nil {
			cutAgain, err := k.secureObjects(ctx, point, !a.tolerant && copiesLeft > 0)
			if err != nil || !cutAgain {
				return point, err
			}
			copiesLeft--
		}
		k.cfg.Log.Debug("a backup point is tried again", "point", number, "problem", a.cut.Problem())
		if err := wait.Sleep(ctx, attemptBackoff.Delay(n)); err != nil {
			return nil, err
		}
		// Commits are not held again for a point that cannot be stored.
		if err := k.cfg.Tier.CheckStore(ctx); err != nil {
			return nil, err
		}
	}
}

// scope implements plan.Scope.
func (s *Service) scope(img *meta.Image, t *meta.Topic) (plan.Role, bool) {
	b := s.cfg.Broker()
	role := plan.RoleOf(t.Name, img, servicetopic.Of(b, s.cfg.AuditTopic))
	return role, b.Topic(t.Name, img.Settings(meta.TopicResource, t.Name).Map()).Remote.Backup
}

// attempt is one attempt to take a point.
type attempt struct {
	*pointKeeper
	number   int64
	tolerant bool // it goes on after problems, and the point is then partial
	cut      *plan.Cut
}

func (a *attempt) givenUp() bool { return !a.tolerant && a.cut.Problem() != "" }

// run returns no point and no error if another attempt is needed.
func (a *attempt) run(ctx context.Context) (point *plan.Point, err error) {
	defer func() {
		if point == nil || point.Summary.State != meta.PointComplete {
			a.step(ctx, plan.Drop)
		}
	}()
	a.step(ctx, plan.Starts)
	if a.givenUp() {
		return nil, nil
	}
	began := time.Now()
	for _, step := range plan.WhileHeld {
		a.step(ctx, step)
	}
	state := meta.Point{Number: a.number, State: meta.PointCut, Time: a.stamp().UnixMilli()}
	a.step(ctx, plan.Release)
	a.note(func(d *driverStatus) { d.held = time.Since(began) })
	if a.givenUp() {
		return nil, nil
	}
	if err := a.cfg.Change(ctx, metaplan.BackupChange{Advance: &state}); err != nil {
		return nil, err
	}
	img := a.cfg.Image()
	a.cut.Confirm(img)
	a.step(ctx, plan.Upload)
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case !a.stillDrives():
		return nil, errNotDriver
	case a.givenUp():
		return nil, nil
	}
	point = a.cut.Point(a.number, state.Time, img, func(k plan.Key) plan.Partition { return a.stored(ctx, k) })
	a.describeCluster(point, img)
	return point, nil
}

// describeCluster adds what a restore needs in order to tell how its result differs from this cluster.
func (s *Service) describeCluster(p *plan.Point, img *meta.Image) {
	defaults := s.cfg.Broker().AllTopicDefaults()
	for _, key := range slices.Sorted(maps.Keys(defaults)) {
		p.Defaults = append(p.Defaults, meta.Setting{Key: key, Value: defaults[key]})
	}

	for t := range img.Topics() {
		if _, included := s.scope(img, t); !included && !config.IsInternal(t.Name) {
			p.Excluded = append(p.Excluded, t.Name)
		}
	}
}

func (a *attempt) stillDrives() bool {
	img := a.cfg.Image()
	return img.LastPoint() == a.number && img.PointUnfinished()
}

// step sends the calls of a step until all have a result. Only uploads may take long.
func (a *attempt) step(ctx context.Context, step plan.Step) {
	frees := step == plan.Release || step == plan.Drop
	a.cut.Begin(step)
	deadline := time.Now().Add(stepTimeout)
	for calls := a.cut.Calls(); len(calls) > 0 && (frees || !a.givenUp()); {
		a.send(ctx, a.peers, calls, func(t plan.Task, r plan.Result) { a.cut.Record(t.Key, r) })
		calls = a.cut.Calls()
		if step == plan.Upload {
			all, done := a.cut.Progress()
			a.note(func(d *driverStatus) { d.taking = &backupapi.Progress{Partitions: all, Done: done} })
			if a.stillDrives() {
				deadline = time.Now().Add(stepTimeout)
			}
		}
		if len(calls) == 0 || time.Now().After(deadline) || wait.Sleep(ctx, retryDelay) != nil {
			break
		}
	}
	if !a.givenUp() {
		a.cut.End()
	}
}

// stored implements plan.Stored. A manifest that cannot be read counts as an empty one, because the point is
// partial anyway.
func (s *Service) stored(ctx context.Context, k plan.Key) plan.Partition {
	img := s.cfg.Image()
	pointer, _ := img.Pointer(k.Topic, k.Index)
	dir := tierplan.Dir{Cluster: img.ClusterID(), Topic: k.Topic, Partition: k.Index}
	m, err := tier.LoadManifest(ctx, s.cfg.Tier.Store(), dir, pointer.Manifest)
	if err != nil {
		return plan.Partition{Oldest: -1}
	}
	p := plan.Partition{Start: pointer.Start, End: max(pointer.Start, pointer.End), Pointer: pointer}
	p.Stable = p.End
	_, pieces := m.Covering(pointer, math.MaxInt64)
	for _, piece := range pieces {
		p.End = max(p.End, piece.Next)
	}
	return measured(p, m)
}

// stamp returns the time of a new point.
func (s *Service) stamp() time.Time { return s.cfg.Clock.Stamp(s.cfg.Now()) }

// expire removes expired points, and one that a former driver has left unfinished.
func (k *pointKeeper) expire(ctx context.Context) error {
	img, now := k.cfg.Image(), k.cfg.Now()
	if img.PointUnfinished() {
		if err := k.giveUp(ctx, img.LastPoint()); err != nil {
			return err
		}
	}
	b := k.cfg.Broker()
	if expired := plan.Expired(img, k.cfg.Clock.Read(now), b.Backup.Retention); len(expired) > 0 && !b.RetentionHeld {
		removal := &metaplan.PointRemoval{Numbers: expired, ExpiredAt: k.cfg.Clock.Stamp(now).UnixMilli()}
		if err := k.cfg.Change(ctx, metaplan.BackupChange{Remove: removal}); err != nil {
			return err
		}
		k.sweepAt = time.Time{}
	}
	if img.LastPoint() == 0 || time.Now().Before(k.sweepAt) {
		return nil
	}
	if err := k.sweep(ctx); err != nil {
		return err
	}
	k.sweepAt = time.Now().Add(sweepInterval)
	return nil
}
