// SPDX-License-Identifier: Apache-2.0

package broker

import (
	"gregor/internal/broker/access/custom"
	"gregor/internal/security/acl"
)

// Rules replace built-in rules, where Kafka loads a Java class. It has a field for each of the five
// interfaces, with the interface's name; nil keeps the built-in rule. All nodes of a cluster need the
// same rules. Their methods are called concurrently, must return quickly, and must not send requests to
// the cluster. docs/guide/custom-rules.md lists the fields of their arguments.
type Rules = custom.Rules

type (
	// PrincipalBuilder stands for principal.builder.class. It returns the principal of a client, as
	// User:ann, or an error that refuses it.
	//
	//	BuildPrincipal(Connection) (string, error)
	PrincipalBuilder = custom.PrincipalBuilder
	// Connection is an authenticated client with its built-in principal.
	Connection = custom.Connection

	// Authorizer stands for authorizer.class.name. It turns access control on, and decides for all
	// but super users.
	//
	//	Authorize(Action) bool
	Authorizer = custom.Authorizer
	// Action is a client's operation on a resource, with the decision of the ACLs.
	Action = custom.Action
	// Operation is one of the Op constants.
	Operation = acl.Operation
	// ResourceType is one of the Resource constants.
	ResourceType = acl.ResourceType

	// CreateTopicPolicy stands for create.topic.policy.class.name. An error refuses the topic.
	//
	//	ValidateTopic(NewTopic) error
	CreateTopicPolicy = custom.CreateTopicPolicy
	// NewTopic is a topic as it would be created.
	NewTopic = custom.NewTopic

	// AlterConfigPolicy stands for alter.config.policy.class.name. An error refuses the change.
	//
	//	ValidateConfigs(ConfigChange) error
	AlterConfigPolicy = custom.AlterConfigPolicy
	// ConfigChange has the settings of a resource that would change.
	ConfigChange = custom.ConfigChange

	// QuotaCallback stands for client.quota.callback.class.
	//
	//	ClientQuota(QuotaRequest) Quota
	QuotaCallback = custom.QuotaCallback
	// QuotaRequest asks for one quota of a client, and has the one that is stored in the cluster.
	QuotaRequest = custom.QuotaRequest
	// Quota is a limit, and the names under which clients share it.
	Quota = custom.Quota
)

// The operations of an Action.
const (
	OpRead            = acl.Read
	OpWrite           = acl.Write
	OpCreate          = acl.Create
	OpDelete          = acl.Delete
	OpAlter           = acl.Alter
	OpDescribe        = acl.Describe
	OpClusterAction   = acl.ClusterAction
	OpDescribeConfigs = acl.DescribeConfigs
	OpAlterConfigs    = acl.AlterConfigs
	OpIdempotentWrite = acl.IdempotentWrite
	OpCreateTokens    = acl.CreateTokens
	OpDescribeTokens  = acl.DescribeTokens
	OpTwoPhaseCommit  = acl.TwoPhaseCommit
)

// The resource types of an Action.
const (
	ResourceTopic           = acl.Topic
	ResourceGroup           = acl.Group
	ResourceCluster         = acl.Cluster
	ResourceTransactionalID = acl.TransactionalID
	ResourceDelegationToken = acl.DelegationToken
	ResourceUser            = acl.User
)
