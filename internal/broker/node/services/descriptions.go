// SPDX-License-Identifier: Apache-2.0

package services

import (
	"slices"
	"sync"

	"gregor/internal/diagnose/activity"
	"gregor/internal/security/acl"
)

// descriptions has a function for each service of the process that keeps its state in topics, and the
// unprotected listeners of the process.
type descriptions struct {
	mu        sync.Mutex // guards the following
	describes []func() activity.Service
	exposed   []activity.ExposedListener
}

// NoteExposed lets the node report an unprotected listener as a cause.
func (d *descriptions) NoteExposed(l activity.ExposedListener) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.exposed = append(d.exposed, l)
}

// ExposedListeners returns those of NoteExposed.
func (h *Host) ExposedListeners() []activity.ExposedListener {
	d := &h.Services.descriptions
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Clone(d.exposed)
}

// AddDescription lets the node report a service to tools. The function must not block.
func (d *descriptions) AddDescription(describe func() activity.Service) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.describes = append(d.describes, describe)
}

func (d *descriptions) describeRunning() (all []activity.Service) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, describe := range d.describes {
		all = append(all, describe())
	}
	return all
}

// DescribeServices returns the services of this process, and then those whose topics the node's
// settings name. It leaves out the topics that the client may not describe.
func (h *Host) DescribeServices(rights *acl.Rights) []activity.Service {
	settings := h.Services.Settings()
	named := settings.Broker().Backup
	all := append(h.Services.describeRunning(),
		activity.Service{Name: activity.RegistryService, Topics: []string{named.SchemasTopic}},
		activity.Service{Name: activity.ConnectService, Topics: named.ConnectTopics},
		activity.Service{Name: activity.AuditService, Topics: []string{settings.Audit().Topic}})

	isHidden := func(topic string) bool { return topic == "" || !rights.May(acl.Topic, acl.Describe, topic) }
	for i, s := range all {
		all[i].Topics = slices.DeleteFunc(slices.Clone(s.Topics), isHidden)
		if isHidden(s.OrderedTopic) {
			all[i].OrderedTopic = ""
		}
		if s.Problem != "" && len(all[i].Topics) < len(s.Topics) {
			all[i].Problem = activity.HiddenProblem
		}
	}
	return all
}
