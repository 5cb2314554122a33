// SPDX-License-Identifier: Apache-2.0

package herder

import (
	"context"
	"fmt"
	"net/http"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/connect"
	"gregor/internal/base/release"
	"gregor/internal/service/connect/behaviour"
	"gregor/internal/service/connect/store"
)

// Behaviour returns the version of behaviour of a connector in a snapshot. If there is none, it is that of a new connector.
//
// A version that was found from evidence stays in the status topic until the connector is saved again. Writing it to the
// config topic at once would need new task records too, and so restart every task.
func (h *Herder) Behaviour(s store.Snapshot, name string) connect.Behaviour {
	if _, exists := s.Connectors[name]; !exists {
		return connect.LatestBehaviour()
	}

	e := behaviour.Evidence{
		Configs: s, Statuses: h.statuses.Load(), Level: int16(h.level.Load()),
		CustomProgram: !behaviour.IsRelease(h.Version), Disregarded: h.Runtime.Disregarded,
	}
	if h.EarlierLevel != nil {
		e.Supported = h.EarlierLevel()
	}
	return e.Of(name)
}

// WithBehaviour returns a configuration as the runtime gets it. A version that it names itself prevails.
func WithBehaviour(config connect.Config, b connect.Behaviour) connect.Config {
	if config.Has(connect.BehaviourProperty) {
		return config
	}
	return config.WithBehaviour(b)
}

// withoutBehaviour undoes WithBehaviour in planned tasks, which then equal those that an earlier release has stored.
func withoutBehaviour(tasks []map[string]string, config connect.Config) []map[string]string {
	if config.Has(connect.BehaviourProperty) {
		return tasks
	}

	stored := make([]map[string]string, len(tasks))
	for i, task := range tasks {
		stored[i] = connect.Config(task).WithBehaviour(connect.Unversioned)
	}
	return stored
}

// checkObeyed refuses a change of a property that the connector's version of behaviour would pass over.
func (h *Herder) checkObeyed(changed, stored connect.Config) error {
	for _, name := range h.Runtime.Disregarded(changed).Names() {
		if stored != nil && changed[name] != stored[name] {
			return Errorf(http.StatusBadRequest, "%s has no effect with the behaviour of the release that created this connector; "+
				"remove it, or set %s=%s", name, connect.BehaviourProperty, connect.Behaviour(release.Minor()))
		}
	}
	return nil
}

// loadLevel reads the cluster's gregor.version, which is evidence of the release that ran before.
func (h *Herder) loadLevel(ctx context.Context) error {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName = "gregor-connect"
	req.ClientSoftwareVersion = "1"
	resp, err := req.RequestWith(ctx, h.client)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return fmt.Errorf("reading the cluster's features: %w", err)
	}

	for _, f := range resp.FinalizedFeatures {
		// A worker outside the server may have been older than its brokers, so a high level proves nothing there.
		if f.Name == "gregor.version" && (h.Lazy || f.MaxVersionLevel <= behaviour.LevelOf02) {
			h.level.Store(int32(f.MaxVersionLevel))
		}
	}
	return nil
}
