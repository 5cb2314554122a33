// SPDX-License-Identifier: Apache-2.0

package broker

import (
	"gregor/internal/broker/access/custom"
	"gregor/internal/security/acl"
)

// Rules replace built-in rules with your own code, where Kafka would load a Java class. The struct
// has five fields, each named after its interface: [PrincipalBuilder], [Authorizer],
// [CreateTopicPolicy], [AlterConfigPolicy] and [QuotaCallback]. A nil field keeps the built-in
// rule.
//
// All nodes of a cluster need the same rules. The methods of a rule are called concurrently, must
// return quickly, and must not change their arguments or send requests to the cluster.
// docs/guide/custom-rules.md lists the fields of the arguments.
type Rules = custom.Rules

type (
	// PrincipalBuilder names authenticated clients, like Kafka's principal.builder.class. The
	// method returns a principal such as User:ann, or an error that refuses the client.
	//
	//	BuildPrincipal(Connection) (string, error)
	PrincipalBuilder = custom.PrincipalBuilder
	// Connection describes an authenticated client to a [PrincipalBuilder], including the principal
	// that the built-in rules give the client.
	Connection = custom.Connection

	// Authorizer decides what clients may do, like Kafka's authorizer.class.name. Setting an
	// Authorizer turns access control on. The method returns true to allow an action, and is not
	// called for super users.
	//
	//	Authorize(Action) bool
	Authorizer = custom.Authorizer
	// Action describes a client's operation on a resource to an [Authorizer]. The field
	// AllowedByACLs holds the decision of the built-in ACLs.
	Action = custom.Action
	// Operation is what a client wants to do in an [Action], such as [OpRead] or [OpWrite].
	Operation = acl.Operation
	// ResourceType is the kind of resource in an [Action], such as [ResourceTopic] or
	// [ResourceGroup].
	ResourceType = acl.ResourceType

	// CreateTopicPolicy checks new topics, like Kafka's create.topic.policy.class.name. An error
	// refuses the topic, and the client gets the error's text.
	//
	//	ValidateTopic(NewTopic) error
	CreateTopicPolicy = custom.CreateTopicPolicy
	// NewTopic describes a topic that is about to be created, for a [CreateTopicPolicy].
	NewTopic = custom.NewTopic

	// AlterConfigPolicy checks changes of settings, like Kafka's alter.config.policy.class.name,
	// and also the settings of new topics. An error refuses the change, and the client gets the
	// error's text.
	//
	//	ValidateConfigs(ConfigChange) error
	AlterConfigPolicy = custom.AlterConfigPolicy
	// ConfigChange lists the settings of a resource that would be set or deleted, for an
	// [AlterConfigPolicy]. Passwords are not hidden.
	ConfigChange = custom.ConfigChange

	// QuotaCallback chooses the quotas of clients, like Kafka's client.quota.callback.class.
	//
	//	ClientQuota(QuotaRequest) Quota
	QuotaCallback = custom.QuotaCallback
	// QuotaRequest asks a [QuotaCallback] for one quota of a client. The field Configured holds the
	// quota that is stored in the cluster.
	QuotaRequest = custom.QuotaRequest
	// Quota is the limit that a [QuotaCallback] returns. A Limit of 0 means no limit. Clients whose
	// quotas have the same User and ClientID share one limit.
	Quota = custom.Quota
)

// The operations of an Action.
const (
	// OpRead is the operation of reading, such as consuming from a topic or joining a group.
	OpRead = acl.Read
	// OpWrite is the operation of writing, such as producing to a topic or using a transactional
	// id.
	OpWrite = acl.Write
	// OpCreate is the operation of creating a topic.
	OpCreate = acl.Create
	// OpDelete is the operation of deleting, for example a topic, records or a group.
	OpDelete = acl.Delete
	// OpAlter is the operation of changing a resource, such as adding partitions or ACLs.
	OpAlter = acl.Alter
	// OpDescribe is the operation of viewing a resource's metadata or offsets.
	OpDescribe = acl.Describe
	// OpClusterAction is the operation of requests between nodes, such as replication.
	OpClusterAction = acl.ClusterAction
	// OpDescribeConfigs is the operation of reading a resource's settings.
	OpDescribeConfigs = acl.DescribeConfigs
	// OpAlterConfigs is the operation of changing a resource's settings.
	OpAlterConfigs = acl.AlterConfigs
	// OpIdempotentWrite is the operation of getting a producer id without a transactional id.
	OpIdempotentWrite = acl.IdempotentWrite
	// OpCreateTokens is the operation of creating delegation tokens for another user.
	OpCreateTokens = acl.CreateTokens
	// OpDescribeTokens is the operation of viewing another user's delegation tokens.
	OpDescribeTokens = acl.DescribeTokens
	// OpTwoPhaseCommit is the operation of using a transactional id for two-phase commits.
	OpTwoPhaseCommit = acl.TwoPhaseCommit
)

// The resource types of an Action.
const (
	// ResourceTopic is the resource type of an [Action] on a topic.
	ResourceTopic = acl.Topic
	// ResourceGroup is the resource type of an [Action] on a group, such as a consumer group.
	ResourceGroup = acl.Group
	// ResourceCluster is the resource type of an [Action] on the cluster as a whole.
	ResourceCluster = acl.Cluster
	// ResourceTransactionalID is the resource type of an [Action] on a producer's transactional id.
	ResourceTransactionalID = acl.TransactionalID
	// ResourceDelegationToken is the resource type of an [Action] on a delegation token.
	ResourceDelegationToken = acl.DelegationToken
	// ResourceUser is the resource type of an [Action] on a user, as the owner of delegation
	// tokens.
	ResourceUser = acl.User
)
