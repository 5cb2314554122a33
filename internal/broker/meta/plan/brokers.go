// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/balance"
	"gregor/internal/broker/meta"
)

// Registration is the registration request of a starting broker.
type Registration struct {
	ID          int32
	ClusterID   string
	Incarnation meta.UUID
	Endpoints   []meta.Endpoint
	Rack        string
	Dirs        []meta.UUID
	Cordoned    []meta.UUID
	Features    []meta.FeatureRange
	// Awaited are missing directories whose replicas the broker holds back. Those replicas are
	// offline, and have lost nothing unless the broker assigns them to another directory.
	Awaited []meta.UUID
	// Voter is set when the process is a controller too.
	Voter *meta.Controller
	// Clean is the broker epoch under which it stopped cleanly, -1 after any
	// other stop.
	Clean int64
	// Checked: the broker checked all its logs after an unclean stop, and Losses are the
	// result. Otherwise every log counts as having lost its end in an unclean stop.
	Checked bool
	Losses  []ReplicaLoss
}

// ReplicaLoss names a replica of the broker that has lost records.
type ReplicaLoss struct {
	Topic     meta.UUID
	Partition int32
	Loss      Loss
}

// RegisterController decides on the registration of a controller. It returns no record if
// nothing changed, and an error if the controller does not support the levels in force.
//
// Differs from Kafka, which checks the levels of brokers only.
func RegisterController(img *meta.Image, c meta.Controller) ([]meta.Record, error) {
	if err := checkNotRetired(img, c.Directory); err != nil {
		return nil, err
	}
	if err := checkLevels(img, c.Features, "controller"); err != nil {
		return nil, err
	}
	if old := img.Controller(c.ID); old != nil && old.Directory == c.Directory && old.Incarnation == c.Incarnation &&
		slices.Equal(old.Endpoints, c.Endpoints) && slices.Equal(old.Features, c.Features) {
		return nil, nil
	}
	return []meta.Record{meta.ControllerRecord{Controller: c}}, nil
}

// RegisterBroker decides on a starting broker. It comes in fenced; Heartbeat
// lets it serve once it has applied its own registration. The same incarnation
// may register again and gets the same epoch. A new one leaves the ISRs in which the one
// before was, and stays eligible where its log holds everything that it should (R5).
//
// A new process of a broker with other directories is refused while the previous one is in service, and one
// with the same directories while the previous one sends heartbeats: it runs on a copy of the disk.
func RegisterBroker(img *meta.Image, r Registration, env Env) ([]meta.Record, int64, error) {
	if err := checkRegistration(img, &r, env); err != nil {
		return nil, 0, err
	}
	var records []meta.Record
	if r.Voter != nil {
		var err error
		if records, err = RegisterController(img, *r.Voter); err != nil {
			return nil, 0, err
		}
	}
	b := meta.Broker{ID: r.ID, Incarnation: r.Incarnation, Endpoints: r.Endpoints, Rack: r.Rack,
		Dirs: sortedUUIDs(r.Dirs), Cordoned: sortedUUIDs(r.Cordoned), Features: r.Features, Fenced: true}
	old := img.Broker(r.ID)
	if old != nil {
		b.Generation = old.Generation
	}
	if old != nil && old.Incarnation == r.Incarnation {
		b.Epoch, b.Fenced, b.Stopping = old.Epoch, old.Fenced, old.Stopping
		return append(records, meta.BrokerRecord{Broker: b}), b.Epoch, nil
	}
	// Larger than every epoch given before: each registration is a version.
	b.Epoch = img.Version() + 1
	s := &partitionChange{img: img, env: &env, out: map[int32]bool{r.ID: true}, lost: r.lost(img, old), brokersLeave: true}
	alone := img.BrokerCount() == 1 && old != nil
	// A broker alone goes on leading what it led: nobody else could have. What
	// lost its tail asks for a new leader epoch (RaiseLeaderEpochs). Where there
	// are other replicas they may come back, with more than it has.
	records = append(records, s.decideAll([]int32{r.ID}, func(p *meta.Partition) bool { return !alone || len(p.Replicas) > 1 })...)
	if alone {
		records = append(records, s.noteLossesWithoutElection(r.ID)...)
	}
	return append(records, meta.BrokerRecord{Broker: b}), b.Epoch, nil
}

func checkRegistration(img *meta.Image, r *Registration, env Env) error {
	if r.ClusterID != img.ClusterID() {
		return fail(kerr.InconsistentClusterID, "Expected cluster ID %s, but got cluster ID %s", img.ClusterID(), r.ClusterID)
	}
	if err := checkNotRetired(img, r.Dirs...); err != nil {
		return err
	}
	old := img.Broker(r.ID)
	if old != nil && old.Incarnation != r.Incarnation && !old.Fenced && !sameNode(img, old, r) {
		// Two processes have the same id, or a broker lost all its disks and its
		// previous process is not fenced yet.
		return fail(kerr.DuplicateBrokerRegistration, "Another broker is registered with that broker id and other log directories.")
	}
	if old != nil && old.Incarnation != r.Incarnation && old.Active() && env.RecentlyHeard != nil && env.RecentlyHeard(r.ID) {
		// The directories are the same, but the other process still runs: one of the
		// two has a copy of the disk, without the records acknowledged since. After a
		// process was killed its heartbeat no longer counts as recent, because its
		// connection is closed.
		return fail(kerr.DuplicateBrokerRegistration, "Another broker is registered with that broker id and the same log directories, and was heard of just now: if it was not stopped a moment ago, one of the two runs on a copy of the other's disk.")
	}
	for i, d := range r.Dirs {
		switch {
		case d == meta.DirUnassigned || d == meta.DirLost || d == meta.DirMigrating:
			return fail(kerr.InvalidRegistration, "Reserved directory ID in request")
		case slices.Contains(r.Dirs[:i], d):
			return fail(kerr.InvalidRegistration, "Duplicate directory ID in request")
		}
	}
	for other := range img.Brokers() {
		for _, d := range r.Dirs {
			if other.ID != r.ID && slices.Contains(other.Dirs, d) {
				return fail(kerr.InvalidRegistration, "Broker %d is already registered with directory %s", other.ID, meta.FormatUUID(d))
			}
		}
	}
	return checkLevels(img, r.Features, "broker")
}

// lost returns a function that tells what a replica of the registering broker has lost
// since its previous registration old.
func (r *Registration) lost(img *meta.Image, old *meta.Broker) func(meta.UUID, int32, int32) Loss {
	type place struct {
		topic meta.UUID
		index int32
	}
	losses := make(map[place]Loss, len(r.Losses))
	for _, l := range r.Losses {
		losses[place{l.Topic, l.Partition}] = l.Loss
	}
	clean := old != nil && old.Epoch == r.Clean
	// The broker has run again since the clean stop that its disk remembers, so the disk is an
	// older copy. The controller does not rely on the broker to report that among its losses.
	outdated := old != nil && r.Clean > 0 && r.Clean < old.Epoch
	return func(topic meta.UUID, index, broker int32) Loss {
		if broker != r.ID {
			return LostNothing
		}
		p := img.TopicByID(topic).Partition(index)
		if d := p.Dir(r.ID); d != meta.DirUnassigned && d != meta.DirMigrating && !slices.Contains(r.Dirs, d) {
			if slices.Contains(r.Awaited, d) {
				return LostUnflushed // Nothing tells how the directory was left.
			}
			return LostAll
		}
		if outdated && len(p.Replicas) > 1 {
			// Differs from Kafka, which elects it if it is the last known leader.
			return LostAll
		}
		if l := losses[place{topic, index}]; l != LostNothing {
			return l
		}
		if outdated || (!clean && !r.Checked) {
			return LostEnd
		}
		if !clean {
			// Only a clean stop proves that everything was flushed. Its marker has the epoch of a registration, so a
			// process that stops before it has registered cannot hide an earlier crash.
			return LostUnflushed
		}
		return LostNothing
	}
}

// sameNode tells whether the registering process certainly replaces the registered one:
// it holds the lock of one of its directories, or of its metadata log. Other directories
// may have been added or removed.
func sameNode(img *meta.Image, old *meta.Broker, r *Registration) bool {
	if c := img.Controller(r.ID); c != nil && r.Voter != nil && c.Directory == r.Voter.Directory {
		return true
	}
	return slices.ContainsFunc(r.Dirs, func(d meta.UUID) bool { return slices.Contains(old.Dirs, d) })
}

func findFeature(fs []meta.FeatureRange, name string) (meta.FeatureRange, bool) {
	for _, f := range fs {
		if f.Name == name {
			return f, true
		}
	}
	return meta.FeatureRange{}, false
}

func sortedUUIDs(us []meta.UUID) []meta.UUID {
	us = slices.Clone(us)
	slices.SortFunc(us, func(a, b meta.UUID) int { return slices.Compare(a[:], b[:]) })
	return us
}

func checkBrokerEpoch(img *meta.Image, id int32, epoch int64) error {
	b := img.Broker(id)
	if b == nil {
		return standardError(kerr.BrokerIDNotRegistered)
	}
	if b.Epoch != epoch {
		return fail(kerr.StaleBrokerEpoch, "Expected broker epoch %d, but got broker epoch %d", b.Epoch, epoch)
	}
	return nil
}

// HeartbeatRequest is a broker's heartbeat.
type HeartbeatRequest struct {
	Broker   int32
	Epoch    int64
	Applied  int64 // the version of the metadata that it has applied
	Fence    bool  // it asks to be fenced, or to stay fenced
	ShutDown bool  // it asks to shut down
	// Offline are directories that failed.
	Offline []meta.UUID
	// Cordoned are the directories that take no new replicas; nil: unchanged.
	Cordoned []meta.UUID
	// Generation is a number that all directories but those in Offline have durably reached.
	Generation int64
	// Vitals is nil if the heartbeat has none.
	Vitals *Vitals
	// LogEnds answers HeartbeatReply.AskedLogEnds, as far as the broker can.
	LogEnds []LogEndReport
	// WithoutLog are the replicas whose logs the broker could not open.
	WithoutLog []PartitionID
}

// HeartbeatReply is the answer to a HeartbeatRequest.
type HeartbeatReply struct {
	CaughtUp bool
	Fenced   bool
	// ShutDown: the broker no longer leads a partition and may stop.
	ShutDown bool
	// Peers is nil unless all brokers in service have reported their vitals.
	Peers *PeerVitals
	// AskedLogEnds are the partitions whose log ends the controller waits for.
	AskedLogEnds []PartitionAtEpoch
}

// Heartbeat decides on a broker's heartbeat. shutdownApplied tells whether every broker in
// service has applied the metadata version at which the shutdown of this one began: until
// then brokers may still send clients to it.
func Heartbeat(img *meta.Image, b HeartbeatRequest, shutdownApplied bool, env Env) ([]meta.Record, HeartbeatReply, error) {
	if err := checkBrokerEpoch(img, b.Broker, b.Epoch); err != nil {
		return nil, HeartbeatReply{}, err
	}

	now := *img.Broker(b.Broker)
	reply := HeartbeatReply{CaughtUp: b.Applied >= now.Epoch, Fenced: now.Fenced}
	var records []meta.Record

	next := now
	next.Dirs = dropDirs(now.Dirs, func(d meta.UUID) bool { return slices.Contains(b.Offline, d) })
	if b.Cordoned != nil {
		next.Cordoned = dropDirs(sortedUUIDs(b.Cordoned), func(d meta.UUID) bool { return !slices.Contains(next.Dirs, d) })
	}

	switch {
	case now.Fenced && b.ShutDown:
		reply.ShutDown = true
	case now.Fenced && !b.Fence && reply.CaughtUp && (b.Vitals == nil || !b.Vitals.StayFenced):
		next.Fenced, next.Stopping = false, false
	case now.Fenced:
	case b.Fence:
		next.Fenced = true
		reply.ShutDown = b.ShutDown
	case b.ShutDown && noOtherActive(img, b.Broker):
		// No other broker could take over. The partitions are left as they are: they need
		// not all be changed when the whole cluster is shut down.
		reply.ShutDown = true
	case b.ShutDown && !now.Stopping && leadsAny(img, b.Broker):
		next.Stopping = true
	case b.ShutDown && (!now.Stopping || (shutdownApplied && !leadsAny(img, b.Broker))):
		next.Fenced, next.Stopping = true, false
		reply.ShutDown = true
	}
	reply.Fenced = next.Fenced

	if !next.Equal(&now) {
		s := &partitionChange{img: img, env: &env, in: &next}
		unfenced := now.Fenced && !next.Fenced
		records = s.decideAll([]int32{b.Broker}, func(p *meta.Partition) bool {
			return !unfenced || p.Leader == meta.NoLeader || p.Leader == b.Broker || isReassigning(p)
		})
	}

	if img.BrokerCount() > 1 {
		next.Generation = max(now.Generation, b.Generation)
	}
	if !next.Equal(&now) {
		records = append(records, meta.BrokerRecord{Broker: next})
	}
	return records, reply, nil
}

func noOtherActive(img *meta.Image, id int32) bool {
	for b := range img.Brokers() {
		if b.ID != id && b.Active() {
			return false
		}
	}
	return true
}

// leadsAny tells whether a broker leads any partition.
func leadsAny(img *meta.Image, id int32) bool {
	for t, i := range img.Hosted(id) {
		if t.Partition(i).Leader == id {
			return true
		}
	}
	return false
}

// UnfenceBroker unfences a broker, and elects it for partitions without a leader that it
// may lead.
func UnfenceBroker(img *meta.Image, id int32, epoch int64, env Env) ([]meta.Record, error) {
	records, _, err := Heartbeat(img, HeartbeatRequest{Broker: id, Epoch: epoch, Applied: epoch}, true, env)
	return records, err
}

// FenceBrokers fences brokers whose sessions have expired: all of them in one decision, so
// that none of them is elected for the partitions of another. Those that are fenced already or
// unknown are skipped.
func FenceBrokers(img *meta.Image, ids []int32, env Env) []meta.Record {
	s := &partitionChange{img: img, env: &env, out: map[int32]bool{}, brokersLeave: true}
	var brokers []meta.Record
	var out []int32
	for _, id := range ids {
		if b := img.Broker(id); b != nil && !b.Fenced && !s.out[id] {
			s.out[id] = true
			out = append(out, id)
			fenced := *b
			fenced.Fenced, fenced.Stopping = true, false
			brokers = append(brokers, meta.BrokerRecord{Broker: fenced})
		}
	}
	if len(brokers) == 0 {
		return nil
	}
	records := s.decideAll(out, func(p *meta.Partition) bool {
		return s.out[p.Leader] || slices.ContainsFunc(p.ISR, func(r int32) bool { return s.out[r] })
	})
	return append(records, brokers...)
}

// ElectPostponed decides on the partitions that R4 has postponed: those without a leader, or
// with a member of the ISR that is out of service, has no log or is marked. It is called when a broker has
// sent a heartbeat again, or has news about its logs. It returns at most limit records; more is
// true if there are further ones.
func ElectPostponed(img *meta.Image, limit int, env Env) (records []meta.Record, more bool) {
	s := &partitionChange{img: img, env: &env}
	for t, i := range img.Hosted(s.unavailableBrokers()...) {
		p := t.Partition(i)
		if p.Leader != meta.NoLeader && !slices.ContainsFunc(p.ISR, func(r int32) bool { return !s.mayServe(t, i, p, r) }) {
			continue
		}
		if next, changed := s.decide(t, i, p, *p, online); changed {
			if len(records) == limit {
				return records, true
			}
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: i, Partition: next})
		}
	}
	return records, false
}

// unavailableBrokers returns the brokers that have a replica which may not lead, NoLeader and WithMarks.
func (s *partitionChange) unavailableBrokers() []int32 {
	ids := []int32{meta.NoLeader, meta.WithMarks}
	for id, dirs := range s.img.Hosts() {
		b := s.broker(id)
		isOffline := func(d meta.UUID) bool { return !dirOnline(b, d) }
		if b == nil || !b.Active() || slices.ContainsFunc(dirs, isOffline) || len(s.withoutLog(id)) > 0 {
			ids = append(ids, id)
		}
	}
	return ids
}

// UnregisterBroker removes the registration of a fenced broker: it leaves every ISR, and
// another leader is elected where it led. Where it is the only replica that is known to hold
// everything committed, it stays eligible for its return. Moves that wait for it are cancelled.
//
// The registration of a controller without a vote is removed too: it would prevent higher
// feature levels for ever.
//
// Differs from Kafka: a broker that is in service cannot be unregistered (it
// would come back at once, or its partitions would go down under its clients);
// Kafka carries that out. Kafka unregisters controllers with UnregisterController only.
func UnregisterBroker(img *meta.Image, id int32, env Env) ([]meta.Record, error) {
	b := img.Broker(id)
	var records []meta.Record
	if img.Controller(id) != nil && env.Voters != nil && !slices.Contains(env.Voters(), id) {
		records = append(records, meta.RemoveControllerRecord{ID: id})
	}
	if b == nil && len(records) > 0 {
		return records, nil
	}
	if b == nil {
		return nil, fail(kerr.BrokerIDNotRegistered, "Broker ID %d is not currently registered", id)
	}
	if !b.Fenced {
		return nil, fail(kerr.InvalidRequest, "Broker %d is in service: stop it before it is unregistered.", id)
	}
	s := &partitionChange{img: img, env: &env, out: map[int32]bool{id: true}}
	for t, i := range img.Hosted(id) {
		p := t.Partition(i)
		if p.Leader != id && !p.InSync(id) && !isReassigning(p) {
			continue
		}
		target := *p
		if _, needed := s.neededForRepair(t, i, p); !needed {
			target = withoutMoveTo(id, img, *p)
		}
		if next, changed := s.decide(t, i, p, target, online); changed {
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: i, Partition: next})
		}
	}

	// A later broker with this id is a new one.
	for _, removal := range unset(img, brokerResource(id), setDrain, balance.LeaderRate, balance.FollowerRate) {
		records = append(records, removal)
	}
	return append(records, meta.RemoveBrokerRecord{ID: id}), nil
}

// UnregisterController removes the registration of a controller, which would prevent higher
// feature levels for ever. One that runs registers again.
func UnregisterController(img *meta.Image, id int32, env Env) ([]meta.Record, error) {
	switch {
	case id == env.Node:
		return nil, fail(kerr.InvalidRequest, "Controller cannot unregister itself while it is active.")
	case img.Feature(meta.MetadataVersion) < unregisterControllers:
		return nil, fail(kerr.UnsupportedVersion, "The current MetadataVersion is too old to support controller unregistration.")
	case img.Controller(id) == nil:
		return nil, fail(kerr.ControllerIDNotRegistered, "Controller ID %d is not currently registered.", id)
	}
	return []meta.Record{meta.RemoveControllerRecord{ID: id}}, nil
}

// producerBlock is the number of producer ids that a broker gets at a time.
const producerBlock = 1000

// AllocateProducerIDs gives a broker a block of ids [first, first+n).
func AllocateProducerIDs(img *meta.Image, broker int32, epoch int64) (records []meta.Record, first int64, n int32, err error) {
	if err := checkBrokerEpoch(img, broker, epoch); err != nil {
		return nil, 0, 0, err
	}
	first = img.NextProducerID()
	if first > 1<<63-1-producerBlock {
		return nil, 0, 0, fail(kerr.UnknownServerError, "Exhausted all producerIds as the next block's end producerId has exceeded the int64 type limit")
	}
	return []meta.Record{meta.ProducerIDsRecord{Broker: broker, Epoch: epoch, Next: first + producerBlock}}, first, producerBlock, nil
}

func dropDirs(list []meta.UUID, drop func(meta.UUID) bool) []meta.UUID {
	return slices.DeleteFunc(slices.Clone(list), drop)
}
