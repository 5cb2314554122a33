// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"errors"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
	"gregor/internal/protocol/apierror"
)

// Env is what decisions depend on beside the Image and the request.
type Env struct {
	Random Random
	Schema Schema
	// Partitions and Replication are num.partitions and
	// default.replication.factor of the controller.
	Partitions  int32
	Replication int16
	// ReplicationIsUnset tells that nobody has set Replication, so that gregor.replicate.by.default may raise it.
	// ReplicateByDefault is that setting in the controller's own file. See default_replicas.go.
	ReplicationIsUnset, ReplicateByDefault bool
	// BrokerJustJoined tells whether a new broker has registered within the last seconds. It may be nil.
	BrokerJustJoined func() bool
	// Supported are the features that this program knows, sorted by name.
	Supported []meta.FeatureRange
	// Voters are the controllers of the quorum, whether they registered or not;
	// nil: those of the Image.
	Voters func() []int32
	// Node is the id of this controller.
	Node int32
	// Policies are those of a program that embeds the node.
	Policies Policies
	// Disks says which topic names the disks of this controller can hold.
	Disks DiskNames
	// Authorizer tells whether access control is on; without it there are no ACLs.
	Authorizer bool
	// RecentlyHeard tells whether the last heartbeat of a broker in service is recent; nil:
	// all are. See partitionChange, R4.
	RecentlyHeard func(broker int32) bool
	// AwaitHeartbeat requests a new heartbeat of a broker; AwaitingHeartbeat tells that it has
	// not arrived yet. Nil: no decision waits for one. See partitionChange, R4.
	AwaitHeartbeat    func(broker int32)
	AwaitingHeartbeat func(broker int32) bool
	// Vitals are those of the brokers' last heartbeats; see GiveWay.
	Vitals ClusterVitals
	// Logs is nil if the brokers report nothing about their logs.
	Logs Logs
	// Waits is called if a request is to be decided again in a moment: an election still waits for a log end, or a new
	// topic for brokers that are starting. It may be nil.
	Waits func()
	// Unreported tells that this controller has no heartbeat of a broker, so that its vitals are unknown. ReassignmentWaits asks
	// for a later call of FinishReassignments. Either may be nil.
	Unreported        func(broker int32) bool
	ReassignmentWaits func()
	// Charge counts partitions that a client creates or deletes, and returns an error if it is over
	// its quota; nil: there is none.
	Charge func(partitions int) error
}

func (e *Env) charge(partitions int) error {
	if e.Charge == nil {
		return nil
	}
	return e.Charge(partitions)
}

// Random is a seeded source.
type Random interface{ Uint64() uint64 }

// Schema knows the settings of resources; package meta/schema implements it.
type Schema interface {
	// IsList tells whether key of that type of resource is a list, which can
	// be appended to.
	IsList(t meta.ResourceType, key string) bool
	// Default is the value that a resource without the setting has.
	Default(t meta.ResourceType, key string) (string, bool)
	// Validate checks all settings that a resource would have; old are those
	// it has. An error that is no *kerr.Error becomes INVALID_CONFIG.
	Validate(r meta.Resource, all, old map[string]string) error
	// Topic lists every setting of a topic that has only set, sorted by name,
	// as CreateTopics tells it.
	Topic(img *meta.Image, set map[string]string) []TopicSetting
}

// TopicSetting is one setting in the answer of CreateTopics.
type TopicSetting struct {
	Name      string
	Value     *string // nil when sensitive
	Source    int8    // Kafka's config source id
	ReadOnly  bool
	Sensitive bool
}

// maxRecords is Kafka's bound on the records of one request.
const maxRecords = 10_000

// Failure is an error with one of Kafka's codes and a message.
type Failure = apierror.Error

func fail(kind *kerr.Error, format string, args ...any) *Failure {
	return apierror.New(kind, format, args...)
}

// standardError is a Failure with Kafka's standard message for the code.
func standardError(kind *kerr.Error) *Failure { return &Failure{Kind: kind, Message: kind.Description} }

// answer returns the error code and message for a response.
func answer(err error) (code int16, message *string) { return apierror.Answer(err) }

// intN is uniform in [0, n) but for a bias below n/2^64.
func intN(r Random, n int) int { return int(r.Uint64() % uint64(n)) }

// newUUID draws an id.
func newUUID(r Random) meta.UUID {
	return meta.NewUUID(func(b []byte) {
		for i := range b {
			b[i] = byte(r.Uint64() >> 32)
		}
	})
}

// settingsError turns what Schema.Validate said into a failure.
func settingsError(err error) error {
	var k *kerr.Error
	if err == nil || errors.As(err, &k) {
		return err
	}
	return &Failure{Kind: kerr.InvalidConfig, Message: err.Error()}
}

func itoa(n int32) string { return strconv.Itoa(int(n)) }
