// SPDX-License-Identifier: Apache-2.0

package finished

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/coord/share"
	"gregor/internal/testing/assert"
	"gregor/internal/testing/seeds"
)

// The start of the log never passes a record that was unfinished when the round asked its group, or that has not waited long enough.
// When the faults end and the groups catch up, all records are deleted.
func TestSimulation(t *testing.T) {
	t.Parallel()
	for seed := range seeds.All(t, 20, 5) {
		synctest.Test(t, func(t *testing.T) {
			s := &simulation{rig: startRig(t), seed: seed, random: rand.New(rand.NewPCG(seed, 0))}
			s.recreateTopic()
			for range 60 {
				s.events(6)
				s.checkedRound()
			}
			s.drain()
		})
	}
}

var simulatedGroups = []string{"audit", "billing", "shared"}

// simulation knows what the groups have really finished.
type simulation struct {
	*rig
	seed   uint64
	random *rand.Rand

	settings simulatedSettings // as the controller has them
	records  []simulatedRecord // by offset
	open     map[int64]int64   // the first offset of each open transaction, by producer
	// finished has the offset below which a group has finished all records. A group whose offset is not one of this log has none.
	finished map[string]int64
	surveys  []simulatedSurvey // of this leader epoch
}

type simulatedSettings struct {
	groups          []string
	retention, wait time.Duration // negative: off
}

type simulatedRecord struct {
	written time.Time
	epoch   int32
}

// simulatedSurvey has what a round can have learnt: the offset below which each group had finished all stable records.
type simulatedSurvey struct {
	at       time.Time
	finished map[string]int64
}

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

func (s *simulation) drawSettings() string {
	groups := slices.DeleteFunc(slices.Clone(simulatedGroups), func(string) bool { return s.random.IntN(2) == 0 })
	if len(groups) == 0 {
		groups = []string{oneOf(s.random, simulatedGroups...)}
	}
	const off = -time.Millisecond
	s.settings = simulatedSettings{
		groups: groups, retention: oneOf(s.random, off, time.Second, time.Minute),
		wait: oneOf(s.random, off, 0, 15*time.Second, time.Minute),
	}
	return fmt.Sprintf("groups=%s retention.ms=%d finished.ms=%d",
		strings.Join(groups, ","), s.settings.retention.Milliseconds(), s.settings.wait.Milliseconds())
}

func (s *simulation) recreateTopic() {
	s.createTopic(1, s.drawSettings())
	s.records, s.surveys = nil, nil
	s.open, s.finished = map[int64]int64{}, map[string]int64{}
}

func (s *simulation) wrote(n int) {
	s.records = append(s.records, slices.Repeat([]simulatedRecord{{time.Now(), s.epoch}}, n)...)
}

func (s *simulation) logEnd() int64 { return int64(len(s.records)) }

func (s *simulation) isLossless() bool { return s.image.TopicByID(s.topic).Partition(0).Lossless }

func (s *simulation) finish(group string, offset int64) {
	epoch := int32(-1)
	if offset > 0 && s.random.IntN(2) == 0 {
		epoch = s.records[offset-1].epoch
	} else if s.isLossless() && s.random.IntN(2) == 0 {
		epoch = 0 // Some clients commit that with every offset.
	}
	s.commitInEpoch(group, offset, epoch)
	s.finished[group] = offset
}

func (s *simulation) endTransactions() {
	for producer := int64(1); producer <= s.producers; producer++ {
		if _, isOpen := s.open[producer]; isOpen {
			s.end(producer)
			s.wrote(1)
		}
	}
	clear(s.open)
}

// removeForeignOffsets precedes the events at which a leader forgets which offsets it has found beyond its log.
func (s *simulation) removeForeignOffsets() {
	for _, name := range simulatedGroups {
		if _, has := s.finished[name]; !has {
			s.deleteOffset(name)
		}
	}
}

func (s *simulation) deleteOffset(name string) {
	g, key := s.group(name), share.Key{Group: name, Topic: s.topic}
	delete(g.offsets, key)
	if g.isShare {
		delete(g.starts, key)
	}
	delete(s.finished, name)
}

func (s *simulation) changeSettings() {
	s.removeForeignOffsets()
	s.unseen = append(s.unseen, settingRecords(s.drawSettings())...)
}

func (s *simulation) newEpoch() {
	s.removeForeignOffsets()
	if s.random.IntN(3) == 0 {
		s.electUncleanly()
	} else {
		s.elect()
	}
	s.surveys = nil
}

func (s *simulation) events(most int) {
	for range s.random.IntN(most + 1) {
		s.event(oneOf(s.random, simulatedGroups...), 1+s.random.IntN(4))
	}
}

func (s *simulation) event(group string, n int) {
	switch draw := s.random.IntN(100); {
	case draw < 22:
		s.produce(n)
		s.wrote(n)
	case draw < 27:
		first := s.logEnd()
		s.open[s.begin(n)] = first
		s.wrote(n)
	case draw < 34:
		s.endTransactions()
	case draw < 68:
		s.finish(group, max(0, s.logEnd()-oneOf[int64](s.random, 0, 0, 1, 5)))
	case draw < 74: // a reset
		s.finish(group, max(0, s.finished[group]-int64(2*n)))
	case draw < 76:
		s.deleteOffset(group)
	case draw < 78: // The group is created again with the other type, and the state of a share group stays behind.
		s.group(group).isShare = !s.group(group).isShare
		s.deleteOffset(group)
	case draw < 82:
		s.newEpoch()
	case draw < 86:
		s.changeSettings()
	case draw < 88:
		s.apply()
	case draw < 92:
		s.setClock(oneOf(s.random, 0, time.Hour, 365*24*time.Hour, -time.Hour))
	case draw < 96:
		assert.NoError(s.t, s.partition().Log().Roll())
	default:
		s.commitForTruncatedRecords(group)
	}
}

// commitForTruncatedRecords gives a group the offset that it has after an unclean election: it lies beyond the end of its epoch.
func (s *simulation) commitForTruncatedRecords(group string) {
	if s.isLossless() || s.group(group).isShare {
		return
	}
	end := slices.IndexFunc(s.records, func(r simulatedRecord) bool { return r.epoch == s.epoch })
	if end >= 0 {
		s.commitInEpoch(group, int64(end)+1, s.epoch-1)
		delete(s.finished, group)
	}
}

// drawFaults sets the faults of the next round, and returns what that round can learn.
func (s *simulation) drawFaults() simulatedSurvey {
	stable := s.logEnd()
	for _, first := range s.open {
		stable = min(stable, first)
	}
	s.controllerErr = nil
	if s.random.IntN(10) == 0 {
		s.controllerErr = errLost
	}

	survey := simulatedSurvey{at: time.Now(), finished: map[string]int64{}}
	for _, name := range simulatedGroups {
		g := s.group(name)
		g.fault, g.shareFault = nil, nil
		switch draw := s.random.IntN(20); {
		case draw == 0:
			g.fault = oneOf[error](s.random, errLost, errOmitted, kerr.NotCoordinator, kerr.TopicAuthorizationFailed)
		case draw == 1 && g.isShare:
			g.shareFault = oneOf[error](s.random, errLost, errOmitted, kerr.CoordinatorLoadInProgress)
		default:
			survey.finished[name] = min(stable, s.finished[name])
		}
	}
	return survey
}

// commitBeyondTheLog gives a group an offset that later records will reach. The leader can tell that only if a round sees it at once.
func (s *simulation) commitBeyondTheLog() {
	s.apply()
	group := oneOf(s.random, s.settings.groups...)
	s.commit(group, s.logEnd()+2)
	delete(s.finished, group)
	s.endFaults()
	s.survey(s.t.Context())
}

func (s *simulation) endFaults() {
	s.controllerErr, s.duringBackup = nil, nil
	for _, g := range s.groups {
		g.fault, g.shareFault = nil, nil
	}
}

func (s *simulation) checkedRound() {
	time.Sleep(oneOf(s.random, time.Second, 5*time.Second, 20*time.Second))
	switch s.random.IntN(40) {
	case 0:
		s.recreateTopic()
	case 1, 2, 3:
		s.commitBeyondTheLog()
	}

	from, epoch := s.partition().LogStart(), s.epoch
	s.surveys = append(s.surveys, s.drawFaults())
	surveys := s.surveys
	deletions := s.survey(s.t.Context())

	s.events(1)
	s.duringBackup = oneOf(s.random, nil, nil, nil, nil, nil, nil, s.newEpoch, func() { s.changeSettings(); s.apply() })
	s.carryOut(s.t.Context(), deletions)

	start := s.partition().LogStart()
	if start > from && epoch != s.epoch {
		s.t.Fatalf("seed %d: the start moved by a decision of leader epoch %d in epoch %d", s.seed, epoch, s.epoch)
	}
	for offset := from; offset < start; offset++ {
		if why := s.whyKeep(offset, surveys); why != "" {
			s.t.Fatalf("seed %d: offset %d was deleted with the settings %+v, but %s", s.seed, offset, s.settings, why)
		}
	}
}

// whyKeep returns "" if a record may be deleted.
func (s *simulation) whyKeep(offset int64, surveys []simulatedSurvey) string {
	// A marker is no exception, because a consumer whose offset lies below the start of the log may continue at its end.
	record, last := s.records[offset], surveys[len(surveys)-1]
	holder := func(survey simulatedSurvey) int {
		return slices.IndexFunc(s.settings.groups, func(group string) bool { return offset >= survey.finished[group] })
	}
	if i := holder(last); i >= 0 {
		return "it is not known to be finished by " + s.settings.groups[i]
	}
	if s.settings.retention >= 0 && time.Since(record.written) > s.settings.retention {
		return ""
	}
	if s.settings.wait < 0 {
		return "it has not expired"
	}

	for _, survey := range slices.Backward(surveys) {
		if holder(survey) >= 0 {
			break
		}
		if last.at.Sub(survey.at) >= s.settings.wait {
			return ""
		}
	}
	return "it has not been finished for long enough"
}

func (s *simulation) drain() {
	s.endFaults()
	s.setClock(0)
	s.apply(settingRecords(oneOf(s.random, "finished.ms=1000 retention.ms=-1", "finished.ms=-1 retention.ms=1000"))...)
	s.begin(1)
	s.open[s.producers] = s.logEnd()
	s.wrote(1)
	afterRecords := s.logEnd()
	s.endTransactions()
	for _, group := range simulatedGroups {
		s.commitInEpoch(group, 0, -1)
	}
	s.round(0)
	for _, group := range simulatedGroups {
		s.finish(group, afterRecords)
	}

	s.round(2 * time.Hour)
	assert.Equal(s.t, fmt.Sprintf("seed %d: the start at the end", s.seed), s.round(time.Minute), afterRecords)
	assert.Equal(s.t, fmt.Sprintf("seed %d: records that are reported as held", s.seed), s.Unfinished()[0].Records, 0)
}
