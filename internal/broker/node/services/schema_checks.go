// SPDX-License-Identifier: Apache-2.0

package services

import (
	"errors"
	"sync/atomic"
	"time"

	"gregor/internal/config"
	"gregor/internal/diagnose/activity"
	"gregor/internal/protocol/batch"
	"gregor/internal/security/acl"
)

// SchemaChecker checks the batches of topics that require schemas. Its errors
// are those of replica.TopicConfig.CheckSchemas.
type SchemaChecker interface {
	Check(topic string, checks config.SchemaChecks, v batch.View) error
}

// schemaChecks holds the checker, which is passed in so that an embedded broker links no schema parsers.
type schemaChecks struct {
	checker  atomic.Pointer[SchemaChecker]
	refusals activity.Refusals
}

// SetSchemaChecker may be called before the node starts.
func (s *schemaChecks) SetSchemaChecker(c SchemaChecker) { s.checker.Store(&c) }

// SchemaCheck returns nil for a topic without checks.
func (h *Host) SchemaCheck(topic string, checks config.SchemaChecks) func(batch.View) error {
	if checks == (config.SchemaChecks{}) {
		return nil
	}
	return func(v batch.View) error {
		if c := h.Services.checker.Load(); c != nil {
			err := (*c).Check(topic, checks, v)
			if _, refused := errors.AsType[*batch.RecordErrors](err); refused {
				h.Services.refusals.Add(topic, "", time.Now()) // the reason may quote the record
			}
			return err
		}
		return &batch.RecordErrors{Message: "the topic requires schema checks, which an embedded broker cannot do without package broker/registry"}
	}
}

// SchemaRefusals returns the topics that have lately refused batches, of those that a client may describe.
func (h *Host) SchemaRefusals(rights *acl.Rights) []activity.Refusal {
	return h.Services.refusals.Recent(time.Now(), func(topic string) bool { return rights.May(acl.Topic, acl.Describe, topic) })
}
