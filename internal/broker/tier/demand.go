// SPDX-License-Identifier: Apache-2.0

package tier

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"time"

	"gregor/internal/base/wait"
	"gregor/internal/broker/meta"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/tier/plan"
	"gregor/internal/diagnose/activity"
)

type demandKey struct {
	meta.PartitionID
	offset int64
}

// demand is the wish of readers for the chunk with an offset. It exists while the chunk is loaded, and while that fails.
// Its fields are guarded by reader.mu.
type demand struct {
	reader  *reader
	since   time.Time // when it was first asked for
	asked   time.Time // when it was last
	running bool
	wakers  []replica.Waker
	// Of the last attempts, which have failed.
	err      error
	failures int
	retryAt  time.Time
}

var demandBackoff = wait.Backoff{First: 100 * time.Millisecond, Longest: 5 * time.Second}

// demandLife is how long a failed demand is remembered when nobody asks for it.
const demandLife = 5 * time.Minute

// demand has the first chunk of a read loaded. It returns an error if the chunk is damaged, or the store has failed for too long.
func (r *reader) demand(u replica.Uploaded, read replica.ReadRequest) (replica.Pending, error) {
	settings, now := r.s.settings(), time.Now()
	// Chunks that were asked for must not push each other out before they are read.
	limit := max(min(settings.PendingReads, int(r.cache.capacity()/(2*plan.ChunkBytes))), 1)
	if read.Scattered { // One read by key asks for many chunks, and must leave room for consumers.
		limit = (limit + 1) / 2
	}
	key := demandKey{u.PartitionID, read.From}
	r.mu.Lock()
	d := r.demands[key]
	if d == nil && r.running >= limit {
		r.mu.Unlock()
		return later(demandBackoff.First), nil
	}
	if d == nil {
		d = &demand{reader: r, since: now}
		r.demands[key] = d
	}
	d.asked = now
	start := !d.running && !now.Before(d.retryAt)
	if start {
		d.running = true
		r.running++
	}
	err, failingFor := d.err, now.Sub(d.since)
	r.mu.Unlock()
	if start {
		r.s.spawn(func() { r.satisfy(u, key, d) })
	}
	if IsDamage(err) || (err != nil && failingFor >= settings.Store.Timeout) {
		return nil, err
	}
	return d, nil
}

func (r *reader) satisfy(u replica.Uploaded, key demandKey, d *demand) {
	began := time.Now()
	l := lookup{r, u, r.s.ctx}
	m, err := r.manifest(l.ctx, u)
	if err == nil {
		_, err = l.find(m, key.offset)
	}
	if IsDamage(err) {
		err = r.s.confirmDamage(l.ctx, u, err)
	}
	r.noteDamage(u, key.offset, m, err)
	r.s.counts.waited(time.Since(began))
	r.mu.Lock()
	wakers := d.wakers
	d.running, d.wakers = false, nil
	r.running--
	if err == nil || errors.Is(err, errPointerChanged) {
		d.err, d.retryAt = nil, time.Time{}
		delete(r.demands, key)
	} else {
		d.failures++
		d.err, d.retryAt = err, time.Now().Add(wait.Jitter(demandBackoff.Delay(d.failures), rand.Float64()))
	}
	r.mu.Unlock()
	for _, w := range wakers {
		w.Wake(math.MaxInt32)
	}
}

// Notify implements replica.Pending. Between attempts it wakes w when the next one is due.
func (d *demand) Notify(w replica.Waker) {
	d.reader.mu.Lock()
	defer d.reader.mu.Unlock()
	if d.running {
		d.wakers = append(d.wakers, w)
		return
	}
	later(time.Until(d.retryAt)).Notify(w)
}

// later is a replica.Pending that ends after a time.
type later time.Duration

func (l later) Notify(w replica.Waker) {
	time.AfterFunc(time.Duration(l), func() { w.Wake(math.MaxInt32) })
}

// tidy is called every second.
func (r *reader) tidy() {
	r.cache.tidy()
	r.footers.removeUnused(unusedLife)
	r.chunkTimes.removeUnused(unusedLife)
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.demands, func(_ demandKey, d *demand) bool { return !d.running && time.Since(d.asked) > demandLife })
}

// damageKey names a damaged object by the offset after it. For a manifest that is 0.
type damageKey struct {
	meta.PartitionID
	next int64
}

type damage struct {
	message  string
	since    time.Time
	manifest meta.ObjectName // the damaged one, if it is one
	offset   int64           // that could not be read
}

// deletionCaveat follows the advice to get past a damaged object, which costs more than that object.
const deletionCaveat = "That also deletes the records below that are sound, in the store or on a broker, so copy these first"

// noteDamage remembers or forgets that the object with an offset is damaged. m is nil if the manifest could not be read.
func (r *reader) noteDamage(u replica.Uploaded, offset int64, m *plan.Manifest, err error) {
	key, found := damageKey{PartitionID: u.PartitionID}, damage{since: r.s.cfg.Now(), offset: offset}
	advice := fmt.Sprintf("give up the uploaded records by deleting those below offset %d", u.Pointer.End)
	if m == nil {
		found.manifest = u.Pointer.Manifest
	} else if entries := entriesOrPieces(m, u.Pointer, offset); len(entries) > 0 {
		key.next = entries[0].Next
		advice = fmt.Sprintf("skip it by deleting the records below offset %d", key.next)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	known, isKnown := r.damage[key]
	if m != nil {
		delete(r.damage, damageKey{PartitionID: u.PartitionID})
	}
	if err == nil && known.offset == offset {
		delete(r.damage, key)
	}
	if IsDamage(err) && !isKnown {
		found.message = fmt.Sprintf("%v. Put the object back from a copy of the store, or %s. %s", err, advice, deletionCaveat)
		r.damage[key] = found
		r.s.cfg.Log.Error("an object in the store is missing or damaged", "error", found.message)
	}
}

// entriesOrPieces returns the live entries that end above an offset, or else the pieces that do.
func entriesOrPieces(m *plan.Manifest, p meta.Pointer, offset int64) []plan.Entry {
	if entries := plan.Above(m.Live(p), offset); len(entries) > 0 {
		return entries
	}
	return plan.Above(m.Pieces, offset)
}

// damaged lists the damaged objects that partitions still need.
func (r *reader) damaged(img *meta.Image) (problems []activity.TierProblem) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, d := range r.damage {
		p, ok := img.Pointer(key.Topic, key.Index)
		if !ok || p.Start == p.End || (key.next > 0 && key.next <= p.Start) || (key.next == 0 && d.manifest != p.Manifest) {
			delete(r.damage, key)
			continue
		}
		problems = append(problems, activity.TierProblem{
			Topic: img.TopicByID(key.Topic).Name, Partition: key.Index, Kind: activity.TierDamaged, Message: d.message, Since: d.since,
		})
	}
	return problems
}
