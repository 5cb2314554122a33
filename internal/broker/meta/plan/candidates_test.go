// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/testing/assert"
)

var (
	trioTopic = meta.Resource{Type: meta.TopicResource, Name: "trio"}
)

// allButOneTrio is trio with gregor.flush.replicas=all-but-one, after some changes of its partition.
func allButOneTrio(t *testing.T, changes ...func(*meta.Partition)) *meta.Image {
	img := changedTrio(t, func(p *meta.Partition) {
		for _, change := range changes {
			change(p)
		}
	})
	for b := range img.Brokers() {
		next := *b
		next.Features = []meta.FeatureRange{
			{Name: meta.GregorVersion, Min: 1, Max: meta.BaseLevel}, {Name: meta.MetadataVersion, Min: 1, Max: 5},
		}
		img = with(t, img, meta.BrokerRecord{Broker: next})
	}
	return withChanges(t, img, trioTopic, "gregor.flush.replicas=all-but-one min.insync.replicas=2")
}

func withCandidates(ids ...int32) func(*meta.Partition) {
	return func(p *meta.Partition) {
		loseLeader(p)
		p.Candidates, p.LastELR = ids, []int32{1}
	}
}

func unflushedMembers(img *meta.Image) string {
	p := img.Partition("trio", 0)
	return fmt.Sprintf("leader %d isr %v marked %v elr %v candidates %v", p.Leader, p.ISR, p.Marked, p.ELR, p.Candidates)
}

func TestWhichStartsMakeACandidate(t *testing.T) {
	t.Parallel()
	img := allButOneTrio(t, withCandidates(2), func(p *meta.Partition) { p.ELR = []int32{1} })
	img = with(t, img, fence(img, 1), fence(img, 2))
	lossOf := func(loss Loss) []ReplicaLoss { return []ReplicaLoss{{Topic: img.Topic("trio").ID, Loss: loss}} }
	own, other := []meta.UUID{dir(1)}, []meta.UUID{dir(9)}

	for _, c := range []struct {
		name string
		r    Registration
		want string
	}{
		{"a clean stop", Registration{ID: 1, Dirs: own, Clean: 10}, "elr [1] candidates [2]"},
		{"a crash, or a stop before the registration", Registration{ID: 1, Dirs: own, Clean: -1}, "elr [] candidates [1 2]"},
		{"an awaited directory", Registration{ID: 1, Dirs: other, Awaited: own, Clean: 10}, "elr [] candidates [1 2]"},
		{"a new disk", Registration{ID: 1, Dirs: other, Clean: -1}, "elr [] candidates [2]"},
		{"an older copy", Registration{ID: 1, Dirs: own, Clean: 7}, "elr [] candidates [2]"},
		{"a candidate's clean stop", Registration{ID: 2, Dirs: []meta.UUID{dir(2)}, Clean: 11}, "elr [1] candidates [2]"},
		{"a candidate's damage", Registration{ID: 2, Dirs: []meta.UUID{dir(2)}, Clean: -1, Losses: lossOf(LostEnd)}, "elr [1] candidates []"},
	} {
		c.r.ClusterID, c.r.Checked, c.r.Features = "c", true, img.Broker(1).Features
		records, _, err := RegisterBroker(img, c.r, env())
		assert.NoError(t, err)
		assert.Equal(t, "after "+c.name, unflushedMembers(with(t, img, records...)), "leader -1 isr [] marked [] "+c.want)
	}
}

func TestAFailedDirectoryMakesACandidate(t *testing.T) {
	t.Parallel()
	img := allButOneTrio(t, func(p *meta.Partition) { p.ISR = []int32{1, 2} })
	records, _, err := Heartbeat(img, HeartbeatRequest{Broker: 1, Epoch: 10, Applied: 10, Offline: []meta.UUID{dir(1)}}, true, env())
	assert.NoError(t, err)
	img = with(t, img, records...)
	assert.Equal(t, "after the failure", unflushedMembers(img), "leader 2 isr [2] marked [] elr [] candidates [1]")

	at := PartitionAtEpoch{Topic: img.Topic("trio").ID, Epoch: 6}
	for reason, want := range map[LeaveReason]string{LeaveDiskFailed: "[1]", LeaveLogDamaged: "[]", LeaveUnexplained: "[]"} {
		after := with(t, img, assert.Must(LeaveISR(img, 1, 10, []LeavingReplica{{at, reason}}, env()))...)
		assert.Equal(t, fmt.Sprint("after its request to leave with reason ", reason), unflushedMembers(after),
			"leader 2 isr [2] marked [] elr [] candidates "+want)
	}
}

// afterLeaving returns the image after a request of a broker to leave the ISR of trio.
func afterLeaving(t *testing.T, img *meta.Image, broker int32, reason LeaveReason, e Env) *meta.Image {
	at := PartitionAtEpoch{Topic: img.Topic("trio").ID, Epoch: img.Partition("trio", 0).LeaderEpoch}
	return with(t, img, assert.Must(LeaveISR(img, broker, img.Broker(broker).Epoch, []LeavingReplica{{at, reason}}, e))...)
}

func TestWhichRequestsToLeaveMakeACandidate(t *testing.T) {
	t.Parallel()
	const alone = "leader 1 isr [1] marked [] elr [] candidates "
	for _, c := range []struct {
		name     string
		isr, elr []int32
		reason   LeaveReason
		want     string
	}{
		{"a failed disk", []int32{1, 2}, nil, LeaveDiskFailed, alone + "[2]"},
		{"a failed disk in the ELR", []int32{1}, []int32{2}, LeaveDiskFailed, alone + "[2]"},
		{"a damaged log", []int32{1, 2}, nil, LeaveLogDamaged, alone + "[]"},
		{"no reason", []int32{1, 2}, nil, LeaveUnexplained, alone + "[]"},
		{"an unknown reason", []int32{1, 2}, nil, 200, alone + "[]"},
		{"a replica that had left before", []int32{1}, nil, LeaveDiskFailed, alone + "[]"},
		{"a failed disk while commits go on", []int32{1, 2, 3}, nil, LeaveDiskFailed, "leader 1 isr [1 3] marked [] elr [] candidates []"},
		{"a full disk while commits go on", []int32{1, 2, 3}, nil, LeaveDiskFull, "leader 1 isr [1 3] marked [] elr [] candidates []"},
		{"a full disk at the minimum", []int32{1, 2}, nil, LeaveDiskFull, "leader 1 isr [1 2] marked [] elr [] candidates []"},
	} {
		img := allButOneTrio(t, func(p *meta.Partition) { p.ISR, p.ELR = c.isr, c.elr })
		assert.Equal(t, "after "+c.name, unflushedMembers(afterLeaving(t, img, 2, c.reason, env())), c.want)
	}
}

func TestOtherTopicsHaveNoCandidateAfterAFailedDisk(t *testing.T) {
	t.Parallel()
	img := withChanges(t, trio(t), trioTopic, "min.insync.replicas=3")
	after := afterLeaving(t, img, 2, LeaveDiskFailed, env())
	assert.Equal(t, "after the request", unflushedMembers(after), "leader 1 isr [1 3] marked [] elr [] candidates []")
}

// The leader has sent no heartbeat since another broker failed, so the others may be gone too (F2).
func TestAFullDiskMakesACandidateIfTheOthersHaveFailed(t *testing.T) {
	t.Parallel()
	e := env()
	e.AwaitHeartbeat, e.AwaitingHeartbeat = func(int32) {}, func(id int32) bool { return id == 1 }
	img := afterLeaving(t, allButOneTrio(t), 2, LeaveDiskFull, e)
	assert.Equal(t, "after the request", unflushedMembers(img), "leader 1 isr [1 2 3] marked [2] elr [] candidates []")

	assert.Equal(t, "after the leader's heartbeat", unflushedMembers(afterPostponed(t, img, env())),
		"leader 1 isr [1 3] marked [] elr [] candidates []")
	assert.Equal(t, "after the others' sessions", unflushedMembers(with(t, img, FenceBrokers(img, []int32{1, 3}, e)...)),
		"leader -1 isr [] marked [] elr [1 3] candidates [2]")
}

func TestTheBetterOfTwoCandidatesLeads(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		first, second *LogEnd
		want          int32
	}{
		{"the first lacks its end", shortLog, longLog, 2},
		{"the first has uncommitted records", longLog, newerLog, 2},
		{"they are equal", longLog, longLog, 1},
		{"only one has answered", longLog, nil, meta.NoLeader},
		{"the complete log was emptied", shortLog, &LogEnd{LastEpoch: -1, Start: 100, End: 100}, 2},
		{"the empty log has heard of a later epoch", &LogEnd{LastEpoch: 5, Start: 100, End: 100}, longLog, 2},
		{"the complete log has no known epoch", shortLog, &LogEnd{LastEpoch: -1, End: 100}, 2},
	} {
		// Broker 3 is no candidate, so its log does not count.
		logs := &reportedLogs{ends: map[int32]*LogEnd{1: c.first, 2: c.second, 3: {LastEpoch: 5, End: 5000}}, overdue: true}
		p := afterPostponed(t, allButOneTrio(t, withCandidates(2, 1)), logs.env("true")).Partition("trio", 0)
		assert.Equal(t, "the leader if "+c.name, p.Leader, c.want)
		assert.Equal(t, "an unclean election if "+c.name, p.Recovering, false)
	}
}

func TestOnlyAnOperatorElectsWithOneCandidate(t *testing.T) {
	t.Parallel()
	img := allButOneTrio(t, withCandidates(1, 3))
	img = with(t, img, fence(img, 3))
	e := (&reportedLogs{ends: map[int32]*LogEnd{1: shortLog, 2: longLog}}).env("true")
	assert.Equal(t, "without a request", unflushedMembers(afterPostponed(t, img, e)), "leader -1 isr [] marked [] elr [] candidates [1 3]")

	elected, _ := requestUnclean(t, img, e)
	assert.Equal(t, "after an unclean election", unflushedMembers(elected), "leader 2 isr [2] marked [] elr [] candidates []")
	assert.Equal(t, "recovering", elected.Partition("trio", 0).Recovering, true)

	named := with(t, img, assert.Must(ElectReplica(img, "trio", 0, 1, e))...)
	assert.Equal(t, "after the election of a named replica", unflushedMembers(named), "leader 1 isr [1] marked [] elr [] candidates []")

	_, err := ElectReplica(allButOneTrio(t, withCandidates(1, 2)), "trio", 0, 1, e)
	assert.Result(t, "naming the worse of two candidates", "", err, "error: A running replica with all records is about to lead")
}

func TestACancellationKeepsTheSecondCandidate(t *testing.T) {
	t.Parallel()
	adding := func(p *meta.Partition) { p.Adding = []int32{3} }
	_, code := reassign(t, allButOneTrio(t, withCandidates(1, 3), adding), "trio", 0, nil)
	check(t, "with one other candidate", code, kerr.InvalidReplicaAssignment)

	img, code := reassign(t, allButOneTrio(t, withCandidates(1, 2, 3), adding), "trio", 0, nil)
	check(t, "with two other candidates", code, nil)
	assert.Equal(t, "afterwards", unflushedMembers(img), "leader -1 isr [] marked [] elr [] candidates [1 2]")
}

func TestANeededCandidateWaitsForItsDirectory(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		candidates []int32
		want       bool
	}{{[]int32{3}, true}, {[]int32{1, 3}, true}, {[]int32{1, 2, 3}, false}, {[]int32{1}, false}} {
		img := allButOneTrio(t, withCandidates(c.candidates...))
		assert.Equal(t, fmt.Sprint("broker 3 with the candidates ", c.candidates), HoldsOnlyCopy(img, 3, dir(3), env()), c.want)
	}
}
