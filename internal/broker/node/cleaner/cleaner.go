// SPDX-License-Identifier: Apache-2.0

// Package cleaner runs the log cleaner over the compacted logs of a broker, and keeps
// its checkpoints correct when logs are deleted, truncated or moved.
package cleaner

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/steady"
	"gregor/internal/base/vfs"
	"gregor/internal/base/wait"
	"gregor/internal/broker/replica"
	"gregor/internal/broker/storage"
	"gregor/internal/broker/storage/clean"
	"gregor/internal/config"
)

// Config is what a Cleaner needs of its node.
type Config struct {
	FS       vfs.FS
	Settings *config.Live
	// Now is the wall clock.
	Now func() time.Time
	// Clock is the clock by which tombstones expire.
	Clock  *steady.Clock
	Logger *slog.Logger
}

// Cleaner runs as many cleaner threads as log.cleaner.threads says. Until Start, and
// where log.cleaner.enable is false, it only keeps the checkpoints true when logs are created, truncated, moved or deleted.
//
// Concurrency: all methods are safe for concurrent use.
type Cleaner struct {
	cfg     Config
	cleaner *clean.Cleaner
	limiter *limiter
	table   *replica.Table // Start sets it before any thread runs.
	threads atomic.Pointer[threads]
	permit  atomic.Pointer[func(*storage.Log) int64] // It is nil on a node without a store.
}

// New makes a Cleaner that does not clean yet.
func New(cfg Config) *Cleaner {
	log := cfg.Logger
	c := &Cleaner{cfg: cfg, limiter: &limiter{settings: cfg.Settings}}
	c.cleaner = clean.New(clean.Config{
		FS: c.cfg.FS, Logs: func() []clean.Log { return c.compactedLogs(c.table) }, Limiter: c.limiter, Now: c.cfg.Now, Clock: c.cfg.Clock,
		Events: clean.Events{
			Cleaned: func(l clean.Log, s clean.Stats) {
				log.Info("log cleaned", "log", l.Name().String(), "up_to", s.End, "read_bytes", s.ReadBytes,
					"kept_bytes", s.KeptBytes, "took", s.TotalTime)
			},
			Failed: func(l clean.Log, err error) {
				log.Error("log cannot be cleaned; unless it lacks memory, it is not tried again until the node restarts", "log", l.Name().String(), "error", err)
			},
			Reset: func(dir string, name storage.Name, reason string) {
				log.Warn("cleaning restarts at the beginning of the log", "dir", dir, "log", name.String(), "reason", reason)
			},
		},
	})
	return c
}

// UsePermits sets the function that tells how far a log that is backed up may be cleaned above its uploaded end.
func (c *Cleaner) UsePermits(permit func(*storage.Log) int64) { c.permit.Store(&permit) }

// threads clean the logs. Start makes them once.
type threads struct {
	cleaner *clean.Cleaner
	wg      sync.WaitGroup
	stop    context.CancelFunc
	// changed: log.cleaner.* settings changed; capacity 1.
	changed chan struct{}
	// settings that the running threads were started with.
	settings atomic.Pointer[config.Cleaner]
}

// TellCheckpoints tells each partition how far its log was cleaned. A partition must know that before it leads, and before its log
// is repaired: the other replicas may not know which tombstones were removed.
func (c *Cleaner) TellCheckpoints(table *replica.Table) {
	if !c.cfg.Settings.Broker().Cleaner.Enabled {
		return
	}
	for _, p := range c.compactedPartitions(table) {
		if l := p.Log(); l != nil { // The log may have been truncated since the checkpoint was written.
			p.TombstoneBound(min(c.cleaner.Checkpoint(l.Dir().Path(), l.Name()), l.End()))
		}
	}
}

// Start begins to clean the compacted logs of table, and lets table resume the moves
// between directories that the last stop interrupted.
func (c *Cleaner) Start(table *replica.Table) {
	s := c.cfg.Settings.Broker().Cleaner
	if !s.Enabled {
		table.ResumeMoves()
		return
	}

	c.table = table
	t := &threads{cleaner: c.cleaner, changed: make(chan struct{}, 1)}
	t.reconcileCheckpoints(table, c.cfg.Logger)
	ctx, cancel := context.WithCancel(context.Background())
	t.stop = cancel
	c.threads.Store(t)
	c.TellCheckpoints(table)
	table.ResumeMoves() // before the threads: a move pauses the cleaning of its log
	t.wg.Go(func() { t.run(ctx, func() config.Cleaner { return c.cfg.Settings.Broker().Cleaner }) })

	c.cfg.Settings.Subscribe(func(old, now *config.Broker) {
		if old.Cleaner == now.Cleaner {
			return
		}
		select {
		case t.changed <- struct{}{}:
		default:
		}
	})
}

// Close stops the threads and waits for them.
func (c *Cleaner) Close() {
	if t := c.threads.Load(); t != nil {
		t.stop()
		t.wg.Wait()
	}
}

// Settings are those that the running threads were started with; zero: none run.
func (c *Cleaner) Settings() config.Cleaner {
	if t := c.threads.Load(); t != nil {
		if s := t.settings.Load(); s != nil {
			return *s
		}
	}
	return config.Cleaner{}
}

// Truncated lowers the checkpoint of a log that was truncated to end. An error is
// not reported: the next Start corrects the checkpoint.
func (c *Cleaner) Truncated(l *storage.Log, end int64) {
	_ = c.cleaner.Truncated(l.Dir().Path(), l.Name(), end)
}

// Cleaned returns the offset up to which a log was cleaned, or -1.
func (c *Cleaner) Cleaned(l *storage.Log) int64 {
	if t := c.threads.Load(); t != nil {
		return t.cleaner.Checkpoint(l.Dir().Path(), l.Name())
	}
	return -1
}

// Uncleanable returns how many logs in the directories are not compacted, because their last cleaning failed.
func (c *Cleaner) Uncleanable(dirs []*storage.Dir) (logs int) {
	if t := c.threads.Load(); t != nil {
		for _, d := range dirs {
			logs += len(t.cleaner.Uncleanable(d.Path()))
		}
	}
	return logs
}

// Progress tells whether compaction keeps up. It returns false if no cleaner runs.
func (c *Cleaner) Progress() (clean.Progress, bool) {
	if t := c.threads.Load(); t != nil {
		return t.cleaner.Progress(), true
	}
	return clean.Progress{}, false
}

// BeginMove pauses the cleaning of a log that is copied to another directory.
func (c *Cleaner) BeginMove(l *storage.Log) { c.cleaner.Pause(l.Dir().Path(), l.Name()) }

// EndMove resumes cleaning after BeginMove. to is the log in the other directory,
// whose checkpoint gets the position; nil: the log was not moved.
func (c *Cleaner) EndMove(l, to *storage.Log) {
	from, name := l.Dir().Path(), l.Name()
	if to != nil {
		if err := c.cleaner.Moved(name, from, to.Dir().Path()); err != nil {
			c.cfg.Logger.Warn("cleaning of a moved log restarts at its beginning", "log", name.String(), "error", err)
		}
	}
	c.cleaner.Resume(from, name)
}

// compactedLogs are the logs in table whose topic is compacted. It also tells each partition how far its log is cleaned.
// It opens those logs, so Start must not wait for it.
func (c *Cleaner) compactedLogs(table *replica.Table) (logs []clean.Log) {
	for _, p := range c.compactedPartitions(table) {
		bounded := c.bounded(p, p.Log())
		if !p.MayBeOlderCopy() {
			logs = append(logs, bounded)
		}
	}
	return logs
}

// compactedPartitions returns the partitions that have a compacted log, and calls noteEarlierCompaction for the other logs.
func (c *Cleaner) compactedPartitions(table *replica.Table) (compacted []*replica.Partition) {
	for _, p := range table.All() {
		switch l := p.Log(); {
		case l == nil:
		case l.Config().Compact:
			compacted = append(compacted, p)
		default:
			c.noteEarlierCompaction(l)
		}
	}
	return compacted
}

// noteEarlierCompaction tells a log how far it is compacted, where only the checkpoint has recorded that.
func (c *Cleaner) noteEarlierCompaction(l *storage.Log) {
	if cleaned := c.Cleaned(l); cleaned > l.Start() && l.Dir().Err() == nil {
		_ = l.NoteCompacted(cleaned) // The directory reports its errors, and the next round tries again.
	}
}

// bounded keeps what other replicas, backups and undecided transactions still need of a log.
func (c *Cleaner) bounded(p *replica.Partition, l *storage.Log) clean.Log {
	tombstones := p.TombstoneBound(c.Cleaned(l))
	decided := p.DecidedBelow()
	if !p.Remote().Backup {
		return clean.Bounded(clean.KeepingTombstones(clean.WrapLog(l), tombstones), decided)
	}

	// A copy needs all tombstones above its end. One that is committed after this look is dropped if it ends below the checkpoint,
	// and no tombstone above that is removed.
	bound := p.UploadedEnd()
	if p.HasUploads() {
		tombstones = min(tombstones, bound)
	}
	if permit := c.permit.Load(); permit != nil {
		bound = max(bound, (*permit)(l))
	}
	return clean.Bounded(clean.KeepingTombstones(clean.WrapLog(l), tombstones), min(bound, decided))
}

// reconcileCheckpoints removes logs that are not in their directory any more from
// the cleaner's checkpoints, and lowers positions that are above a log's end: logs
// may have been deleted or truncated while no cleaner ran.
func (t *threads) reconcileCheckpoints(table *replica.Table, log *slog.Logger) {
	for _, d := range table.Dirs() {
		ends := map[storage.Name]int64{}
		for _, p := range table.All() {
			if l := p.Log(); l != nil && l.Dir() == d {
				ends[l.Name()] = l.End()
			}
		}
		for _, name := range d.Logs() { // logs that belong to no hosted partition
			if _, ok := ends[name]; !ok {
				ends[name] = math.MaxInt64
			}
		}
		if d.Err() != nil {
			continue
		}
		if err := t.cleaner.Reconcile(d.Path(), ends); err != nil {
			log.Warn("the cleaner's checkpoint could not be updated", "dir", d.Path(), "error", err)
		}
	}
}

// run runs the threads and restarts them when settings change, as Kafka does: the
// settings give the size of their buffers.
func (t *threads) run(ctx context.Context, settings func() config.Cleaner) {
	for ctx.Err() == nil {
		s := settings()
		t.cleaner.SetTuning(clean.Tuning{
			MapBytes: mapBytes(s), MapLoad: s.DedupeLoadFactor,
			BufferBytes: s.IOBuffer, Backoff: s.Backoff,
		})
		running, cancel := context.WithCancel(ctx)
		var cleaners sync.WaitGroup
		for range s.Threads {
			cleaners.Go(func() { t.cleaner.Run(running) })
		}
		t.settings.Store(&s)
		select {
		case <-ctx.Done():
		case <-t.changed:
		}
		cancel()
		cleaners.Wait()
	}
}

// mapBytes is one thread's part of log.cleaner.dedupe.buffer.size, at most 2 GiB
// as in Kafka.
func mapBytes(s config.Cleaner) int {
	return int(min(s.DedupeBuffer/int64(max(s.Threads, 1)), math.MaxInt32))
}

// limiter limits the cleaner's I/O to a rate. It implements clean.Limiter.
//
// Differs from Kafka: 0 and less mean no limit; Kafka's cleaner sleeps forever
// after its first log.
type limiter struct {
	settings *config.Live
	bytes    wait.Limiter
}

func (l *limiter) rate() float64 { return l.settings.Broker().Cleaner.MaxBytesPerSecond }

func (l *limiter) Wait(ctx context.Context, bytes int) error {
	return l.bytes.Wait(ctx, int64(bytes), l.rate)
}
