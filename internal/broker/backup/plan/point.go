// SPDX-License-Identifier: Apache-2.0

// Package plan decides on backups: which partitions a point asks what and in which order, when points are
// taken and expire, and what a restore creates. It also has the format of a point's object.
//
// It is pure. Package backup sends its calls and acts on its decisions; docs/architecture/backup.md has the
// reasons for the order.
package plan

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"gregor/internal/broker/meta"
	tierplan "gregor/internal/broker/tier/plan"
	"gregor/internal/protocol/backupapi"
)

// Point is the content of a backup point.
type Point struct {
	Header
	NextProducerID int64
	Topics         []Topic // by name
	Groups         []Group
	// Access has the records of ACLs, SCRAM credentials, quotas, and the settings of groups and client metrics.
	Access []meta.Record
	// Defaults are the driver's values for topics without settings of their own, and Excluded names the topics with
	// gregor.backup=false. A point may lack both.
	Defaults meta.Settings
	Excluded []string
}

// Header is what a list of points shows.
type Header struct {
	Cluster string
	Summary meta.Point
}

// Role is what a topic is used for, as far as it matters to a backup. The numbers are stored.
type Role uint8

const (
	Ordinary Role = iota
	Connect       // it has the configurations, positions or states of connectors
	Schemas
)

// Topic is a topic in a point.
type Topic struct {
	Name       string
	ID         meta.UUID
	Role       Role
	Replicas   int
	Settings   meta.Settings
	Partitions []Partition
}

// Partition is a partition in a point. It has the offsets [Start, End).
type Partition struct {
	Start, End int64
	// Stable is the last stable offset: a transaction that begins below it has ended below End.
	Stable      int64
	LeaderEpoch int32
	// Pointer names a manifest that covers the offsets, and maybe more.
	Pointer meta.Pointer
	Bytes   int64
	// Oldest is the largest timestamp in the oldest object, by which retention would judge it; -1: none.
	Oldest int64
}

// Group has the committed offsets of a group, or the start offsets of a share group.
type Group struct {
	ID      string
	Share   bool
	Offsets []Offset // those of a topic are together
}

// Offset is the position of a group in a partition.
type Offset struct {
	Topic     meta.UUID
	Partition int32
	Offset    int64
	Metadata  string
}

// Describe returns a point as commands show it.
func (h Header) Describe() backupapi.Point {
	s := h.Summary
	state := backupapi.Complete
	if s.State != meta.PointComplete {
		state = backupapi.Partial
	} else if s.Damaged() {
		state = backupapi.Damaged
	}
	return backupapi.Point{
		Cluster: h.Cluster, Number: s.Number, State: state, Time: time.UnixMilli(s.Time).UTC(),
		Topics: s.Topics, Partitions: s.Partitions, Bytes: s.Bytes, Problem: s.Problem,
	}
}

// PointsPrefix begins the keys of a cluster's points.
func PointsPrefix(cluster string) string { return tierplan.ClusterDir(cluster) + "points/" }

// PointKey is the key of a point's object. Keys have the order of the numbers.
func PointKey(cluster string, number int64) string {
	return fmt.Sprintf("%s%020d", PointsPrefix(cluster), number)
}

// PointNumber returns the number of the point whose object has a name. It returns false for any other name.
func PointNumber(name string) (int64, bool) {
	number, err := strconv.ParseInt(name, 10, 64)
	return number, err == nil && number > 0 && name == fmt.Sprintf("%020d", number)
}

// CheckCluster refuses a cluster id that would lead to another place in the store.
func CheckCluster(id string) error {
	unsafe := func(r rune) bool { return r == '/' || r == '\\' || r <= ' ' || r > '~' }
	if id == "" || id[0] == '.' || len(id) > maxClusterID || strings.ContainsFunc(id, unsafe) {
		return fmt.Errorf("%.80q is not the id of a cluster", id)
	}
	return nil
}

// DamageOf describes the damage of a partition as the problem of a point.
func DamageOf(topic string, index int32, damage error) string {
	return Shorten(fmt.Sprintf("%s-%d: %v", topic, index, damage))
}
