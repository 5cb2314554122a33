// SPDX-License-Identifier: Apache-2.0

package meta

import (
	"bytes"
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"gregor/internal/base/tree"
)

// Image is everything the metadata log says, at one version. It is immutable;
// the zero version is Empty.
type Image struct {
	version        int64
	cluster        string
	created        int64
	topics         tree.Map[string, *Topic]
	ids            tree.Map[UUID, string]
	collidingNames tree.Map[string, string] // names with '.' or '_', under the name with '_' only
	brokers        tree.Map[int32, *Broker]
	controllers    tree.Map[int32, *Controller]
	configs        tree.Map[Resource, Settings]
	features       tree.Map[string, int16]
	acls           tree.Map[ACL, struct{}]
	scram          tree.Map[ScramUser, *Scram]
	tokens         tree.Map[string, *Token] // by id
	tokenDigests   tree.Map[string, *Token]
	tokenBytes     int
	quotas         tree.Map[QuotaEntity, map[string]float64]
	nextPID        int64
	partitions     int
	imports        importState

	backups backups
	tiers   tiers

	tombstones tombstones
	adoptions  tree.Map[PartitionID, []UUID]
	admissions []AdmissionRecord

	byBroker *brokerIndex // nil: no index, see Indexed

	open *openTransaction // nil: none
}

// openTransaction collects the records of a metadata transaction until it ends.
type openTransaction struct {
	name    string
	records []Record
	owner   *tree.Owner
}

// Empty is the Image before the first record.
func Empty() *Image {
	return &Image{
		backups:        noBackups(),
		tiers:          noTiers(),
		tombstones:     noTombstones(),
		adoptions:      tree.New[PartitionID, []UUID](comparePartitionIDs),
		topics:         tree.New[string, *Topic](compareString),
		ids:            tree.New[UUID, string](compareUUID),
		collidingNames: tree.New[string, string](compareString),
		brokers:        tree.New[int32, *Broker](cmp.Compare[int32]),
		controllers:    tree.New[int32, *Controller](cmp.Compare[int32]),
		configs:        tree.New[Resource, Settings](compareResource),
		features:       tree.New[string, int16](compareString),
		acls:           tree.New[ACL, struct{}](CompareACLs),
		scram:          tree.New[ScramUser, *Scram](compareScramUsers),
		tokens:         tree.New[string, *Token](compareString),
		tokenDigests:   tree.New[string, *Token](compareString),
		quotas:         tree.New[QuotaEntity, map[string]float64](compareQuotaEntities),
		imports:        emptyImports(),
	}
}

func compareString(a, b string) int { return cmp.Compare(a, b) }

func compareUUID(a, b UUID) int { return bytes.Compare(a[:], b[:]) }

func compareResource(a, b Resource) int {
	return cmp.Or(cmp.Compare(a.Type, b.Type), cmp.Compare(a.Name, b.Name))
}

// Version counts the proposals applied. A proposal names the version it was decided on,
// and is dropped unless the Image still has that version.
func (i *Image) Version() int64 { return i.version }

// ClusterID names the cluster, "" before the first record.
func (i *Image) ClusterID() string { return i.cluster }

// Created is when the cluster was founded, in ms since 1970. It tells two foundings under one cluster id apart.
func (i *Image) Created() int64 { return i.created }

// Topic returns the named topic, or nil.
func (i *Image) Topic(name string) *Topic {
	t, _ := tree.Get(i.topics, name)
	return t
}

// TopicByID returns the topic with that id, or nil.
func (i *Image) TopicByID(id UUID) *Topic {
	name, ok := tree.Get(i.ids, id)
	if !ok {
		return nil
	}
	return i.Topic(name)
}

// Colliding returns a topic whose name differs from name at most in '.' for
// '_', which metrics cannot tell apart; "" when there is none.
func (i *Image) Colliding(name string) string {
	if !strings.ContainsAny(name, "._") {
		return ""
	}
	other, _ := tree.Get(i.collidingNames, strings.ReplaceAll(name, ".", "_"))
	return other
}

// Topics yields every topic in the order of names.
func (i *Image) Topics() iter.Seq[*Topic] { return values(tree.All(i.topics)) }

// TopicCount is the number of topics, PartitionCount that of all partitions.
func (i *Image) TopicCount() int     { return tree.Len(i.topics) }
func (i *Image) PartitionCount() int { return i.partitions }

// Partition returns a partition, or nil.
func (i *Image) Partition(topic string, p int32) *Partition {
	if t := i.Topic(topic); t != nil {
		return t.Partition(p)
	}
	return nil
}

// Broker returns a broker's registration, or nil.
func (i *Image) Broker(id int32) *Broker {
	b, _ := tree.Get(i.brokers, id)
	return b
}

// Brokers yields every registered broker, fenced ones too, in the order of ids.
func (i *Image) Brokers() iter.Seq[*Broker] { return values(tree.All(i.brokers)) }

// SameBrokers tells whether the registrations are those of other: the very same,
// not only equal ones.
func (i *Image) SameBrokers(other *Image) bool { return tree.Same(i.brokers, other.brokers) }

// BrokerCount is the number of registered brokers.
func (i *Image) BrokerCount() int { return tree.Len(i.brokers) }

// Controller returns a controller's registration, or nil.
func (i *Image) Controller(id int32) *Controller {
	c, _ := tree.Get(i.controllers, id)
	return c
}

// Controllers yields every controller in the order of ids.
func (i *Image) Controllers() iter.Seq[*Controller] { return values(tree.All(i.controllers)) }

// Settings returns the keys set on a resource (none: nil).
func (i *Image) Settings(t ResourceType, name string) Settings {
	s, _ := tree.Get(i.configs, Resource{t, name})
	return s
}

// Configs yields every resource that has settings, in order.
func (i *Image) Configs() iter.Seq2[Resource, Settings] { return tree.All(i.configs) }

// Feature returns the finalised level of a feature, 0 when it has none.
func (i *Image) Feature(name string) int16 {
	l, _ := tree.Get(i.features, name)
	return l
}

// Features yields every finalised feature in the order of names.
func (i *Image) Features() iter.Seq2[string, int16] { return tree.All(i.features) }

// NextProducerID is the first producer id not given away yet.
func (i *Image) NextProducerID() int64 { return i.nextPID }

// TransactionOpen returns the name of the open metadata transaction, if any.
func (i *Image) TransactionOpen() (name string, ok bool) {
	if i.open == nil {
		return "", false
	}
	return i.open.name, true
}

func values[K, V any](s iter.Seq2[K, V]) iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, v := range s {
			if !yield(v) {
				return
			}
		}
	}
}

// With returns the Image after records, at the next version, and what changed. Slices in
// the records belong to the new Image afterwards. An error means that the records
// contradict the Image: nothing was applied, and a log that contains them is damaged or
// was written by a bug.
func (i *Image) With(records []Record) (*Image, *Delta, error) {
	next := *i
	next.version++
	e := &edit{img: &next, owner: &tree.Owner{}, delta: &Delta{Old: i, New: &next}}
	for _, r := range records {
		if err := e.replay(r); err != nil {
			return nil, nil, err
		}
	}
	e.delta.sort()
	return &next, e.delta, nil
}

// edit applies records to an Image that is not published yet.
type edit struct {
	img   *Image
	owner *tree.Owner
	delta *Delta
}

// replay applies one record of the log. Records within a metadata transaction are
// collected, and applied when it ends.
func (e *edit) replay(r Record) error {
	open := e.img.open
	switch r := r.(type) {
	case BeginTransactionRecord:
		if open != nil {
			return fmt.Errorf("change %q begins within change %q", r.Name, open.name)
		}
		e.img.open = &openTransaction{name: r.Name, owner: e.owner}
		return nil
	case AbortTransactionRecord:
		if open == nil {
			return fmt.Errorf("a change is dropped that never began")
		}
		e.img.open = nil
		return nil
	case EndTransactionRecord:
		if open == nil {
			return fmt.Errorf("a change ends that never began")
		}
		e.img.open = nil
		for _, r := range open.records {
			if err := e.apply(r); err != nil {
				return fmt.Errorf("change %q: %w", open.name, err)
			}
		}
		return nil
	}
	if open != nil {
		if open.owner != e.owner {
			open = &openTransaction{open.name, slices.Clone(open.records), e.owner}
			e.img.open = open
		}
		open.records = append(open.records, r)
		return nil
	}
	return e.apply(r)
}

func (e *edit) apply(r Record) error {
	i := e.img
	switch r := r.(type) {
	case ClusterRecord:
		if i.cluster != "" && i.cluster != r.ID {
			return fmt.Errorf("cluster %s cannot become %s", i.cluster, r.ID)
		}
		i.cluster, i.created = r.ID, r.Created
		e.delta.Cluster = true
	case FeatureRecord:
		e.delta.feature(r.Name)
		if r.Level == 0 {
			i.features = tree.Delete(i.features, e.owner, r.Name)
		} else {
			i.features = tree.Put(i.features, e.owner, r.Name, r.Level)
		}
	case ControllerRecord:
		c := r.Controller
		e.delta.controller(c.ID)
		i.controllers = tree.Put(i.controllers, e.owner, c.ID, &c)
	case RemoveControllerRecord:
		e.delta.controller(r.ID)
		i.controllers = tree.Delete(i.controllers, e.owner, r.ID)
	case BrokerRecord:
		b := r.Broker
		e.delta.broker(b.ID)
		i.brokers = tree.Put(i.brokers, e.owner, b.ID, &b)
	case RemoveBrokerRecord:
		if i.Broker(r.ID) == nil {
			return fmt.Errorf("broker %d is removed but not registered", r.ID)
		}
		e.delta.broker(r.ID)
		i.brokers = tree.Delete(i.brokers, e.owner, r.ID)
	case TopicRecord:
		return e.addTopic(r)
	case RemoveTopicRecord:
		return e.removeTopic(r)
	case TombstoneRecord:
		e.addTombstone(tombstone{id: r.ID, stored: true})
	case WasAllButOneRecord:
		return e.applyWasAllButOne(r)
	case AdmissionRecord:
		e.img.admissions = append(slices.Clip(e.img.admissions), r)
	case AdoptionRecord:
		return e.setAdoption(r)
	case PartitionRecord:
		return e.setPartition(r)
	case ConfigRecord:
		s := i.Settings(r.Type, r.Name).with(r.Key, r.Value)
		e.noteEndOfAllButOne(r.Resource, s)
		e.delta.config(r.Resource)
		if len(s) == 0 {
			i.configs = tree.Delete(i.configs, e.owner, r.Resource)
		} else {
			i.configs = tree.Put(i.configs, e.owner, r.Resource, s)
		}
	case ProducerIDsRecord:
		if r.Next < i.nextPID {
			return fmt.Errorf("producer ids go back from %d to %d", i.nextPID, r.Next)
		}
		i.nextPID = r.Next
	case StoreRecord, PointerRecord, DeletedTopicRecord, RemoveDeletedTopicRecord:
		return e.applyTier(r)
	case RestoreGapRecord, RecoveredRecord:
		e.applySalvage(r)
	case PointRecord, RemovePointRecord, RestoreRecord, RestoredTopicRecord:
		return e.applyBackup(r)
	case ACLRecord:
		e.delta.ACLs = true
		i.acls = tree.Put(i.acls, e.owner, r.ACL, struct{}{})
	case RemoveACLRecord:
		e.delta.ACLs = true
		i.acls = tree.Delete(i.acls, e.owner, r.ACL)
	case ScramRecord:
		e.delta.Scram = true
		i.scram = tree.Put(i.scram, e.owner, r.ScramUser, &r.Scram)
	case RemoveScramRecord:
		e.delta.Scram = true
		i.scram = tree.Delete(i.scram, e.owner, r.ScramUser)
	case TokenRecord:
		e.setToken(&r.Token)
	case RemoveTokenRecord:
		e.removeToken(r.ID)
	case QuotaRecord:
		e.setQuota(r)
	case importRecord:
		e.delta.Imports = true
		return r.applyImport(e)
	default:
		return fmt.Errorf("record of unknown type %T", r)
	}
	return nil
}

func (e *edit) addTopic(r TopicRecord) error {
	i := e.img
	if i.Topic(r.Name) != nil {
		return fmt.Errorf("topic %s is created twice", r.Name)
	}
	if t := i.TopicByID(r.ID); t != nil || r.ID == (UUID{}) {
		return fmt.Errorf("topic %s takes id %s, which is not free", r.Name, FormatUUID(r.ID))
	}
	e.delta.topic(r.Name)
	e.removeTombstone(r.ID)
	i.topics = tree.Put(i.topics, e.owner, r.Name, &Topic{Name: r.Name, ID: r.ID, owner: e.owner})
	i.ids = tree.Put(i.ids, e.owner, r.ID, r.Name)
	if strings.ContainsAny(r.Name, "._") {
		i.collidingNames = tree.Put(i.collidingNames, e.owner, strings.ReplaceAll(r.Name, ".", "_"), r.Name)
	}
	return nil
}

func (e *edit) removeTopic(r RemoveTopicRecord) error {
	i := e.img
	t := i.TopicByID(r.ID)
	if t == nil {
		return fmt.Errorf("topic with id %s is removed but unknown", FormatUUID(r.ID))
	}
	e.delta.topic(t.Name)
	e.noteDeletion(t)
	e.removeImport(t)
	e.removeAdoptions(t)
	e.addTombstone(tombstone{id: t.ID, stored: i.Level() >= tombstoneLevel})
	i.topics = tree.Delete(i.topics, e.owner, t.Name)
	i.ids = tree.Delete(i.ids, e.owner, r.ID)
	if i.Colliding(t.Name) == t.Name {
		i.collidingNames = tree.Delete(i.collidingNames, e.owner, strings.ReplaceAll(t.Name, ".", "_"))
	}
	i.partitions -= t.n
	e.removePointers(t)
	for k, p := range t.Partitions() {
		e.updateIndex(t.Name, k, p, nil)
	}
	res := Resource{TopicResource, t.Name}
	if _, ok := tree.Get(i.configs, res); ok {
		e.delta.config(res)
		i.configs = tree.Delete(i.configs, e.owner, res)
	}
	return nil
}

func (e *edit) setPartition(r PartitionRecord) error {
	i := e.img
	t := i.TopicByID(r.Topic)
	if t == nil {
		return fmt.Errorf("partition %d of an unknown topic with id %s", r.Index, FormatUUID(r.Topic))
	}
	if r.Index < 0 || int(r.Index) > t.n {
		return fmt.Errorf("partition %d of topic %s, which has %d", r.Index, t.Name, t.n)
	}
	if len(r.Replicas) == 0 || len(r.Dirs) != len(r.Replicas) {
		return fmt.Errorf("partition %d of topic %s has %d replicas in %d directories", r.Index, t.Name, len(r.Replicas), len(r.Dirs))
	}
	e.delta.topic(t.Name)
	own := t.own(e.owner)
	if own != t {
		i.topics = tree.Put(i.topics, e.owner, t.Name, own)
	}
	if int(r.Index) == own.n {
		i.partitions++
	}
	p := r.Partition
	e.updateIndex(t.Name, r.Index, t.Partition(r.Index), &p)
	own.set(e.owner, r.Index, &p)
	return nil
}
