// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/broker/meta"
)

const setMinISR = "min.insync.replicas"

// checkMinISR refuses changes after which a leader would use another min.insync.replicas than
// the controller: the leader could then commit records that replicas lack which the
// controller considers eligible.
func checkMinISR(r meta.Resource, changes map[string]*string) error {
	v, ok := changes[setMinISR]
	switch {
	case !ok || r.Type != meta.BrokerResource:
		return nil
	case r.Name != "" && v != nil:
		return fail(kerr.InvalidConfig, "Broker-level %s cannot be altered while ELR is enabled.", setMinISR)
	case r.Name == "" && v == nil:
		return fail(kerr.InvalidConfig, "Cluster-level %s cannot be removed while ELR is enabled.", setMinISR)
	}
	return nil
}

// trimELRs clears the eligible leader replicas (ELR) and the candidates of partitions whose
// min.insync.replicas is lowered to the size of their ISR: from then on the leader commits records
// that those replicas do not have. The result belongs into the same change as the settings,
// because a leader applies those as soon as it sees them.
//
// Differs from Kafka, which clears them at any change of that setting, also where the leader
// still commits nothing.
func trimELRs(img *meta.Image, settings []meta.Record, env Env) []meta.Record {
	every := false
	var names []string
	for _, r := range settings {
		if c, ok := r.(meta.ConfigRecord); ok && c.Key == setMinISR {
			every = every || (c.Type == meta.BrokerResource && c.Name == "")
			if c.Type == meta.TopicResource {
				names = append(names, c.Name)
			}
		}
	}
	if !every && len(names) == 0 {
		return nil
	}
	next, _, err := img.With(settings)
	if err != nil {
		return nil // the error is reported when the settings are proposed
	}
	s := &partitionChange{img: next, env: &env}
	var records []meta.Record
	if every {
		for t := range next.Topics() {
			records = append(records, s.trimELR(t)...)
		}
		return records
	}
	for _, n := range names {
		records = append(records, s.trimELR(next.Topic(n))...)
	}
	return records
}

func (s *partitionChange) trimELR(t *meta.Topic) (records []meta.Record) {
	for i, p := range t.Partitions() {
		if len(p.ELR)+len(p.Candidates) == 0 {
			continue
		}
		if next, changed := s.decide(t, i, p, *p, online); changed {
			records = append(records, meta.PartitionRecord{Topic: t.ID, Index: i, Partition: next})
		}
	}
	return records
}
