// SPDX-License-Identifier: Apache-2.0

package api

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/testing/assert"
)

func TestKeyTurnsAreShortWhileOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns, works := newKeyTurns(2), make(chan int, 3)
		for range 3 {
			go func() {
				work, end, _ := turns.take(t.Context())
				time.Sleep(time.Millisecond)
				works <- work
				end()
			}()
			synctest.Wait()
		}

		began := time.Now()
		assert.Equal(t, "the work of the turns", []int{<-works, <-works, <-works}, []int{longTurnWork, shortTurnWork, longTurnWork})
		assert.Equal(t, "the time of three turns", time.Since(began), 3*time.Millisecond)
	})
}

func TestKeyTurnsOutlastAHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		turns, began := newKeyTurns(2), time.Now()
		for i := range time.Duration(runningPerComputing) {
			_, end, _ := turns.take(t.Context())
			defer end()
			assert.Equal(t, "the start of a turn", time.Since(began), i*computingTime)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		_, _, err := turns.take(ctx)
		assert.Equal(t, "a connection that ends while it waits", err, context.DeadlineExceeded)
		_, end, _ := turns.take(t.Context())
		end()
		assert.Equal(t, "the start of the next turn", time.Since(began), runningTime)
	})
}
