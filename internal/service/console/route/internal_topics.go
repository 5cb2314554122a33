// SPDX-License-Identifier: Apache-2.0

package route

import (
	"gregor/internal/client/observe"
	"gregor/internal/config/servicetopic"
	"gregor/internal/service"
)

// InternalTopics returns a test for the topics in which the brokers and the services keep their own state. A standalone
// console knows only the usual names.
func InternalTopics(env *service.Env, s *observe.Snapshot) func(*observe.Topic) bool {
	var services servicetopic.List
	if env.Node != nil {
		settings := env.Node.Settings()
		services = servicetopic.Of(settings.Broker(), settings.Audit().Topic)
	}
	services.Audit = append(services.Audit, env.Settings.Text("gregor.console.audit.topic"))

	exists := func(name string) bool { return s.Topic(name) != nil }
	return func(t *observe.Topic) bool { return t.Internal || services.Kind(t.Name, exists) != servicetopic.None }
}
