// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"gregor/examples/internal/demo"
)

// simulate sends the arrivals and departures of eight trucks until ctx ends.
func simulate(ctx context.Context, e *demo.Env, every time.Duration) error {
	places := []string{"Antwerp", "Basel", "Gdańsk", "Lyon", "Prague"}
	random := rand.New(rand.NewPCG(1, 2))
	var parked [8]bool
	for tick := time.Tick(every); ; {
		select {
		case <-ctx.Done():
			return nil
		case <-tick:
		}
		truck, event := random.IntN(len(parked)), Event{Kind: "departure", At: time.Now()}
		parked[truck] = !parked[truck]
		if parked[truck] {
			event.Kind, event.Place = "arrival", places[random.IntN(len(places))]
		}
		if err := e.SendJSON(ctx, eventsTopic, fmt.Sprint("truck-", truck+1), event); err != nil {
			return err
		}
	}
}
