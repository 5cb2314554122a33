// SPDX-License-Identifier: Apache-2.0

// Package custom has the interfaces by which a Go program replaces rules of the broker, where Kafka
// loads a Java class. Package broker exports them.
package custom

import (
	"crypto/tls"

	"gregor/internal/security/acl"
)

// Rules are those of a program; nil is the built-in rule. Their methods are called concurrently, must
// return quickly, and must not change their arguments or send requests to the cluster.
type Rules struct {
	PrincipalBuilder  PrincipalBuilder
	Authorizer        Authorizer
	CreateTopicPolicy CreateTopicPolicy
	AlterConfigPolicy AlterConfigPolicy
	QuotaCallback     QuotaCallback
}

// PrincipalBuilder names the clients of all listeners, other nodes included (KIP-189).
type PrincipalBuilder interface {
	// BuildPrincipal returns type and name, as User:ann. An error refuses the client.
	BuildPrincipal(Connection) (string, error)
}

// Connection is a client that has passed the authentication of its listener.
type Connection struct {
	Principal string               // by the built-in rules
	Host      string               // the client's IP address
	Listener  string               // its name, in upper case
	Mechanism string               // of SASL; "" without
	TLS       *tls.ConnectionState // nil without TLS
}

// Authorizer decides what clients other than super users may do (KIP-504).
type Authorizer interface {
	Authorize(Action) bool
}

// Action is an operation on a resource. Write on a topic without a name asks whether the client may
// write to any topic, which an idempotent producer needs.
type Action struct {
	Principal     string
	Groups        []string // from the client's OAuth token
	Host          string
	Operation     acl.Operation
	ResourceType  acl.ResourceType
	Resource      string
	AllowedByACLs bool // the built-in decision
}

// CreateTopicPolicy may refuse valid new topics, internal ones too (KIP-108).
type CreateTopicPolicy interface {
	// ValidateTopic refuses with an error, whose text the client gets with POLICY_VIOLATION.
	ValidateTopic(NewTopic) error
}

// NewTopic is a topic as it would be created.
//
// Differs from Kafka, which has either the numbers or the assignment: both are there.
type NewTopic struct {
	Name              string
	Internal          bool // a topic of a coordinator, or that of the audit log
	Partitions        int
	ReplicationFactor int
	Replicas          [][]int32         // by partition
	Configs           map[string]string // those of the request
}

// AlterConfigPolicy may refuse valid changes of settings, and the settings of new topics (KIP-133).
type AlterConfigPolicy interface {
	// ValidateConfigs refuses with an error, whose text the client gets with POLICY_VIOLATION.
	ValidateConfigs(ConfigChange) error
}

// ConfigChange has the settings of a resource that would change. Passwords are not hidden.
type ConfigChange struct {
	ResourceType string // "topic", "broker", "group" or "client-metrics"
	Resource     string // "" for the defaults of all brokers
	Internal     bool   // as in NewTopic
	Set          map[string]string
	Deleted      []string
}

// QuotaCallback decides the quotas of clients (KIP-257). It is asked for each request.
type QuotaCallback interface {
	ClientQuota(QuotaRequest) Quota
}

// QuotaRequest asks for one quota of a client.
type QuotaRequest struct {
	// Key is producer_byte_rate, consumer_byte_rate, request_percentage or controller_mutation_rate.
	Key        string
	User       string // the principal without its type
	ClientID   string
	Configured Quota // by the quotas that are stored in the cluster
}

// Quota is a limit. Clients with the same User and ClientID in it share the limit and its metrics.
type Quota struct {
	Limit          float64 // in the unit of the key; 0: none
	User, ClientID string
}
