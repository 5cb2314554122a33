// SPDX-License-Identifier: Apache-2.0

package rest

import (
	"context"
	"errors"
	"net/http"

	"gregor/connect"
	"gregor/internal/service/connect/task"
)

type position struct {
	Partition map[string]any `json:"partition"`
	Offset    map[string]any `json:"offset"`
}

type offsetsBody struct {
	Offsets []position `json:"offsets"`
}

func (a *API) offsets(ctx context.Context, r request) (response, error) {
	c, err := a.Herder.Connector(ctx, r.name())
	if err != nil {
		return response{}, err
	}
	positions, err := a.Herder.Runtime.Offsets(ctx, r.name(), c.Config)
	body := offsetsBody{make([]position, len(positions))}
	for i, p := range positions {
		body.Offsets[i] = position(p)
	}
	return response{status: http.StatusOK, body: body}, err
}

func (a *API) alterOffsets(ctx context.Context, r request) (response, error) {
	var body offsetsBody
	if err := r.decode(&body); err != nil {
		return response{}, err
	}
	if len(body.Offsets) == 0 {
		return refuse(http.StatusBadRequest, "Partitions / offsets need to be provided for an alter offsets request")
	}
	positions := make([]connect.Position, len(body.Offsets))
	for i, p := range body.Offsets {
		positions[i] = connect.Position(p)
	}
	return offsetsChanged("altered", a.Herder.ChangeOffsets(ctx, r.name(), func(config map[string]string) error {
		return a.Herder.Runtime.AlterOffsets(ctx, r.name(), config, positions)
	}))
}

func (a *API) resetOffsets(ctx context.Context, r request) (response, error) {
	return offsetsChanged("reset", a.Herder.ChangeOffsets(ctx, r.name(), func(config map[string]string) error {
		return a.Herder.Runtime.ResetOffsets(ctx, r.name(), config)
	}))
}

func offsetsChanged(how string, err error) (response, error) {
	if errors.Is(err, task.ErrInvalidOffsets) {
		return refuse(http.StatusBadRequest, "%v", err)
	}
	return response{status: http.StatusOK, body: map[string]string{"message": "The offsets for this connector have been " + how + " successfully"}}, err
}
