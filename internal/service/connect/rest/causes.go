// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"

	"gregor/internal/diagnose"
)

// CausesPath is Gregor's own route for the faults that the status of no connector shows: a list of diagnose.Cause.
const CausesPath = "/gregor/causes"

// causes names none to a user with rights to single connectors, because they concern the workers and other connectors.
func (a *API) causes(_ context.Context, r request) (response, error) {
	all := []diagnose.Cause{}
	if r.grant.onCluster {
		all = append(all, a.Herder.JavaCauses()...)
	}
	return ok(all)
}
