// SPDX-License-Identifier: Apache-2.0

package table

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gregor/connect/iceberg/internal/schema"
	"gregor/internal/testing/seeds"
)

// The simulation runs real Writers on one goroutine. A task is paused by running other steps inside one of its requests.

// hazard is an event after which tasks may stop, but must not make the table wrong. A run has at most one kind.
type hazard int

const (
	noHazard hazard = iota
	rollback
	equalityDelete
	retention
	newTopic
	logCompaction
	newPartitioner
	overtakingDelete
	dropTable
	hazards
)

func (h hazard) movesKeys() bool { return h == newPartitioner || h == overtakingDelete }

const deleteRetention = 24 * time.Hour

type simulation struct {
	*lake
	random  *rand.Rand
	omitted rule

	hazard      hazard
	hasHappened bool
	isKeyed     bool
	isByDay     bool
	// isCalm ends all faults.
	isCalm bool

	topic  *simTopic
	topics map[string]*simTopic
	tasks  []*simTask
	// depth counts the tasks that are paused.
	depth int
	// delayed has the commits that have timed out and are still on their way.
	delayed []func()

	checker   checker
	violation error
	events    []string
}

type simTask struct {
	*Writer
	name   string
	shape  *Shape
	next   map[int32]int64
	isBusy bool
}

func (s *simulation) logf(format string, args ...any) {
	s.events = append(s.events, strings.Repeat("  ", s.depth)+fmt.Sprintf(format, args...))
}

func (s *simulation) violate(format string, args ...any) {
	if s.violation == nil {
		s.violation = fmt.Errorf(format, args...)
		s.logf("violation")
	}
}

func (s *simulation) chance(oneIn int) bool { return !s.isCalm && s.random.IntN(oneIn) == 0 }

func simulate(t *testing.T, seed uint64, h hazard, omitted rule) *simulation {
	s := &simulation{lake: newLake(t), random: rand.New(rand.NewPCG(seed, 1)), omitted: omitted, hazard: h, topics: map[string]*simTopic{}}
	s.isKeyed = s.random.IntN(3) > 0 || h == logCompaction || h.movesKeys()
	s.isByDay = s.random.IntN(4) == 0
	s.createTopic()

	for step := 0; step < 120 && s.violation == nil; step++ {
		s.step()
	}
	if s.violation == nil {
		s.finish()
	}
	return s
}

func (s *simulation) step() {
	switch n := s.random.IntN(100); {
	case n < 52:
		s.produce()
		s.withTask(s.consume)
	case n < 66:
		s.withTask(s.maintain)
	case n < 72:
		s.startTask()
	case n < 80:
		s.pass([]time.Duration{time.Minute, time.Hour, 3 * time.Hour, 30 * time.Hour}[s.random.IntN(4)])
	case n < 84:
		s.longPause()
	case n < 92:
		s.otherWriter()
	case n < 96:
		s.deliverDelayed()
	default:
		s.causeHazard()
	}
}

// longPause lets days pass, after which a new task does all upkeep.
func (s *simulation) longPause() {
	if s.hazard == logCompaction {
		return
	}

	s.logf("four days pass")
	s.pass(4 * 24 * time.Hour)
	if k := s.startTask(); k != nil {
		s.run(k, s.maintain)
	}
}

// interrupt is called before each request of a task.
func (s *simulation) interrupt(oneIn int) {
	if s.depth >= 2 || !s.chance(oneIn) {
		return
	}

	s.depth++
	defer func() { s.depth-- }()
	if s.chance(4) {
		s.longPause()
		return
	}
	for range 1 + s.random.IntN(4) {
		s.step()
	}
}

func (s *simulation) deliverDelayed() {
	delayed := s.delayed
	s.delayed = nil
	for _, deliver := range delayed {
		deliver()
	}
}

func (s *simulation) taskOptions() Options {
	o := s.options(nil)
	o.Catalog, o.TopicID = simCatalog{s}, s.topic.id
	if s.isKeyed {
		o.Key = byID
	}
	if s.isByDay {
		o.PartitionBy, o.Period = schema.Path{"at"}, Day
	}
	return o
}

// startTask adds a task, and kills one if there are many. The others do not learn that their partitions have moved.
func (s *simulation) startTask() *simTask {
	o := s.taskOptions()
	if s.chance(3) {
		o.FileBytes = 1 // Files are uploaded long before their commit.
	}
	if s.hazard != logCompaction && s.chance(10) {
		skew := time.Duration(s.random.IntN(200)-100) * time.Hour
		o.Now = func() time.Time { return s.now.Add(skew) }
	}

	k := &simTask{name: fmt.Sprint("task ", len(s.events)), next: map[int32]int64{}}
	s.logf("%s starts", k.name)
	for partition := range int32(len(s.topic.partitions)) {
		if s.isKeyed || !s.chance(2) {
			k.next[partition] = 0
		}
	}

	var err error
	k.Writer, err = Open(s.ctx, o)
	if err == nil {
		err = s.assign(k)
	}
	if err != nil || o.TopicID != s.topic.id {
		s.noteError(k, err)
		return nil
	}

	if len(s.tasks) >= 3 {
		s.kill(s.tasks[s.random.IntN(len(s.tasks))])
	}
	s.tasks = append(s.tasks, k)
	return k
}

func (s *simulation) kill(k *simTask) {
	s.tasks = slices.DeleteFunc(s.tasks, func(other *simTask) bool { return other == k })
}

func (s *simulation) assign(k *simTask) error {
	partitions := slices.Sorted(maps.Keys(k.next))
	offsets, err := k.Assign(s.ctx, partitions)
	for _, partition := range partitions {
		k.next[partition] = offsets[partition]
	}
	return err
}

// withTask runs an action of a task, mostly the newest one.
func (s *simulation) withTask(action func(*simTask) error) {
	idle := slices.DeleteFunc(slices.Clone(s.tasks), func(k *simTask) bool { return k.isBusy })
	if len(idle) > 0 {
		s.run(idle[max(s.random.IntN(len(idle)), s.random.IntN(len(idle)))], action)
	} else if k := s.startTask(); k != nil {
		s.run(k, action)
	}
}

func (s *simulation) run(k *simTask, action func(*simTask) error) {
	k.isBusy = true
	defer func() { k.isBusy = false }()

	err := action(k)
	s.noteError(k, err)
	if errors.Is(err, ErrMoved) {
		err = s.assign(k)
		s.noteError(k, err)
		if err != nil {
			s.kill(k)
		}
	}
}

func (s *simulation) noteError(k *simTask, err error) {
	if err != nil {
		s.logf("%s: %.200v", k.name, err)
	}
	if IsPermanent(err) || errors.Is(err, ErrBadRow) {
		s.kill(k)
		if !s.hasHappened && s.hazard != logCompaction {
			s.violate("%s stops without a reason: %w", k.name, err)
		}
	}
}

// consume reads some records of each partition, and mostly commits.
func (s *simulation) consume(k *simTask) error {
	partitions := slices.Sorted(maps.Keys(k.next))
	if s.hazard.movesKeys() {
		slices.Reverse(partitions)
	}
	for _, partition := range partitions {
		if err := s.fetch(k, partition); err != nil {
			return err
		}
	}
	if s.chance(4) || k.batch == nil {
		return nil
	}

	s.logf("%s commits up to %v", k.name, k.next)
	id := k.batch.snapshotID
	err := k.Commit(s.ctx)
	if errors.Is(err, ErrMoved) && !errors.Is(err, errTooOld) && k.table.Metadata.Snapshot(id) != nil {
		s.violate("%s takes its own commit for that of another task", k.name)
	}
	return err
}

func (s *simulation) fetch(k *simTask, partition int32) (err error) {
	if k.shape == nil {
		k.shape, err = k.Shape(s.ctx, itemFields)
		if err != nil {
			return err
		}
	}

	p, fetchedAt := s.topics[k.options.TopicID].partitions[partition], s.now
	byOwnClock := k.options.Now()
	log := Log{Start: p.start, End: int64(len(p.records)), Compacted: s.hazard == logCompaction, DeleteRetention: deleteRetention}
	if err := k.CheckLog(partition, log); err != nil {
		return err
	}

	// A consumer whose offset is below the start continues there.
	from := min(max(k.next[partition], log.Start), log.End)
	end := log.End
	if s.chance(3) {
		end = min(end, from+int64(s.random.IntN(3)))
	}
	for i, r := range slices.Clone(p.records[from:end]) {
		at := Origin{partition, from + int64(i)}
		switch {
		case r.isBad || r.isCleaned:
			err = k.Skip(s.ctx, at)
		case r.isDelete:
			err = k.Delete(s.ctx, at, []schema.Value{schema.IntValue(r.id)})
		default:
			err = k.Write(s.ctx, at, k.shape, itemRow(at, r.id, r.name(), time.Unix(int64(r.number%2)*86400, 0)))
		}
		if err != nil {
			return err
		}
		k.next[partition] = at.Offset + 1
	}

	if end == log.End {
		k.CaughtUp(partition, fetchedAt)
		k.ReadToEnd(partition, byOwnClock)
	}
	return nil
}

func (s *simulation) maintain(k *simTask) error {
	s.logf("%s does upkeep", k.name)
	defer s.checkFiles()
	for range 20 {
		if worked, err := k.Upkeep(s.ctx); !worked {
			return err
		}
	}
	return nil
}

// finish lets one task work without faults. It must stop with a reason, or make the table equal to the topic.
func (s *simulation) finish() {
	s.isCalm = true
	s.deliverDelayed()
	if s.hazard == dropTable {
		s.hasHappened = false
	}

	k := s.startTask()
	if k == nil {
		if !s.hasHappened {
			s.violate("the last task cannot start")
		}
		return
	}
	for _, action := range []func(*simTask) error{s.consume, s.maintain} {
		err := action(k)
		s.noteError(k, err)
		if IsPermanent(err) {
			return
		}
		if err != nil {
			s.violate("the last task fails: %w", err)
		}
	}

	for partition, p := range s.topic.partitions {
		if stored := k.Committed()[int32(partition)]; stored != int64(len(p.records)) && p.start < int64(len(p.records)) {
			s.violate("partition %d ends at %d, and the table at %d", partition, len(p.records), stored)
		}
	}
	s.checkRows()
}

func (s *simulation) report() string {
	return fmt.Sprintf("%v\n%s", s.violation, strings.Join(s.events[max(0, slices.IndexFunc(s.events, isViolation)-40):], "\n"))
}

func isViolation(event string) bool { return strings.TrimSpace(event) == "violation" }

func TestSimulation(t *testing.T) {
	for seed := range seeds.All(t, int(hazards), 100) {
		h := hazard(seed % uint64(hazards))
		if s := simulate(t, seed, h, noRule); s.violation != nil {
			t.Fatalf("seed %d, hazard %d: %s", seed, h, s.report())
		}
	}
}
